#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Sets up backups, loses all three servers and later two, and brings the cluster back by the
# commands of docs/disasters.md. The tests are consecutive steps of one scenario. web1 also
# runs the login provider and S3.
load ../hosts/hosts

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [web1]=192.0.2.11)
place=/mnt/backup/holdfast
identity=--identity=holdfast-backup.key
recipient='$(age-keygen -y holdfast-backup.key)'

# Runs a job, and checks that its token is higher than all before.
token_rises() {
    local token
    token=$(on web1 'lockrun -w 60 --key=jobs/report -- printenv LOCK_TOKEN')
    [ ! -e "$D/token" ] || [ "$token" -gt "$(<"$D/token")" ]
    echo "$token" >"$D/token"
}

# renew_servers NAME...: replace those servers with new machines that have only the packages.
# Their users get other ids than on the first machines.
renew_servers() {
    local name
    for name; do
        power_off "$name"
        power_on "$name"
    done
    for name; do
        within 300 is_up "$name"
        on "$name" 'useradd --system other; dpkg -i packages/*.deb'
    done
}

# restore_by_guide HEADING: run the commands of that section, which end with a restore. No lock
# may be granted until an operator ends the wait for the old leases.
restore_by_guide() {
    local restore
    : >"$D/restore.log"
    guide "$1" >>"$D/restore.log" 2>&1 3>&- &
    restore=$!
    within 180 grep 'sealed; .* left' "$D/restore.log" || { cat "$D/restore.log"; false; }
    exits 69 sealed web1 'lockrun --key=jobs/report -- true'
    guide Restore 2
    within 60 grep 'is restored from' "$D/restore.log" || { cat "$D/restore.log"; false; }
    wait $restore
}

# serve_on_web1 NAME FILE ARGUMENT...: run a server of the tests on web1, open to its network.
serve_on_web1() {
    sed 's/(("127.0.0.1", /(("", /' "$HF_SRC/tests/$2" | on web1 "cat >$1.py"
    on web1 "systemd-run -d -u $1 -p StandardOutput=file:/root/$1.out python3 $1.py ${*:3}"
}

# has_policy SERVER: its arbiter knows the login provider, the class and the revocation.
has_policy() {
    local store=--store=https://$1:7420
    within 60 exits 0 'logged in as oidc:a' web1 "SSL_CERT_FILE=tls.pem lockctl $store login"
    on web1 "lockrun $store --class=special --key=jobs/special -- true"
    exits 0 revoked web1 "curl -ksS --cert thief.pem https://$1:7420/v1/locks/jobs/special"
}

@test "a cluster is set up, with a login provider, a class and two people" {
    for name in s1 s2 s3; do on $name 'dpkg -i packages/*.deb'; done
    on web1 'dpkg -i packages/holdfast_*.deb'
    guide 'Set up'
    guide 'Enroll a host'
    on web1 'echo "store_order: listed" >>/etc/holdfast/holdfast.yaml; echo one >published
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=provider \
            -addext subjectAltName=DNS:web1 -keyout tls.key -out tls.pem'
    serve_on_web1 issuer oidc/issuer serve https://web1:8443
    within 60 on web1 'curl -fs --cacert tls.pem https://web1:8443/keys'
    on s1 'cd /etc/holdfast; ssh web1 cat tls.pem >sso.pem; mkdir -p classes.d
        echo "{allow: [cert:web1], enforcement: advisory, quorum_loss: closed}" >classes.d/special.yaml
        echo "oidc: {issuer: \"https://web1:8443\", client: holdfast, ca: $PWD/sso.pem}" >>arbiter.yaml'
    name_operators_in_own_files
    on s1 'arbiter enroll thief; ssh web1 "cat >thief.pem" <thief.pem'
}

@test "doctor warns until a backup leaves the servers, and a local folder does not count" {
    exits 1 'send no backups' s1 'lockctl cluster backup'
    exits 0 'no backup leaves this server' s1 'mkdir /srv/local
        lockctl cluster backup /srv/local "$(age-keygen | age-keygen -y)"
        systemctl start holdfast-snapshot; test -e /srv/local/main/backups/s1/newest.json'
    within 60 exits 1 'no backup has left this server' s1 'lockctl doctor'
    guide 'Back up the servers'
    on s1 'cat holdfast-backup.key' >"$D/key"
    has_audience
    within 180 is_healthy || { cat "$D/doctor"; false; }
    [ "$(grep -c '^ok  *backup ' "$D/doctor")" = 3 ]
}

@test "a wrong place or key does not replace the setting" {
    exits 0 'nothing was changed' s1 "mkdir /srv/dry; lockctl cluster backup -n /srv/dry $recipient
        rmdir /srv/dry"
    exits 69 /mnt/none s1 "lockctl cluster backup /mnt/none $recipient"
    exits 64 'not a public key' s1 "lockctl cluster backup /srv/local $(grep ^AGE "$D/key")"
    [[ $output != *AGE-SECRET* ]]
    exits 69 checksum s1 "lockctl cluster backup /srv/local age1$(printf 'q%.0s' {1..58})"
    on s1 'sed -i -E "s/(store_id\":\")./\1x/" /srv/local/main/backups/newest.json'
    exits 78 'another cluster named main' s1 "lockctl cluster backup /srv/local $recipient"
    exits 0 "\"place\":\"$place\"" s3 'lockctl cluster backup --json'
}

