#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `arbiter enroll HOST`, which writes the settings and the credentials of a host.
load arbiter

setup() {
    arbiter_setup
    cd "$D"
    mkdir state
}
teardown() { arbiter_teardown; }

enroll() {
    arbiter enroll "$1" --store="sqlite:$D/state/lock.db" --address=localhost:"${2:-7420}"
}

# from FILE PATH [CURL-OPTION...]: send a request as the host whose settings are in FILE.
from() {
    local pem=${1%.yaml}.pem
    curl -sS --cacert "$pem" --cert "$pem" "$(sed -n 's/^store: //p' "$1")$2" "${@:3}"
}

@test "the credentials are a file of their own, which curl can use" {
    https_start
    run enroll web1 "$port"
    echo "$output"
    [ "$status" = 0 ]
    [[ $output == "web1.yaml: copy it to web1 as /etc/holdfast/holdfast.yaml"*"valid until 20"* ]]
    [ "$(stat -c %a web1.pem)" = 600 ]
    grep -x "store: https://localhost:$port" web1.yaml
    lacks web1.yaml BEGIN
    from web1.yaml /v1/locks/a/b/c -d '{"note":"from afar"}' | grep -F '"token"'
    enroll web2 "$port"
    from web2.yaml /v1/locks/a/b/c -d '' | grep -F 'from afar'
    # Each host has an identity of its own, and cannot close the session of another host.
    session=$(from web2.yaml /v1/locks | sed -n 's/.*"session":"\([^"]*\)".*/\1/p')
    from web2.yaml "/v1/sessions/$session" -X DELETE
    from web1.yaml /v1/locks | grep -F '"held":1'
}

@test "lockctl login uses the credentials also if the file names no store" {
    https_start
    enroll web1 "$port"
    sed -i '/^store:/d' web1.yaml
    HOLDFAST_CONFIG=$D/web1.yaml run lockctl --store="https://localhost:$port" login
    echo "$output"
    # This message comes from the arbiter, so it shows that the credentials were accepted.
    [[ $status == 78 && $output == *oidc* ]]
}

@test "lockrun works with the generated settings, on several hosts at once" {
    https_start
    enroll web1 "$port"
    enroll web2 "$port"
    mkfifo begin end
    HOLDFAST_CONFIG=$D/web1.yaml lockrun -n --key=jobs/prod/nightly -- \
        sh -c 'echo >begin; read -r x <end' 3>&- &
    pids+=("$!")
    read -r x <begin
    HOLDFAST_CONFIG=$D/web2.yaml run lockrun -n --key=jobs/prod/nightly -- echo ran
    echo "$output"
    [ "$status" = 75 ]
    echo >end
    wait "${pids[-1]}"
    HOLDFAST_CONFIG=$D/web2.yaml run lockrun -n --key=jobs/prod/nightly -- echo ran
    [ "$output" = ran ]
}

@test "the single file of earlier versions is still read" {
    https_start
    enroll web1 "$port"
    { grep ^store web1.yaml
      echo 'ca: |'; openssl x509 -in state/tls/authority.pem | sed 's/^/  /'
      echo 'certificate: |'; openssl x509 -in web1.pem | sed 's/^/  /'
      echo 'key: |'; openssl pkey -in web1.pem | sed 's/^/  /'; } >single.yaml
    HOLDFAST_CONFIG=$D/single.yaml lockrun -n --key=a/b/c -- true
    echo 'credentials: web1.pem' >>single.yaml
    HOLDFAST_CONFIG=$D/single.yaml run lockrun -n --key=a/b/c -- true
    [[ $status = 78 && $output == *'credentials replaces ca'* ]]
}

@test "lockctl is-holder --token works on an enrolled host" {
    https_start
    enroll web1 "$port"
    HOLDFAST_CONFIG=$D/web1.yaml lockrun -n --key=a/b/c -- \
        sh -c 'lockctl is-holder "$LOCK_KEY" --token="$LOCK_TOKEN"'
}

