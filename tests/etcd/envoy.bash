# SPDX-License-Identifier: Apache-2.0
# Starts the Envoy in $peers with the files of examples/, which it copies to $D.

# envoy_run PORT ARBITER-PORT ARBITER-PORT SED-SCRIPT: the script edits all three files.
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
