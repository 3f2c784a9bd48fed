#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests jobs and programs on a bad network. tests/unit/test_failover.c checks the exact
# timing.
load network

setup_file() {
    network_install
    export PKG_CONFIG_PATH=$STAGE$PREFIX/lib/pkgconfig PKG_CONFIG_SYSROOT_DIR=$STAGE
    export PKG_CONFIG_ALLOW_SYSTEM_CFLAGS=1 PKG_CONFIG_ALLOW_SYSTEM_LIBS=1
}
setup() { network_setup; }
teardown() { arbiter_teardown; }

short_class() { echo 'ttl: {min: 6s, default: 6s}' >classes/default.yaml; }

@test "the fence callback is called while the name servers are silent, or a file blocks" {
    short_class
    serve
    cp web1.pem key.pem
    { grep ^store web1.yaml; printf '%s\n' {ca,certificate}": $D/web1.pem" "key: $D/key.pem"; } \
        >blocked.yaml
    cc -o fenced "$BATS_TEST_DIRNAME/fenced.c" $(pkg-config --cflags --libs holdfast)
    # A look-up takes five minutes, far longer than this test waits.
    printf '%s\n' 'nameserver 127.0.0.54' 'options timeout:30 attempts:5' >>resolv.conf
    HOLDFAST_CONFIG=$D/blocked.yaml starts blocked ./fenced t/n/blocked
    blocked=$started
    within 60 grep -q held blocked.out
    starts mute ./fenced t/n/mute
    mute=$started
    within 60 grep -q held mute.out
    holds job
    rm key.pem
    mkfifo key.pem
    touch mute cut
    ends "$mute" 79
    ends "$blocked" 79
    # lockrun has one thread, and must not wait for the look-up either.
    within 60 grep -q 'SIGTERM\|SIGKILL' job.out
    rm cut
    ends "$started" 79
}

@test "a job lives while answers take 2.5 s, and a handshake may take 11 s" {
    serve
    starts handshake python3 -c 'import socket, ssl, time
line = socket.create_connection(("127.0.0.1", 7420))
time.sleep(11)
ssl._create_unverified_context().wrap_socket(line)'
    handshake=$started
    holds job --ttl=15s
    echo 2.5 >delay
    is_renewed job
    rm delay
    touch job.end
    ends "$started" 0
    ends "$handshake" 0
}

@test "a job starts although the first name server is dead" {
    serve
    printf 'nameserver 127.0.0.%s\n' 54 53 >resolv.conf
    "${IN[@]}" lockrun --key=t/n/k -- true
}

@test "lockrun sees its job end while the look-up of another name hangs" {
    arbiter_run --store="sqlite:$D/state/lock.db" --classes="$D/classes" \
        --listen=https:127.0.0.1:7420 --address=localhost:7420
    echo 'options timeout:30 attempts:5' >>resolv.conf
    touch mute
    holds job --store=$DIRECT,https://localhost:7420
    touch job.end
    ends "$started" 0
}

@test "a job follows its arbiter to a new address, and outlives the name servers" {
    serve
    holds job --ttl=12s
    touch moved cut
    within 60 grep -q 127.0.0.2 relayed
    touch mute
    arbiter_stop
    serve
    touch job.end
    ends "$started" 0
    lockrun --store="unix:$socket" -n --key=t/n/job -- true
}

