#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the recipe for Kubernetes in docs/fencing.md, as printed, on a real kube-apiserver.

load ../lib
load ../recipe

setup() {
    recipe_setup
    use_recipe kubernetes
}
teardown() { recipe_teardown; }

# denied MESSAGE COMMAND...: the admission policy must deny COMMAND with MESSAGE.
denied() {
    expect 1 "${@:2}"
    contains "denied request: $1"
}

# manifest [MARK]: print a fenced ConfigMap with the value "late".
manifest() {
    echo '{"apiVersion": "v1", "kind": "ConfigMap", "data": {"value": "late"},
        "metadata": {"name": "report", "labels": {"holdfast.example/fenced": "true"},
            "annotations": {'"${1:+\"holdfast.example/mark\": \"$1\"}"'}}}'
}

@test "the policy follows the rules, and a claim keeps out the older holder" {
    keeps_out_the_older_holder
    follows_the_rules
    takes_only_tokens
}

@test "a write that leaves the mark alone, or removes it, is refused" {
    local type
    holder 10 new recipe_claim
    for type in merge strategic; do
        denied 'no token' kubectl patch configmap report --type=$type \
            --patch='{"data": {"value": "late"}}'
    done
    denied 'no token' kubectl patch configmap report --type=json \
        --patch='[{"op": "replace", "path": "/data/value", "value": "late"}]'
    denied 'no token' kubectl annotate configmap report holdfast.example/mark-
    # A stale holder that reads the object gets the newer holder's mark with it. Writing the
    # object back with that mark unchanged must still be denied.
    kubectl get configmap report --output=json | sed 's/"value": "0"/"value": "late"/' >read.json
    denied 'no token' kubectl replace -f read.json
    manifest >without.json
    manifest 9/old/nonce >stale.json
    for verb in replace apply 'apply --server-side --force-conflicts'; do
        denied 'no token' kubectl $verb -f without.json
        denied 'stale token' kubectl $verb -f stale.json
    done
    value_is 0
}

@test "only the current holder can remove the label, and then delete the object" {
    holder 10 new recipe_claim
    denied 'no token' kubectl label configmap report holdfast.example/fenced-
    denied 'no token' kubectl label --overwrite configmap report holdfast.example/fenced=false
    denied 'stale token' remove_label 9 old
    denied 'a fenced object cannot be deleted' kubectl delete configmap report
    denied 'a fenced object cannot be deleted' \
        kubectl delete --raw /api/v1/namespaces/default/configmaps
    manifest 9/old/nonce >stale.json
    denied 'a fenced object cannot be deleted' kubectl replace --force -f stale.json
    value_is 0
    remove_label 10 new
    kubectl delete configmap report
    # A claim fails if the object does not exist. An object with the label "fenced" cannot
    # be created without a mark.
    expect 1 holder 11 next recipe_claim
    contains NotFound
    manifest >without.json
    denied 'no token' kubectl create -f without.json
}

@test "a token of 19 nines is refused, and does not block an object that has it already" {
    expect 80 holder 9999999999999999999 a recipe_claim
    kubectl annotate configmap report holdfast.example/mark=9999999999999999999/a/nonce
    expect 0 holder 10 new recipe_claim
    expect 80 holder 9999999999999999999 a recipe_write 1
    expect 0 holder 10 new recipe_write 1
}

@test "the policy leaves other ConfigMaps alone, and lets a namespace be deleted" {
    kubectl create configmap other
    kubectl patch configmap other --patch='{"data": {"value": "1"}}'
    kubectl delete configmap other
    kubectl create namespace shop
    manifest 10/new/nonce | kubectl create --namespace=shop -f -
    denied 'a fenced object' kubectl delete --namespace=shop configmap report
    kubectl delete namespace shop --wait=false
    # The namespace controller would send this request, but no controller runs here.
    wait_for kubectl delete --raw /api/v1/namespaces/shop/configmaps
    expect 1 kubectl get --namespace=shop configmap report
}

@test "ConfigMaps have no subresources; that of a Deployment would pass the policy" {
    expect 0 kubectl get --raw /api/v1
    contains '"pods/status"'
    [[ $output != *'"configmaps/'* ]]
    kubectl create deployment web --image=web
    kubectl label deployment web holdfast.example/fenced=true
    sed 's|apiGroups: \[""\]|apiGroups: [apps]|; s|\[configmaps\]|[deployments, deployments/scale]|' \
        policy.yaml | kubectl apply -f -
    wait_for is_denied kubectl patch --dry-run=server deployment web \
        --patch='{"spec": {"replicas": 2}}'
    expect 0 kubectl scale deployment web --replicas=2
}
