#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests how hosts enroll themselves with a join token and renew their certificates, and that
# an attacker cannot misuse either step.
load arbiter
load hosts
load join

setup() {
    arbiter_setup
    cd "$D"
    mkdir state
    port=$(free_port)
    printf '%s\n' "store: sqlite:$D/state/lock.db" "classes: $D/classes" \
        "listen: [unix:$socket, https:127.0.0.1:$port]" "address: localhost:$port" \
        'readers: [cert:prometheus]' >arbiter.yaml
    export HOLDFAST_STORE=unix:$socket HOLDFAST_RULES=$D/rules
}
teardown() {
    touch "$D/end"
    arbiter_teardown
}

serve() { arbiter_run --config=arbiter.yaml "$@"; }
token() { lockctl join-token create "$@"; }
by_hand() { arbiter enroll "$1" --config=arbiter.yaml; }
revoke() { lockctl host revoke "$1" --store="unix:$socket"; }
replacing() { token --replace --names="$1"; }
token_id() { lockctl join-token ls --json | member id; }
stranger() { curl -sk -o body -w '%{http_code}' "https://localhost:$port$1" "${@:2}"; }

# resign HOST SECONDS: sign the certificate of HOST again, so that it expires in SECONDS.
resign() {
    local pem=$D/$1/$1.pem
    touch index; printf '%s\n' '[ca]' 'default_ca=c' '[c]' 'database=index' 'new_certs_dir=.' \
        'rand_serial=yes' 'unique_subject=no' 'default_md=sha256' 'policy=p' '[p]' \
        'commonName=supplied' >ca.cnf
    openssl req -new -key "$pem" -subj "/CN=$1" -out request.pem
    openssl ca -batch -notext -config ca.cnf -cert state/tls/authority.pem -in request.pem \
        -keyfile state/tls/authority.pem -out short.pem \
        -startdate "$(date -ud "$(dates "$1" | sed -n s/notBefore=//p)" +%y%m%d%H%M%SZ)" \
        -enddate "$(date -ud "$2 seconds" +%y%m%d%H%M%SZ)"
    sed '1,/END CERT/d' "$pem" >>short.pem
    mv short.pem "$pem"
}

job_start() {
    at "$1" lockrun --ttl=6s --json --key=t/long -- \
        sh -c 'touch up; until [ -e end ]; do sleep 0.1; done' 2>events 3>&- &
    job=$!
    within 30 test -e up
}
job_ends_well() {
    touch end
    wait "$job"
    lacks events lost
}

@test "one command enrolls a host, and a second run changes nothing" {
    serve
    line=$(token --names='web*')
    mkdir web1
    echo 'log: none' >web1/holdfast.yaml
    exits 0 'web1 is enrolled until 20' joins web1 - <<<"$line"
    grep -x 'log: none' web1/holdfast.yaml
    [ "$(ls web1 | xargs)" = 'holdfast.yaml web1.pem' ]
    at web1 lockrun --key=t/k -- lockctl ls --json | grep cert:web1
    openssl verify -purpose sslclient -CAfile state/tls/authority.pem web1/web1.pem
    run openssl verify -purpose sslserver -CAfile state/tls/authority.pem web1/web1.pem
    [ "$status" != 0 ]
    before=$(cat web1/*)
    exits 0 '"changed":false' joins web1 "$line" --json
    [ "$before" = "$(cat web1/*)" ]
    exits 78 'is enrolled as web1' joins web1 "$line" --name=web2
    lockctl host ls | grep -E '^HOST +STATE +VALID-FROM +EXPIRES '
    lockctl host ls | grep -E "^web1 +valid .* $(token_id)$"
    lockctl join-token ls | grep -E 'used-up +web\* +1/1'
}

@test "making, using and revoking a token are on record, and its secret is nowhere" {
    serve --verbose
    line=$(token --uses=2)
    joins web1 "$line"
    id=$(token_id)
    lockctl join-token revoke "$id"
    lockctl join-token revoke "$id"
    exits 64 'there is no join token' lockctl join-token revoke 000000000000
    within 30 eval 'ask GET /v1/trail >trail; grep -q "$id: revoked" trail'
    grep "join token $id: made for" trail
    grep "host web1: enrolled with the join token $id" trail
    secret=$(cut -d. -f2 <<<"$line")
    run grep -rl "$secret" state log trail web1
    [ "$status" = 1 ]
}

@test "a token that is guessed, expired, used up, revoked or for other names enrolls nobody" {
    serve
    line=$(token --names='web*' --uses=2)
    exits 77 'does not know this join token' joins web1 "hf1.$(printf %032d 7).${line#hf1.*.}"
    exits 77 'is for web*, not for db1' joins db1 "$line"
    joins web1 "$line"
    lockctl join-token revoke "$(token_id)"
    exits 77 'is revoked' joins web2 "$line"
    line=$(token)
    joins web2 "$line"
    exits 77 'is used-up' joins web3 "$line"
    line=$(token --ttl=1s)
    within 30 eval 'lockctl join-token ls | grep -q expired'
    exits 77 'is expired' joins web3 "$line"
    [ ! -e web3/holdfast.yaml ]
    exits 64 'not a whole join token' joins web3 "${line%@*}"
    exits 64 'in lower case' token --names='w*b'
    exits 77 'only root' at web1 lockctl join-token create
}

@test "the last digit of a token's secret counts, and so does that of its CA's fingerprint" {
    # changed TEXT: print TEXT with another last digit.
    changed() { echo "${1%?}$(tr 0-9a-f 1-9a-f0 <<<"${1: -1}")"; }
    serve
    line=$(token)
    IFS=.@ read -r version secret fingerprint addresses <<<"$line"
    exits 77 'does not know this join token' \
        joins web1 "$version.$(changed "$secret").$fingerprint@$addresses"
    exits 77 'does not have the CA' \
        joins web1 "$version.$secret.$(changed "$fingerprint")@$addresses"
    joins web1 "$version.$secret.$fingerprint@$addresses"
}

@test "no token gets the name of a host, a person, an operator, a reader, a proxy or a server" {
    printf '%s\n' 'persons: {alice: [cert:Laptop]}' \
        'proxies: [cert:envoy]' "arbiters: [localhost:$port, s2:7420]" >>arbiter.yaml
    declared 'operators: [cert:ops-*]' >classes/ops.yaml
    serve
    line=$(token --uses=100)
    joins web1 "$line"
    by_hand WEB2
    revoke web3
    for name in web1 web2 web3 laptop ops-7 prometheus envoy s2 localhost root; do
        [[ $name == web* ]] && why='taken or revoked' || why=reserved
        exits 77 "the name $name is $why" joins thief "$line" --name=$name
        # If the join token has a wrong secret, the answer must not reveal that the name is
        # reserved.
        exits 77 'does not know' joins thief "hf1.$(printf %032d 7).${line#hf1.*.}" --name=$name
    done
    for name in Web4 'a b' web4,DNS:s2 ''; do
        [ "$(stranger /v1/enrollments -d "{\"join_secret\":\"$(cut -d. -f2 <<<"$line")\",
            \"name\":\"$name\",\"public_key\":\"$(printf %0130d 4)\"}")" = 400 ]
    done
    lockctl join-token ls | grep ' 1/100'
}

@test "a host whose answer was lost asks again with the same key, unless it is revoked" {
    serve
    line=$(token)
    joins web1 "$line"
    begin=$(dates web1 | head -n1)
    forget() { openssl pkey -in web1/web1.pem -out web1/web1.pem.key; rm web1/{*.yaml,*.pem}; }
    forget
    joins web1 "$line"
    [ "$begin" = "$(dates web1 | head -n1)" ]
    revoke web1
    forget
    exits 77 revoked joins web1 "$line"
}

@test "a false server never gets the secret, even if it shows the real CA" {
    serve
    line=$(token)
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
        -addext subjectAltName=DNS:localhost -keyout false.key -out false.pem 2>/dev/null
    mkfifo silence
    openssl x509 -in state/tls/authority.pem -out ca.pem
    false_server() {
        false_port=$(free_port)
        openssl s_server -accept "127.0.0.1:$false_port" "$@" <>silence >>heard 2>&1 3>&- &
        pids+=($!)
        within 30 eval "(: </dev/tcp/127.0.0.1/$false_port) 2>/dev/null"
    }
    false_server -cert false.pem -key false.key
    exits 77 'does not have the CA' joins web1 "$(token_at "$line" "localhost:$false_port")"
    false_server -cert false.pem -key false.key -cert_chain ca.pem
    exits 69 'SSL certificate problem' joins web1 "$(token_at "$line" "localhost:$false_port")"
    lacks heard 'POST /|join_secret'
    # The host must also refuse the false server if the system's trust store accepts its
    # certificate.
    if unshare -m true 2>/dev/null; then
        mkdir system
        cp false.pem "system/$(openssl x509 -in false.pem -noout -hash).0"
        exits 69 'SSL certificate problem' at web1 unshare --mount sh -c \
            'mount --bind system /etc/ssl/certs; lockctl host enroll "$0" --name=web1' \
            "$(token_at "$line" "localhost:$false_port")"
        lacks heard 'POST /|join_secret'
    fi
    # If the first address in the token is dead, the host goes on to the real arbiter.
    joins web1 "$(token_at "$line" "localhost:$(free_port),localhost:$port")"
}

@test "a client without credentials can only enroll, and a flood of them costs no job its lock" {
    serve
    line=$(token --uses=2)
    joins web1 "$line"
    for path in / /metrics /health /healthz /login /v1/openapi.json /v1/locks /v1/hosts /v1/nothing; do
        [ "$(stranger $path)" = 401 ]
    done
    [ "$(stranger /v1/locks/t/k -d '{}' -D headers)" = 401 ]
    grep -i '^connection: close' headers
    [ "$(stranger /v1/enrollments -X PUT -d '{}')" = 401 ]
    job_start web1
    guess="{\"join_secret\":\"$(printf %032d 7)\",\"name\":\"x\",\"public_key\":\"$(printf %0130d 4)\"}"
    curl -skN -Z --parallel-max 100 --parallel-immediate -d "$guess" \
        "https://localhost:$port/v1/enrollments#[1-1000000]" >flood 2>/dev/null 3>&- &
    pids+=($!)
    # On a busy machine curl needs a while to begin, so count the renewals from its first answer.
    within 120 grep -q 'does not know this join token' flood
    renewals() { ask GET /metrics | awk '/total.request="renew",code="200"/ { n = $2 } END { print n + 0 }'; }
    before=$(renewals)
    within 60 eval '(($(renewals) >= before + 3))'
    at web1 lockrun --key=t/new -- true
    job_ends_well
}

@test "a renewal keeps the key, the start and the mode, and a running job does not notice" {
    serve
    joins web1 "$(token)"
    begin=$(dates web1 | head -n1)
    key=$(openssl pkey -in web1/web1.pem)
    resign web1 864000
    chmod 604 web1/web1.pem
    job_start web1
    exits 1 'lockctl host renew' at web1 lockctl doctor
    exits 0 'web1.pem is valid until' at web1 lockctl host renew
    openssl x509 -in web1/web1.pem -noout -checkend $((89 * 86400))
    exits 1 'will expire' openssl x509 -in web1/web1.pem -noout -checkend $((91 * 86400))
    [ "$begin" = "$(dates web1 | head -n1)" ]
    [ "$key" = "$(openssl pkey -in web1/web1.pem)" ]
    [ "$(stat -c %a web1/web1.pem)" = 604 ]
    within 30 at web1 lockctl doctor
    job_ends_well
    echo 'log: none' >local.yaml
    exits 0 'no credentials' on local lockctl host renew
}

@test "a host cannot escape its revocation by renewing its certificate at the same time" {
    serve
    joins web1 "$(token)"
    while at web1 lockctl host renew; do touch renewed; done >/dev/null 2>&1 3>&- &
    thief=$!
    within 30 test -e renewed
    revoke web1
    wait $thief
    exits 77 'was revoked' at web1 lockctl ls
    lockctl host ls | grep -E '^web1 +revoked'
    # The real host is enrolled by hand, and can renew; the thief still cannot.
    by_hand web1
    on web1 lockctl host renew
    openssl x509 -in web1.pem -noout -checkend $((4 * 365 * 86400))
    exits 77 'was revoked' at web1 lockctl host renew
    lockctl host ls | grep -E '^web1 +valid'
}

@test "a host that was enrolled while the arbiter was away is recorded by its renewal" {
    exits 0 'not in the list of hosts' by_hand web1
    mkdir other; (cd other && arbiter enroll web1 --config=../arbiter.yaml)
    serve
    on web1 lockctl host renew
    exits 77 taken joins thief "$(token)" --name=web1
    exits 77 'enrolled with another key' on other/web1 lockctl host renew
    exits 77 'not among the operators' on web1 lockctl host ls
    declared 'operators: [cert:web1]' >classes/ops.yaml
    lockctl policy apply
    exits 0 web1 on web1 lockctl host ls
}

@test "a restore does not bring a used token back" {
    serve
    line=$(token)
    arbiter_stop
    cp -a state backup
    serve
    joins web1 "$line"
    arbiter_stop
    rm -r state; cp -a backup state
    serve
    exits 77 'is void' joins web2 "$line"
    lockctl join-token ls | grep -E 'void .* 0/1'
}

@test "records of hosts that are long gone are removed" {
    serve
    record() {
        answers 204 PUT /v1/hosts "{\"name\":\"$1\",\"public_key\":\"$(printf %0130d 4)\",
            \"issued_ms\":1000,\"expires_ms\":$(date -d "$2" +%s)000}"
    }
    record gone '40 days ago'
    record late yesterday
    lockctl host ls >listed
    lacks listed gone
    grep -E '^late +expired' listed
    joins late "$(token)"
}

@test "a user who may not read the credentials is told how to join their group" {
    [ "$(id -u)" = 0 ] || skip 'not root'
    serve
    chmod 755 "$D"
    (umask 077; joins web1 "$(token)" --group=daemon)
    cp "$(command -v lockctl)" .
    as() { at web1 setpriv --reuid=65534 --regid=65534 "$1" ./lockctl ls; }
    as --groups=daemon
    exits 78 'usermod -aG daemon USER' as --clear-groups
    [[ $output != *--store* ]]
    chmod 600 web1/web1.pem
    exits 78 'with mode 640' as --groups=daemon
}

@test "L11: enrolling names the local jobs that the host will share, and no others" {
    serve
    line=$(token --names=web1)
    export HOLDFAST_STORE=$D/local.db HOLDFAST_CONFIG=$D/web1/holdfast.yaml
    lockrun --key=backup -- true
    lockrun --class=batch -- date
    lockrun --class=default -- uname
    run lockctl host enroll "$line" --name=web1 --yes
    [ "$status" = 0 ]
    [[ $output == *'the key local/default/backup '* && $output == *'the key local/batch/'*date* ]]
    [[ $output == *'use --class=default and no --key'* && $output != *uname* ]]
}

@test "white space around or within a pasted token is ignored" {
    serve
    line=$(token)
    joins web1 " $line " --dry-run
    for pasted in "$line"$'\r' " $line " "$(fold -w 72 <<<"$line")"; do
        joins web1 - --dry-run <<<"$pasted"
    done
}

@test "a token may be in quotes, or in a file from Windows" {
    serve
    line=$(token)
    for pasted in "\"$line\"" "\`$line\`" $'\xef\xbb\xbf'"$line" "$line"$'\xc2\xa0'; do
        joins web1 - --dry-run <<<"$pasted"
    done
    iconv -t UTF-16 <<<"$line" | joins web1 - --dry-run
}

@test "the end of a token is written like any other time" {
    serve
    end=$(date -d '+30 days' +%F)
    token --ttl="$end 12:00Z"
    lockctl join-token ls --json >created
    left_ms=$(($(grep -oP '"expires_ms":\K\d+' created) - $(date -d "$end 12:00Z" +%s000)))
    ((left_ms > -1000 && left_ms < 60000))
    exits 64 'is in the past' token --ttl=2020-01-01
    exits 64 'write the day as YYYY-MM-DD' token --ttl=31.01.2030
}

# ---- one enrollment for each name ----

@test "L45: a reinstalled host gets its name back, and its earlier certificates end" {
    serve
    joins old "$(token)" --name=web1
    exits 77 'create --replace --names=web1' joins thief "$(token --names=web1)" --name=web1
    line=$(replacing web1)
    exits 0 'certificates of web1 would be revoked' joins web1 "$line" --dry-run
    [ ! -e web1 ]
    at old lockctl host renew
    exits 0 'certificates of web1 are revoked' joins web1 "$line"
    exits 77 'enrolled anew' at old lockctl ls
    exits 0 'enrolled already' joins web1 "$line"
    [ "$(ls web1 | xargs)" = 'holdfast.yaml web1.pem' ]
    exits 77 used-up joins old "$line" --name=web1
    at web1 lockctl host renew
    at web1 lockrun --key=t/k -- true
    within 30 eval 'ask GET /v1/trail | grep "cert:web1 certificates: replaced by join token"'
}

@test "L45: a host that has its settings but has lost its credentials comes back" {
    serve
    joins web1 "$(token)"
    rm web1/web1.pem
    exits 77 'create --replace --names=web1' joins web1 "$(token)"
    joins web1 "$(replacing web1)"
    at web1 lockrun --key=t/k -- true
}

@test "L45: enrolling a revoked host either works or fails, by token and by hand" {
    serve
    joins web1 "$(token)"
    by_hand web2
    # A command that is killed at its end leaves this file. The thief has that key too.
    openssl pkey -in web1/web1.pem | tee web1/web1.pem.key >stolen.key
    revoke web1
    exits 77 'taken or revoked' joins web1 "$(token)"
    joins web1 "$(replacing web1)"
    at web1 lockctl ls
    [ "$(openssl pkey -in web1/web1.pem)" != "$(cat stolen.key)" ]
    revoke web2
    exits 77 'move web2.pem away' by_hand web2
    rm web2.pem
    by_hand web2
    on web2 lockctl ls
}

@test "L45: an invalid public key takes neither the name nor a use of the token" {
    bad_key() {
        [ "$(stranger /v1/enrollments -d "{\"join_secret\":\"$(cut -d. -f2 <<<"$1")\",
            \"name\":\"web1\",\"public_key\":\"04$(printf %0128d 1)\"}")" = 400 ]
    }
    serve
    line=$(token)
    bad_key "$line"
    joins web1 "$line"
    bad_key "$(replacing web1)"
    at web1 lockctl host renew
}

@test "only the last enrollment of a name counts, however made and however soon" {
    serve
    mkdir first second
    line=$(replacing web1)
    (cd first && arbiter enroll WEB1 --config=../arbiter.yaml)
    (cd second && arbiter enroll web1 --config=../arbiter.yaml)
    exits 77 revoked on first/WEB1 lockctl ls
    joins web1 "$line"
    exits 77 revoked on second/web1 lockctl ls
    exits 0 'which is valid' arbiter enroll web1 --config=arbiter.yaml --dry-run
    [ ! -e web1.pem ]
    at web1 lockctl ls
    by_hand web1
    by_hand web1
    exits 77 revoked at web1 lockctl ls
    on web1 lockctl host renew
}

@test "a replacement ends a certificate that is being renewed, or that was never recorded" {
    exits 0 'earlier certificates stay valid' by_hand web1
    issued=$(date +%s)
    serve
    joins web1 "$(token)"
    cp -a web1 thief
    while at thief lockctl host renew; do touch renewed; done >/dev/null 2>&1 3>&- &
    thief=$!
    within 30 eval '[ -e renewed ] && (($(date +%s) > issued))'
    joins web1 "$(replacing web1)"
    wait $thief
    exits 77 revoked at thief lockctl ls
    exits 77 revoked on web1 lockctl ls
    at web1 lockctl host renew
}

@test "a replacement that the arbiter refuses is an error, although the host is enrolled" {
    serve
    joins web1 "$(token)"
    before=$(cat web1/*)
    line=$(token --replace --names=web1 --ttl=1s)
    within 30 eval 'lockctl join-token ls | grep -q expired'
    exits 77 'is expired' joins web1 "$line"
    exits 77 'keeps its old key' joins web1 "$line" --dry-run
    line=$(replacing web1)
    lockctl join-token revoke "$(lockctl join-token ls | awk '$2 == "valid" { print $1 }')"
    exits 77 'is revoked' joins web1 "$line"
    # A restore of the store can lose a token.
    exits 77 'does not know' joins web1 "hf1.$(printf %032d 7).${line#hf1.*.}"
    exits 77 'is for web2' joins web1 "$(replacing web2)"
    exits 0 'enrolled already' joins web1 "$(token)"
    [ "$before" = "$(cat web1/*)" ]

    line=$(replacing web1)
    joins web1 "$line"
    joins web1 "$(replacing web1)"
    exits 77 'is used-up' joins web1 "$line"
}

@test "a replacement that the store fails to record revokes nothing" {
    serve
    joins old "$(token)" --name=web1
    line=$(replacing web1)
    arbiter_stop
    python3 -c 'import sqlite3
sqlite3.connect("state/lock.db").execute("""CREATE TRIGGER fail BEFORE INSERT ON record
    WHEN instr(CAST(new.key AS text), "enrollment/token/") BEGIN SELECT RAISE(ABORT, "no"); END""")'
    serve
    exits 69 '' joins web1 "$line"
    at old lockctl ls
}

@test "a token replaces only one host, and never a person or a server" {
    serve
    exits 64 'one exact name' token --replace
    exits 64 'one exact name' replacing 'web*'
    exits 64 'one use' token --replace --names=web1 --uses=2
    exits 77 reserved replacing localhost
    line=$(replacing laptop)
    exits 77 'is for laptop' joins web1 "$line"
    echo 'persons: {alice: [cert:Laptop]}' >>arbiter.yaml
    lockctl policy apply
    by_hand Laptop
    exits 77 reserved joins laptop "$line"
    on Laptop lockctl ls
}

@test "a replacement whose answer was lost can be repeated, but not after a later one" {
    forget() { openssl pkey -in web1/web1.pem -out web1/web1.pem.key; rm web1/{*.yaml,*.pem}; }
    serve
    line=$(replacing web1)
    joins web1 "$line"
    forget
    joins web1 "$line"
    at web1 lockctl ls
    joins later "$(replacing web1)" --name=web1
    forget
    exits 77 used-up joins web1 "$line"
    at later lockctl ls
}

@test "a restore of the store does not undo a replacement" {
    serve
    joins old "$(token)" --name=web1
    line=$(replacing web1)
    arbiter_stop
    cp state/lock.db backup
    serve
    joins web1 "$line"
    arbiter_stop
    cp backup state/lock.db
    serve
    exits 77 revoked at old lockctl host renew
    exits 77 void joins old "$line" --name=web1
    exits 77 'taken or revoked' joins thief "$(token)" --name=web1
    at web1 lockctl host renew
    lockctl host ls | grep -E '^web1 +valid'
}

@test "a revocation covers an enrollment that was dated by a clock that is ahead" {
    record() {
        answers "$1" PUT /v1/hosts "{\"name\":\"web1\",\"public_key\":\"$(printf %0130d 4)\",
            \"issued_ms\":$(date -d "$2" +%s)000,\"expires_ms\":$(date -d '1 year' +%s)000}"
    }
    serve
    record 400 tomorrow
    record 204 '280 seconds'
    revoke web1
    lockctl host ls | grep -E '^web1 +revoked'
    exits 77 'is not newer' by_hand web1
    [ ! -e web1.pem ]
}

@test "L46: a revocation ends when no certificate of our CA can be left; others stay" {
    printf '{"identity":"cert:%s","by":"unix:0","at_ms":%s000,"is_own_ca":%s}\n' \
        ended "$(date -d '6 years ago' +%s)" true \
        recent "$(date -d '5 years ago' +%s)" true \
        foreign "$(date -d '6 years ago' +%s)" false >state/lock.db.revocations
    serve
    line=$(token --uses=3)
    joins ended "$line"
    exits 77 revoked joins recent "$line"
    exits 77 revoked joins foreign "$line"
    for n in 1 2 3 4; do answers 200 POST /v1/revocations '{"identity":"cert:web1"}'; done
    ask GET /metrics | grep -x 'holdfast_revoked_identities 3'
    grep 'cert:web1.*"is_own_ca":true' state/lock.db.revocations
}

@test "L47: a host whose certificate has expired is told so every time" {
    serve
    joins web1 "$(token)"
    resign web1 -60
    exits 77 expired at web1 lockrun --key=t/k -- true
    for n in {1..10}; do
        exits 2 expired at web1 lockctl doctor
    done
    joins web1 "$(replacing web1)"
    at web1 lockctl ls
}

# lists HOST: HOST sends a list of jobs. Prints the record that the store then has.
lists() {
    curl -sSfk --cert "$D/$1/$1.pem" -X PUT "https://localhost:$port/v1/crontabs" \
        -d '{"host":"web1","parts":1,"zone":"0+0","problem":"p"'"${2-}}" >&2 || return
    cat state/lock.db state/lock.db-wal | grep -ao "{\"identity\":\"cert:$1\",\"seen_ms[[:print:]]*"
}

@test "only a token makes a host ephemeral, and a renewal keeps that" {
    serve
    joins web1 "$(token)"
    joins web2 "$(token --ephemeral)"
    [ "$(lockctl join-token ls | grep -c '(ephemeral)')" = 1 ]
    cp web2/web2.pem before.pem
    sleep 1
    at web2 lockctl host renew
    exits 1 '' cmp before.pem web2/web2.pem
    [ "$(lockctl host ls | grep '(ephemeral)' | cut -d' ' -f1)" = web2 ]
    exits 0 '"ephemeral":true' lists web2
    exits 22 400 lists web1 ',"ephemeral":true'
    exits 0 '"issued_ms"' lists web1
    [[ $output != *ephemeral* ]]
}
