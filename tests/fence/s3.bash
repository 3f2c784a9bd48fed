# SPDX-License-Identifier: Apache-2.0
# Helpers that start S3 stores for the tests of the S3 fence: SeaweedFS, which is a real
# store, and s3_server.py, which can simulate faults. Load this file after lib.bash.
. "$HF_SRC/tests/lib/port.bash"
. "$HF_SRC/tests/lib/process.bash"

# Removes this machine's settings for AWS and for proxies from the environment.
s3_clean() {
    unset "${!AWS_@}"
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY all_proxy
    export no_proxy='*'
    export AWS_CONFIG_FILE=/nonexistent/config
    export AWS_SHARED_CREDENTIALS_FILE=/nonexistent/credentials
}

# Sets $peers to the directory into which tests/peers/build has installed, or skips the test.
need_peers() {
    peers=$("$HF_SRC/tests/peers/build" --where) ||
        skip 'no S3 server installed: run ./dev deps --peers'
}

# In setup_file: start a SeaweedFS for all tests of the file, with the buckets "fence" and
# "www", if it is installed (need_peers skips the tests otherwise).
weed_start() {
    local try base
    peers=$("$HF_SRC/tests/peers/build" --where) || return 0
    s3_clean
    weed_folder=$(mktemp -d)
    export AWS_ACCESS_KEY_ID=fencekey AWS_SECRET_ACCESS_KEY=fencesecret
    for try in 1 2 3 4 5; do
        # SeaweedFS also uses each port + 10000. Keep those out of the range of other tests.
        base=$(free_port 10000 250 8)
        "$peers/bin/weed" mini -dir="$weed_folder" -ip=127.0.0.1 \
            -ip.bind=127.0.0.1 -bucket=fence,www -admin.ui=false -webdav=false \
            -master.telemetry=false -master.port=$base -volume.port=$((base + 1)) \
            -filer.port=$((base + 2)) -s3.port=$((base + 3)) \
            -admin.port=$((base + 4)) -s3.port.iceberg=0 -s3.port.lance=0 \
            >"$weed_folder/log" 2>&1 3>&- &
        weed_pid=$!
        export AWS_ENDPOINT_URL=http://127.0.0.1:$((base + 3))
        if wait_for weed_is_up && kill -0 $weed_pid 2>/dev/null; then
            export weed_pid weed_folder
            return 0
        fi
        kill -9 $weed_pid 2>/dev/null || : # has already exited if a port was in use
    done
    tail -n 20 "$weed_folder/log"
    return 1
}
weed_is_up() {
    kill -0 "$weed_pid" 2>/dev/null || return 0 # a port was in use: try others
    # SeaweedFS answers requests before it has created the buckets.
    curl -fs --max-time 5 -o /dev/null "http://127.0.0.1:$((base + 2))/buckets/fence/" &&
        curl -fs --max-time 5 -o /dev/null "http://127.0.0.1:$((base + 2))/buckets/www/" &&
        timeout 5 lockfence s3 status s3://fence/none >/dev/null 2>&1
}
weed_is_gone() { [ -z "${weed_pid-}" ] || ! kill -0 "$weed_pid" 2>/dev/null; }
weed_stop() {
    [ -z "${weed_pid-}" ] || kill -9 "$weed_pid" || :
    wait_for weed_is_gone
    [ -z "${weed_folder-}" ] || rm -rf "$weed_folder"
}

# stub [FAULT...]: start s3_server.py; its log is $stub_log. stub_stop ends it.
stub() {
    local python=python3 line
    command -v python3 >/dev/null || skip 'no python3 here'
    ! peers=$("$HF_SRC/tests/peers/build" --where) || python=$peers/bin/python
    stub_log=$D/stub.$((++stub_count)).log
    mkfifo "$D/stub.ready.$stub_count"
    "$python" "$HF_SRC/tests/fence/s3_server.py" "$@" \
        >"$D/stub.ready.$stub_count" 2>"$stub_log" 3>&- &
    stub_pids+=($!)
    read -r line stub_port <"$D/stub.ready.$stub_count"
    [ "$line" = ready ]
    export AWS_ACCESS_KEY_ID=stubkey AWS_SECRET_ACCESS_KEY=stubsecret
    export AWS_ENDPOINT_URL=http://127.0.0.1:$stub_port
}
stub_stop() {
    kill_servers "${stub_pids[@]}"
    stub_pids=()
}

# requests PATTERN: the number of lines in the stub's log that match.
requests() { grep -cE "$1" "$stub_log" || :; }
