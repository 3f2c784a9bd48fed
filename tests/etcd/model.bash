# SPDX-License-Identifier: Apache-2.0
# A helper that compares the simulator's model of etcd with the etcd that etcd_find has
# chosen. HF_MODEL_SEED and HF_MODEL_REQUESTS select other or more requests.
model_agrees() {
    etcd_cluster model 1 --unsafe-no-fsync
    "$HF_BUILD/tests/etcd/model/compare" "$etcd_urls" "${HF_MODEL_SEED:-1}" \
        "${HF_MODEL_REQUESTS:-10000}"
}