@test "502 and 504 from nginx end no wait, and the release is repeated" {
    serve
    openssl x509 -in web1.pem >certificate.pem
    openssl pkey -in web1.pem >key.pem
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=locks.test \
        -addext subjectAltName=DNS:locks.test -keyout nginx.key -out nginx.pem 2>/dev/null
    printf '%s\n' 'store: https://locks.test:7443' "ca: $D/nginx.pem" >web1.yaml
    cat >nginx.conf <<END
daemon off; master_process off; user root; pid nginx.pid; events {}
http {
    access_log access.log;
    $(printf '%s_temp_path nginx;' client_body proxy fastcgi uwsgi scgi)
    server {
        listen 127.0.0.1:7443 ssl;
        ssl_certificate nginx.pem; ssl_certificate_key nginx.key;
        location / {
            proxy_pass https://127.0.0.1:7420;
            proxy_http_version 1.1; proxy_read_timeout 1s; proxy_ssl_protocols TLSv1.3;
            proxy_ssl_certificate certificate.pem; proxy_ssl_certificate_key key.pem;
        }
    }
}
END
    starts nginx nginx -p "$D" -e stderr -c "$D/nginx.conf"
    within 60 test -s nginx.pid
    holds job --ttl=3m
    holder=$started
    starts waiter lockrun --key=t/n/job -w 2m -- true
    within 60 grep -q 'POST.*" 504 ' access.log
    arbiter_stop KILL || :
    within 60 grep -q 'POST.*" 502 ' access.log
    touch job.end
    within 60 grep -q 'DELETE.*" 502 ' access.log
    serve
    ends "$holder" 0
    ends "$started" 0
}

@test "a waiter leaves a silent address" {
    serve
    holds job --store=$DIRECT
    starts waiter lockrun --store=$RELAYED,$DIRECT --key=t/n/job --ttl=12s -w 30s -- true
    within 60 has_waiter job
    touch cut job.end
    ends "$started" 0
}

@test "a job starts although the first IP address of a name is silent" {
    serve
    touch several cut
    "${IN[@]}" lockrun --key=t/n/k -- true
}

@test "no refusal by an arbiter lets an open class run without a lock" {
    declared 'quorum_loss: open' >classes/open.yaml
    serve --operations=3
    "${IN[@]}" lockrun --class=open --key=t/n/k -- true
    mkdir other
    enroll stranger other
    { grep ^store web1.yaml; printf '%s\n' "ca: $D/web1.pem" {certificate,key}": $D/stranger.pem"; } \
        >refused.yaml
    cp -a rules stranger-rules
    HOLDFAST_CONFIG=$D/refused.yaml HOLDFAST_RULES=$D/stranger-rules \
        starts refused lockrun --class=open --key=t/n/k -- touch ran
    answers 201 POST /v1/locks/t/n/k '{"ttl_ms":180000}'
    for n in 1 2 3; do
        waits_for t/n/k "$n"
        pids+=("$!")
    done
    within 60 answers 503 POST /v1/locks/t/n/k
    exits 69 overloaded "${IN[@]}" lockrun --store=$DIRECT,$REFUSING --class=open -n --key=t/n/k -- touch ran
    ends "$started" 77
    grep 'refuses the TLS certificate' refused.out
    [ ! -e ran ]
}

@test "only the proxy in holdfast.yaml is used, not one from the environment" {
    serve
    export https_proxy=http://127.0.0.1:3128 ALL_PROXY=http://127.0.0.1:3128 no_proxy= NO_PROXY=
    exits 0 :3128 "${IN[@]}" lockrun --key=t/n/k -- printenv https_proxy
    [ ! -e proxied ]
    echo "proxy: $https_proxy" >>web1.yaml
    no_proxy='*' "${IN[@]}" lockrun --key=t/n/k -- true
    grep -x locks.test:7421 proxied
}

@test "an error names each address, and what failed there" {
    serve
    { cat web1.yaml; echo 'proxy: http://127.0.0.1:7423'; } >proxy.yaml
    HOLDFAST_CONFIG=$D/proxy.yaml starts proxy lockctl ls
    exits 69 '' "${IN[@]}" lockctl ls --store=https://nowhere.test,$REFUSING,https://127.0.0.2:7421
    [[ $output == *'https://nowhere.test: the name look-up failed'* ]]
    [[ $output == *"$REFUSING: the connection failed"* ]]
    [[ $output == *'https://127.0.0.2:7421: the TLS handshake failed'* ]]
    ends "$started" 69
    grep "$RELAYED: the connection through the proxy failed" proxy.out
}
