# SPDX-License-Identifier: Apache-2.0
# A helper that starts Envoy from $peers, with copies of the configuration in examples/.

# envoy_run PORT ARBITER-PORT ARBITER-PORT SED-SCRIPT: start Envoy on PORT, in front of two
# arbiters. SED-SCRIPT is applied to all three configuration files.
envoy_run() {
    local name
    for name in envoy.yaml envoy-certificate.yaml envoy-ca.yaml; do
        sed -e "s/0.0.0.0, port_value: 7420/127.0.0.1, port_value: $1/" \
            -e "s/192.0.2.1, port_value: 7420/127.0.0.1, port_value: $2/" \
            -e "s/192.0.2.2, port_value: 7420/127.0.0.1, port_value: $3/" \
            -e "s|/etc/envoy/holdfast/envoy-|$D/envoy-|" -e "$4" \
            "$HF_SRC/examples/$name" >"$D/$name"
    done
    "$peers/bin/envoy" -c "$D/envoy.yaml" --concurrency 1 --disable-hot-restart -l error 3>&- &
    pids+=($!)
}
