#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests examples/kubernetes on a cluster of one node, with an arbiter beside it. The tests
# are consecutive steps of one scenario. The first creates the CronJobs, and the others run
# while those wait for their minute.
load ../arbiter/arbiter
load ../etcd/etcd
load ../package/packages

examples=$HF_SRC/examples/kubernetes

# Builds $D/image.tar. HF_IMAGE can name such an archive that already exists.
build_image() {
    need_packages
    "$HF_SRC/debian/build-image" "$packages" >"$D/image.tar"
}

setup_file() {
    local programs
    [ "$(id -u)" = 0 ] && programs=$("$HF_SRC/tests/peers/kubernetes/build" --where) && etcd_find ||
        return 0
    D=$(mktemp -d "${TMPDIR:-/tmp}/holdfast-pods.XXXXXX")
    export D POD_DIR=$D/node PATH=$programs:${etcd%/*}:$PATH
    export KUBECONFIG=$POD_DIR/kubeconfig KUBECACHEDIR=$D/cache HOLDFAST_STORE=unix:$D/socket
    [ -n "${HF_IMAGE-}" ] || build_image
    mkdir "$D/classes"
    declared '{allow: [kubernetes:test/shop/*], reserves: [pay/*]}' >"$D/classes/pay.yaml"
    cat >"$D/arbiter.yaml" <<END
store: sqlite:$D/lock.db
classes: $D/classes
listen: [unix:$D/socket, https:0.0.0.0:7420]
address: 10.88.0.1:7420
kubernetes:
  test: {issuer: "https://10.88.0.1:28443", ca: $POD_DIR/api.pem, namespaces: [shop, mail]}
END
    IMAGES=${HF_IMAGE:-$D/image.tar} "$BATS_TEST_DIRNAME/node" sh -ec '
        kubectl create clusterrolebinding holdfast-discovery \
            --clusterrole=system:service-account-issuer-discovery --group=system:unauthenticated
        exec arbiter --config="$D/arbiter.yaml"' </dev/null >"$D/log" 2>&1 3>&- &
    echo $! >"$D/node.pid"
    within 400 eval 'logged "got the keys" || gone $!'
    logged 'got the keys' || { cat "$D/log"; false; }
}

teardown_file() {
    [ -n "${D-}" ] || return 0
    [ ! -e "$D/node.pid" ] || { kill "$(<"$D/node.pid")"; within 60 gone "$(<"$D/node.pid")"; }
    rm -rf "$D"
}

setup() { [ -n "${D-}" ] || skip 'needs root, Kubernetes and etcd; ./dev deps --peers gets them'; }
teardown() {
    [ -n "${BATS_TEST_COMPLETED-}${BATS_TEST_SKIPPED-}" ] && return 0
    tail "$D/log"
    kube get pods,events -A | tail -n 40
    kube logs --prefix -l 'x!=y' || :
}

# kube ARGUMENT...: kubectl, in the network of the node, by default for the namespace "shop".
kube() {
    nsenter --net --target "$(pgrep -P "$(<"$D/node.pid")" -x unshare)" kubectl -n shop "$@"
}

# apply NAMESPACE FILE SED-SCRIPT: apply that example manifest, edited by SED-SCRIPT.
apply() { sed "$3" "$examples/$2" | kube -n "$1" apply -f -; }

# The programs that the examples name are not in the image, so these sed scripts replace
# them.
as_report='s|args: .*|args: [echo, ran]|'
as_scheduler="s|args: .*|args: [sh, -c, 'trap exit TERM; echo works; sleep 9999 \\& wait']|"

holder() { lockctl ls shop/scheduler | grep -o 'kubernetes:test/shop/jobs (scheduler-[^)]*' | cut -d'(' -f2; }
has_waiters() { lockctl ls shop/scheduler --json | grep -qF "\"waiting\":$1"; }
working() { kube logs --prefix -l app=scheduler | grep -c works; }

@test "namespaces that admit only restricted pods get the settings, and two CronJobs" {
    openssl x509 -in "$D/tls/authority.pem" -out "$D/ca.pem"
    for namespace in shop mail other; do
        kube create namespace $namespace
        kube label namespace $namespace pod-security.kubernetes.io/enforce=restricted
        kube -n $namespace create configmap holdfast-ca --from-file="$D/ca.pem"
        apply $namespace settings.yaml 's|store: .*|store: https://10.88.0.1:7420|'
    done
    echo $((($(date +%s) + 10) / 60 * 60 + 60)) >"$D/starts"
    for name in east west; do
        apply shop cronjob.yaml "$as_report; s/^  name: report/  name: $name/
            s/30 2/$(date -d "@$(<"$D/starts")" '+%-M *')/"
    done
    [ -z "$(kube get secrets -o name)" ]
}

@test "of three replicas one works, and another takes over within 5 s" {
    apply shop deployment.yaml "$as_scheduler"
    kube rollout status deployment scheduler --timeout=300s
    within 60 has_waiters 2
    within 60 eval '[ "$(working)" = 1 ]'
    first=$(holder)
    [ "$(kube exec "$first" -- id -u)" = 65532 ]
    lockctl ls shop/scheduler | grep -w 65532
    began=$(date +%s%3N)
    kube delete pod "$first" --wait=false
    within 60 eval 'next=$(holder); [[ $next && $next != "$first" ]]'
    took=$(($(date +%s%3N) - began))
    echo "# the takeover took $took ms" >&3
    ((took <= 5000))
}

@test "a rolling update completes, and one new replica holds the key" {
    old=$(kube get pods -l app=scheduler -o name)
    kube rollout restart deployment scheduler
    kube rollout status deployment scheduler --timeout=300s
    within 60 eval 'now=$(holder); [[ $now && $old != *"$now"* ]] && has_waiters 2'
    within 60 eval '[ "$(working)" = 1 ]'
}

@test "a pod of another namespace is refused by the class, or by the arbiter" {
    for namespace in shop mail other; do
        apply $namespace cronjob.yaml "$as_report; s|--key=shop/report|--class=pay, --key=pay/run|
            s/^  schedule/  suspend: true\n&/"
        kube -n $namespace create job once --from=cronjob/report
    done
    says() { kube -n "$1" logs job/once 2>&1 | grep "$2"; }
    within 120 says shop '^ran'
    within 120 says mail 'not among those who may lock with class pay'
    within 120 says other 'its namespace is not in'
    kube delete cronjob/report job/once --ignore-not-found
}

@test "two minutes after their start, only one CronJob has run the line, and no Job has failed" {
    within 200 eval '(($(date +%s) >= $(<"$D/starts") + 120))'
    kube get jobs
    [ "$(kube get jobs -o 'jsonpath={.items[*].status.succeeded}')" = '1 1' ]
    [ -z "$(kube get jobs -o 'jsonpath={.items[*].status.failed}')" ]
    [ "$(kube logs -l job-name)" = ran ]
}
