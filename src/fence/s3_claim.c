/* SPDX-License-Identifier: Apache-2.0 */
#include "fence/s3_claim.h"

#include <stdio.h>
#include <string.h>

#include "fence/s3_put.h"

/* False: the name of the claim object would be too long. */
static bool name_claim_object(const struct hf_s3_name *name,
                              struct hf_s3_name *claim_name)
{
    const char *slash = strrchr(name->key, '/');
    const char *base = slash ? slash + 1 : name->key;

    *claim_name = *name;
    return snprintf(claim_name->key, sizeof(claim_name->key), "%.*s.%s.fence",
                    (int)(base - name->key), name->key, base) <= HF_S3_KEY_MAX;
}

static void name_version(const struct hf_s3_object *object,
                         char version[HF_S3_VERSION_SIZE])
{
    if (object->exists)
        snprintf(version, HF_S3_VERSION_SIZE, "%s:%s", object->put,
                 object->etag);
    else
        snprintf(version, HF_S3_VERSION_SIZE, "absent");
}

/* Has nobody but this holder changed the object since it was claimed? */
static bool is_as_claimed(const struct hf_s3_object *object,
                          const struct hf_s3_object *claimed)
{
    char version[HF_S3_VERSION_SIZE];

    name_version(object, version);
    return object->mark.token == claimed->mark.token ||
           strcmp(version, claimed->read) == 0;
}

/* What a holder presents to the claim object. */
static struct hf_fence_claim
for_claim_object(const struct hf_fence_claim *claim,
                 const struct hf_s3_object *object)
{
    struct hf_fence_claim presented = *claim;

    /* The object's own mark decides the key: --rekey changes only that. */
    presented.rekey = claim->rekey || object->is_marked;
    presented.strict = false;
    return presented;
}

static enum hf_err judge(const struct hf_s3_name *name,
                         const struct hf_s3_object *object,
                         const struct hf_s3_object *claimed,
                         const struct hf_fence_claim *claim,
                         struct hf_error *error)
{
    const struct hf_fence_claim presented = for_claim_object(claim, object);
    char what[HF_S3_BUCKET_MAX + HF_S3_KEY_MAX + 16];
    enum hf_err failed;

    snprintf(what, sizeof(what), "s3://%s/%s", name->bucket, name->key);
    failed = hf_fence_check(&claimed->mark, &presented, what, error);
    if (failed || claim->token != claimed->mark.token ||
        is_as_claimed(object, claimed))
        return failed;
    return hf_error_set(error, HF_ERR_REJECTED,
                        "%.300s was changed after this job had read it, by a "
                        "late write of an older holder or without the fence; "
                        "nothing was changed: run the job again",
                        what);
}

enum hf_err hf_s3_claim_check(struct hf_s3 *s3, const struct hf_s3_name *name,
                              const struct hf_s3_object *object,
                              const struct hf_fence_claim *claim,
                              struct hf_error *error)
{
    struct hf_s3_name claim_name;
    struct hf_s3_object claimed;
    enum hf_err failed;

    if (!name_claim_object(name, &claim_name))
        return HF_ERR_OK;
    failed = hf_s3_look(s3, &claim_name, &claimed, error);
    /* A writer may have rights to the object alone. Then it cannot have made a
     * claim, and a holder that has made one notices this write. */
    if (failed == HF_ERR_DENIED)
        return HF_ERR_OK;
    return failed ? failed : judge(name, object, &claimed, claim, error);
}

/* REPEATED: this grant has claimed the object before. */
static enum hf_err put_claim_object(struct hf_s3 *s3,
                                    const struct hf_s3_name *claim_name,
                                    const struct hf_s3_object *object,
                                    const struct hf_fence_claim *claim,
                                    struct hf_error *error)
{
    struct hf_fence_claim presented = for_claim_object(claim, object);
    struct hf_s3_headers headers = {.count = 0};
    char version[HF_S3_VERSION_SIZE];
    struct hf_s3_put_result result;
    struct hf_s3_put put = {
        .name = claim_name, .claim = &presented, .headers = &headers};
    enum hf_err failed;

    /* The job may still use what it read first, so that version must stay. */
    presented.strict = true;
    name_version(object, version);
    failed = hf_s3_headers_add(&headers, HF_S3_META_READ, version, error);
    if (!failed)
        failed = hf_s3_put_guard(s3, &put, &result, error);
    hf_s3_headers_clear(&headers);
    return failed;
}

enum hf_err hf_s3_claim(struct hf_s3 *s3, const struct hf_s3_name *name,
                        const struct hf_s3_object *object,
                        const struct hf_fence_claim *claim,
                        struct hf_error *error)
{
    struct hf_s3_name claim_name;
    enum hf_err failed;

    if (!name_claim_object(name, &claim_name))
        return hf_error_set(error, HF_ERR_USAGE,
                            "s3://%s/%.200s: the name is too long to add a "
                            "claim object next to it",
                            name->bucket, name->key);
    failed = put_claim_object(s3, &claim_name, object, claim, error);
    if (failed == HF_ERR_REPEATED)
        return hf_s3_claim_check(s3, name, object, claim, error);
    if (failed == HF_ERR_DENIED)
        hf_error_wrap(error, "a reader with a token writes a claim object "
                             "(unset LOCK_TOKEN to read only)");
    /* A job may take REJECTED for an object that does not exist, and go on. */
    if (failed == HF_ERR_REJECTED) {
        failed = HF_ERR_UNAVAILABLE;
        if (error)
            error->code = failed;
    }
    return failed;
}