@test "a backup shows no key and no data without the operator's key" {
    local secrets='PRIVATE KEY|/holdfast/store'
    on s1 "for part in db files; do
            age -d $identity -o plain $place/main/backups/s2/*.\$part.age
            grep -qE '$secrets' plain
        done"
    exits 1 '' s1 "grep -rE '$secrets' $place"
    exits 69 'no identity matched' s1 'age-keygen | lockctl cluster drill --identity=/dev/stdin'
}

@test "a setting in etcd cannot make root run a plugin of age" {
    on s1 'set -a; . /etc/holdfast/etcd/etcd.env
        etcdctl put /holdfast/backup "{\"place\":\"/tmp\",\"recipients\":\"age1evil1qqqqqq\\n\"}"'
    exits 78 'is damaged; set it again' s1 'lockctl cluster snapshot'
    on s1 "lockctl cluster backup $place $recipient"
}

@test "a place that fails costs no snapshot, and old backups are removed" {
    on s3 "rm /var/lib/holdfast-arbiter/*.stamp; mv $place $place.away"
    exits 1 '' s3 'systemctl start holdfast-snapshot'
    exits 0 'the snapshot is saved, but the backup has failed' s3 'journalctl -u holdfast-snapshot'
    within 60 exits 1 'no backup has left this server' s3 'lockctl doctor'
    on s3 "mv $place.away $place; echo '  keep: 2' >>/etc/holdfast/clusters.yaml
        systemctl start holdfast-snapshot; systemctl start holdfast-snapshot"
    [ "$(on s3 "ls $place/main/backups/s3/2* | wc -l")" = 6 ]
}

@test "the drill proves the backup, and finds damage and an outdated CA" {
    local ca=/etc/holdfast/etcd/authority.pem
    guide Drill | grep "the settings and keys of s1, from $place"
    exits 69 "another CA than $ca" s1 "echo >>$ca; lockctl cluster drill $identity"
    on s1 "truncate -s -1 $ca $place/main/backups/s1/*.db.age"
    exits 69 'cannot decrypt' s1 "lockctl cluster drill $identity"
}

@test "a backup is not unpacked over a server" {
    on s1 'systemctl start holdfast-snapshot'
    exits 69 'has been a server' s1 "lockctl cluster unpack $identity $place main s2"
}

@test "a revocation is only in the backup of s2, and the last epoch is in no backup" {
    on s1 'lockctl host revoke thief'
    on s2 'systemctl start holdfast-snapshot'
    # As if s3 had been slow to send its older backup, and had finished last.
    on s3 "cd $place/main/backups; cp s3/newest.json newest.json"
    on s3 'lockctl epoch advance --yes --now --reason=test --above=2000'
    token_rises
}

@test "all servers are lost, and one is rebuilt from the backup and the key alone" {
    renew_servers s1 s2 s3
    on s1 'cat >holdfast-backup.key' <"$D/key"
    exits 69 'no backup' s1 "lockctl cluster unpack $identity $place main s4"
    on s1 "lockctl cluster unpack $identity $place main s1 --dry-run; test ! -e /etc/holdfast/etcd"
    # The guide unpacks once more, as after an interruption.
    on s1 "lockctl cluster unpack $identity $place main s1"
    restore_by_guide 'Restore after losing all servers'
    token_rises
    has_policy s1
}

@test "the cluster grows back, with its logins, classes, people and revocations" {
    guide 'Serve from the survivor' 2
    becomes_healthy
    for name in s2 s3; do has_policy $name; done
    # s1 has its files again, so an apply removes nothing.
    on s1 'lockctl policy apply'
    has_policy s1
    on s1 'systemd-run -d lockrun --key=jobs/stuck --ttl=30s -- \
        sh -c "touch stuck; exec sleep 1000"'
    within 60 on s1 'test -e stuck'
    force_by_guide s1 jobs/stuck
}

@test "the credentials for a bucket are given once" {
    local port
    serve_on_web1 s3 fence/s3_server.py
    port=$(within 60 on web1 'grep -oP "^ready \K.*" s3.out')
    on s1 "AWS_ACCESS_KEY_ID=stubkey AWS_SECRET_ACCESS_KEY=stubsecret \
        AWS_ENDPOINT_URL=http://${ip[web1]}:$port lockctl cluster backup s3://backup/hf $recipient"
    on s2 'systemctl start holdfast-snapshot; lockctl cluster drill --identity=/dev/stdin' \
        < <(cat "$D/key") | grep 'keys of s2, from s3://backup/hf'
    on s1 'systemctl start holdfast-snapshot'
}

@test "a restore does not leave out a member that still runs" {
    token_rises
    renew_servers s3
    on s1 'systemctl stop holdfast-etcd'
    exits 75 'a former member answers' s1 'lockctl cluster restore --yes s1'
    exits 64 's1, would not be a member' s1 'lockctl cluster restore --yes s2'
}

@test "a majority is lost; the survivor waits for the old leases, and serves alone" {
    renew_servers s2
    restore_by_guide 'Serve from the survivor'
    grep 'left out  s2' "$D/restore.log"
    token_rises
}

@test "the cluster grows back under a running job, and the new servers send backups" {
    within 60 exits 1 'one more failure stops all jobs' s1 'lockctl doctor'
    start_long_job
    guide 'Serve from the survivor' 2
    # The arbiters learn of a new member within seconds, and until then report 2 of 2.
    within 60 on web1 'all-checks lockctl doctor --json | grep "3 of 3"'
    becomes_healthy
    grep '3 of 3' "$D/doctor"
    job_lives
    token_rises
}
