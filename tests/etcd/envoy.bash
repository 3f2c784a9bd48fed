# SPDX-License-Identifier: Apache-2.0
# A helper that starts Envoy from $peers, with copies of the configuration in examples/.

# envoy_run PORT 'ARBITER-PORT...' SED-SCRIPT: start Envoy on PORT, in front of up to three
# arbiters named localhost. SED-SCRIPT is applied to all three configuration files.
envoy_run() {
    local name port n=0 endpoints=
    for port in $2; do
        endpoints+="s/s$((++n)), port_value: 7420/localhost, port_value: $port/;"
    done
    for name in envoy.yaml envoy-certificate.yaml envoy-ca.yaml; do
        sed -e "s/0.0.0.0, port_value: 7420/127.0.0.1, port_value: $1/" \
            -e "$endpoints /address: s[123],/d; s/exact: s[123]/exact: localhost/" \
            -e "s/num_retries: 2/num_retries: $((n - 1))/" \
            -e "s|/etc/envoy/holdfast/envoy-|$D/envoy-|" -e "$3" \
            "$HF_SRC/examples/$name" >"$D/$name"
    done
    "$peers/bin/envoy" -c "$D/envoy.yaml" --concurrency 1 --disable-hot-restart -l error 3>&- &
    pids+=($!)
}