@test "the arbiter refuses clients without a certificate of its CA" {
    https_start
    enroll web1 "$port"
    run curl -fsS --cacert state/tls/authority.pem "https://localhost:$port/healthz"
    [[ $status != 0 && $output == *401* ]]
    mv state/tls other
    enroll stranger "$port"
    run curl -sS --cacert other/authority.pem --cert stranger.pem \
        "https://localhost:$port/healthz"
    [ "$status" != 0 ]
}

@test "certificates have the right purpose and period of validity" {
    enroll web1
    openssl x509 -in web1.pem >host.pem
    sed '1,/END CERT/d' web1.pem | openssl x509 >ca.pem
    openssl verify -purpose sslclient -CAfile ca.pem host.pem
    openssl verify -purpose sslserver -verify_hostname localhost -CAfile ca.pem \
        state/tls/arbiter.pem
    run openssl verify -purpose sslserver -CAfile ca.pem host.pem
    [ "$status" != 0 ]
    exits 2 'certificate purpose' openssl verify -purpose sslclient -CAfile ca.pem \
        state/tls/arbiter.pem
    openssl x509 -in host.pem -noout -subject -nameopt RFC2253 | grep -x 'subject=CN=web1'
    openssl x509 -in host.pem -noout -checkend $((4 * 365 * 86400))
    openssl x509 -in host.pem -noout -text | grep -F 'NIST CURVE: P-256'
    openssl x509 -in ca.pem -noout -text | grep -F 'CA:TRUE, pathlen:0'
    # The host gets neither the key of the CA nor that of the arbiter.
    [ "$(grep -c 'PRIVATE KEY' web1.pem)" = 2 ]
}

