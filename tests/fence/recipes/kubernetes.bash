# SPDX-License-Identifier: Apache-2.0
# Implements the functions of ../recipe.bash for the recipe "A Kubernetes object".

recipe_start() {
    local etcd kubernetes
    etcd=$("$HF_SRC/tests/peers/etcd/build" --where 3.6) &&
        kubernetes=$("$HF_SRC/tests/peers/kubernetes/build" --where) ||
        skip 'no kube-apiserver or no etcd installed: run ./dev deps --peers'
    PATH=$etcd:$kubernetes:$PATH
    apiserver_start
    snippet kubernetes-policy >policy.yaml
    snippet kubernetes-function >function.sh
    snippet kubernetes-claim >claim.sh
    snippet kubernetes-write >write.sh
    kubectl apply -f policy.yaml
    kubectl create configmap report
    holder 1 a recipe_claim
    wait_for is_denied kubectl delete --dry-run=server configmap report
}

# The admission policy does not let anybody remove the mark of an object that has the label
# "fenced". So first remove that label, in a write that carries the highest possible token
# and so is accepted. Without the label, the mark can be removed.
recipe_reset() {
    local session
    session=$(kubectl get configmap report \
        --output='jsonpath={.metadata.annotations.holdfast\.example/mark}' | cut -d/ -f2)
    remove_label 9223372036854775807 "$session" >/dev/null &&
        kubectl replace -f - >/dev/null <<<'{"apiVersion": "v1", "kind": "ConfigMap",
            "metadata": {"name": "report"}, "data": {"value": "0"}}'
}
recipe_claim() { refused_if 'denied request: (no token|stale|token of)' printed_claim; }
recipe_write() { value=$1 refused_if 'denied request: (no token|stale|token of)' printed_write; }
recipe_read() { kubectl get configmap report --output='jsonpath={.data.value}{"\n"}'; }

printed_claim() { . ./function.sh && . ./claim.sh && printf '%s\n' "$value"; }
printed_write() { . ./function.sh && . ./write.sh; }

# remove_label TOKEN SESSION: take the ConfigMap out of the fence, as that holder.
remove_label() {
    kubectl patch configmap report --type=merge --patch='{"metadata": {
        "labels": {"holdfast.example/fenced": null},
        "annotations": {"holdfast.example/mark": "'"$1/$2/$SRANDOM"'"}}}'
}

is_denied() { [[ $("$@" 2>&1) == *'denied request'* ]]; }

# Starts etcd and an API server without nodes or controllers, and sets KUBECONFIG.
apiserver_start() {
    local etcd_url=http://127.0.0.1:$(free_port) port=$(free_port) token=$SRANDOM$SRANDOM
    export KUBECONFIG=$T/kubeconfig KUBECACHEDIR=$T/cache no_proxy='*' NO_PROXY='*'
    openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=kubernetes \
        -addext subjectAltName=IP:127.0.0.1 -keyout server.key -out server.pem 2>/dev/null
    echo "$token,admin,admin,system:masters" >tokens.csv
    start_server etcd --data-dir="$T/etcd" --unsafe-no-fsync \
        --{listen,advertise}-client-urls="$etcd_url" \
        --listen-peer-urls="http://127.0.0.1:$(free_port)"
    # The advertised address is from the range for documentation; nothing connects to it.
    start_server kube-apiserver --etcd-servers="$etcd_url" \
        --bind-address=127.0.0.1 --secure-port="$port" --advertise-address=192.0.2.1 \
        --tls-cert-file=server.pem --tls-private-key-file=server.key \
        --token-auth-file=tokens.csv --authorization-mode=RBAC \
        --service-account-issuer="https://127.0.0.1:$port" \
        --service-account-key-file=server.pem --service-account-signing-key-file=server.key \
        --service-cluster-ip-range=10.0.0.0/24
    kubectl config set-cluster test --server="https://127.0.0.1:$port" \
        --certificate-authority="$T/server.pem"
    kubectl config set-credentials admin --token="$token"
    kubectl config set-context test --cluster=test --user=admin
    kubectl config use-context test
    # On a busy machine the server needs longer than wait_for allows.
    timeout 180 sh -c 'until kubectl get --raw /readyz && kubectl get namespace default; do
        sleep 0.5; done' &>/dev/null || {
        tail -n 20 "$T/server.log"
        return 1
    }
}