@test "enroll overwrites no file, and checks the name of the host" {
    enroll web1
    before=$(cat web1.* state/tls/*)
    run enroll web1
    [[ $status = 0 && $output == *'it existed already'* ]]
    [ "$before" = "$(cat web1.* state/tls/*)" ]
    cp web1.pem web2.pem
    run enroll web2
    [[ $status = 78 && $output == *'web2.pem exists, but is not a valid certificate'* ]]
    cmp web1.pem web2.pem
    for name in ../web a/b '' 'a b' "$(printf 'x%.0s' {1..65})"; do
        run enroll "$name"
        [ "$status" = 64 ]
    done
    run arbiter enroll web3 --store="sqlite:$D/state/lock.db" --listen="unix:$socket"
    [[ $output == *'other hosts cannot reach this arbiter'* ]]
    run arbiter enroll
    [ "$status" = 64 ]
}

@test "another address gives the arbiter another certificate, from the same CA" {
    enroll web1
    cp state/tls/authority.pem old
    arbiter enroll web2 --store="sqlite:$D/state/lock.db" --address=192.0.2.7:7420
    grep -x 'store: https://192.0.2.7:7420' web2.yaml
    cmp old state/tls/authority.pem
    openssl verify -verify_ip 192.0.2.7 -CAfile old state/tls/arbiter.pem
}

@test "files that root creates in the state directory belong to the user of the arbiter" {
    [ "$(id -u)" = 0 ] || skip 'not root'
    chmod 755 "$D"
    chown 65534:65534 state
    enroll web1
    [ "$(stat -c %u:%g:%a state/tls/authority.pem state/tls/arbiter.pem | sort -u)" = 65534:65534:600 ]
    [ "$(stat -c %u web1.yaml)" = 0 ]
}

@test "over https a job gets the caller's signals, events arrive, and the user is known" {
    https_start
    enroll web1 "$port"
    export HOLDFAST_CONFIG=$D/web1.yaml
    lockrun --json-fd=7 -- grep SigBlk /proc/self/status 7>events >mask
    grep SigBlk /proc/self/status | cmp - mask
    grep '"event":"granted"' events
    [ "$(printf 'epoch show\nepoch show\n' | lockctl shell | grep -c ^epoch)" = 2 ]
    unshare -U true || skip 'no user namespaces here'
    unshare --map-user=4711 lockrun -- lockctl ls --json | grep '"uid":4711,'
}

# shorten KEY: sign the certificate on standard input again, valid for only ten days.
shorten() {
    openssl x509 -x509toreq -copy_extensions copy -key "$1" |
        openssl x509 -req -copy_extensions copy -CA state/tls/authority.pem -days 10
}
metric() { from web2.yaml /metrics | grep -qx "holdfast_$1"; }

@test "certificates that expire are named, and replacing them costs no renewal" {
    https_start
    enroll web1 "$port"
    enroll web2 "$port"
    cp state/tls/arbiter.pem long.pem
    { shorten long.pem <long.pem; openssl pkey -in long.pem; } >state/tls/arbiter.pem
    kill -HUP "$arbiter_pid"
    within 20 logged 'the certificate of this arbiter expires at 20'
    mv web1.pem renewed.pem
    { shorten renewed.pem <renewed.pem; sed '1,/END CERT/d' renewed.pem; } >web1.pem
    HOLDFAST_CONFIG=$D/web1.yaml lockrun --ttl=12s --json -- \
        sh -c 'touch up; until [ -e end ]; do sleep 0.1; done' 2>events 3>&- &
    pids+=("$!")
    within 20 test -e up
    metric 'client_certificates_expiring 1'
    cp long.pem state/tls/arbiter.pem
    kill -HUP "$arbiter_pid"
    mv renewed.pem web1.pem
    # The host's certificate has been replaced. The running job must present the new one
    # when it renews its lease, because the host sends no other requests.
    within 30 metric 'client_certificates_expiring 0'
    touch end
    wait "${pids[-1]}"
    lacks events doubt
    [ "$(grep -c 'the certificate of cert:web1 expires at 20' log)" = 1 ]
}

@test "if the first address stops answering, renewals go to the next" {
    https_start
    enroll web1 "$port"
    echo 'store_order: listed' >>web1.yaml
    first=$port
    # The job gets its lock from a second arbiter, which has the same CA but its own
    # database. The first arbiter does not know the job's session. So if lockrun reports
    # that refusal, a renewal must have reached the first arbiter.
    https_start other.db
    HOLDFAST_CONFIG=$D/web1.yaml lockrun --ttl=15s --grace=1s \
        --store="https://localhost:$port,https://localhost:$first" -- \
        sh -c 'touch up; exec sleep 300' 2>err 3>&- &
    pids+=("$!")
    within 20 test -e up
    kill -STOP "$arbiter_pid"
    within 30 grep -q 'sent SIG' err
    cat err
    grep "localhost:$first: its store has not issued our session" err
}

@test "a space in a certificate's name does not give its owner a second identity" {
    declared 'allow: [unix:0]' >classes/root.yaml
    https_start
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout x.key \
        -subj '/CN=x unix:0' -addext basicConstraints=CA:FALSE -out x.pem \
        -CA state/tls/authority.pem -CAkey "$(grep -l PRIVATE state/tls/authority*)"
    run curl -s -o /dev/null -w '%{http_code}' --cacert state/tls/authority.pem \
        --cert x.pem --key x.key "https://localhost:$port/v1/locks/t/n/k" -d '{"class":"root"}'
    echo "$output"
    [ "$output" = 403 ]
}

@test "the arbiter notices that its database was lost if its CA has been in use, but not if the CA is new" {
    enroll early
    https_start
    enroll web1 "$port"
    from web1.yaml /v1/locks/a/b/c -d '' | grep -F '"token"'
    arbiter_stop
    mv state old
    mkdir state
    cp -r old/tls state
    https_start
    enroll web2 "$port"
    from web2.yaml /v1/locks/a/b/c -d '' | grep -F 'was lost or replaced'
    logged 'the epoch is now 120: if jobs have had a higher one, run lockctl epoch advance --above=EPOCH'
}
