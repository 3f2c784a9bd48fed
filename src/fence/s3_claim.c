/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes and checks the claim object of an S3 object; see s3_claim.h.
 *
 * A lock holder *claims* an object before reading it, so that older holders can
 * no longer overwrite it. The claim is a second, small object, the *claim
 * object*, which records the holder's token and the version that was read. The
 * *mark* of either object is the token, session id and lock key in its
 * metadata.
 */
#include "fence/s3_claim.h"

#include <stdio.h>
#include <string.h>

#include "fence/s3_put.h"

/* Build the name FOLDER/.NAME.fence. Returns false if it is too long. */
static bool name_claim_object(const struct hf_s3_name *name,
                              struct hf_s3_name *claim_name)
{
    const char *slash = strrchr(name->key, '/');
    const char *base = slash ? slash + 1 : name->key;

    *claim_name = *name;
    return snprintf(claim_name->key, sizeof(claim_name->key), "%.*s.%s.fence",
                    (int)(base - name->key), name->key, base) <= HF_S3_KEY_MAX;
}

static void format_version(const struct hf_s3_object *object,
                           char version[HF_S3_VERSION_SIZE])
{
    if (object->exists)
        snprintf(version, HF_S3_VERSION_SIZE, "%s:%s", object->put,
                 object->etag);
    else
        snprintf(version, HF_S3_VERSION_SIZE, "absent");
}

/*
 * Return whether the object is still the version that the claiming holder read,
 * or a version that the same holder has written since. `claimed` is the claim
 * object.
 */
static bool is_unchanged_since_claim(const struct hf_s3_object *object,
                                     const struct hf_s3_object *claimed)
{
    char version[HF_S3_VERSION_SIZE];

    format_version(object, version);
    return object->mark.token == claimed->mark.token ||
           strcmp(version, claimed->read) == 0;
}

/* Return a copy of the holder, with the flags `rekey` and `strict` adjusted for
 * comparing its token with that of the claim object. */
static struct hf_fence_holder
for_claim_object(const struct hf_fence_holder *holder,
                 const struct hf_s3_object *object)
{
    struct hf_fence_holder presented = *holder;

    /*
     * If the data object has a mark, do not compare the holder's lock key with
     * the key in the claim object; setting `rekey` turns that comparison off.
     * The claim object's key may be outdated, because `put --rekey` changes the
     * key only in the data object.
     */
    presented.rekey = holder->rekey || object->is_marked;
    presented.strict = false;
    return presented;
}

static enum hf_err check_against_claim(const struct hf_s3_name *name,
                                       const struct hf_s3_object *object,
                                       const struct hf_s3_object *claimed,
                                       const struct hf_fence_holder *holder,
                                       struct hf_error *error)
{
    const struct hf_fence_holder presented = for_claim_object(holder, object);
    char what[HF_S3_BUCKET_MAX + HF_S3_KEY_MAX + 16];
    enum hf_err err;

    snprintf(what, sizeof(what), "s3://%s/%s", name->bucket, name->key);
    err = hf_fence_check(&claimed->mark, &presented, what, error);
    if (err || holder->token != claimed->mark.token ||
        is_unchanged_since_claim(object, claimed))
        return err;
    return hf_error_set(error, HF_ERR_REJECTED,
                        "%.300s was changed after this job had read it, by a "
                        "late write of an older holder or without the fence; "
                        "nothing was changed: run the job again",
                        what);
}

enum hf_err hf_s3_claim_check(struct hf_s3 *s3, const struct hf_s3_name *name,
                              const struct hf_s3_object *object,
                              const struct hf_fence_holder *holder,
                              struct hf_error *error)
{
    struct hf_s3_name claim_name;
    struct hf_s3_object claimed;
    enum hf_err err;

    if (!name_claim_object(name, &claim_name))
        return HF_ERR_OK;
    err = hf_s3_read_mark(s3, &claim_name, &claimed, error);
    /*
     * If this writer may access the object but not its claim object, skip the
     * check. No update is lost by that. Without access, this writer cannot have
     * made a claim. If another holder has made one, that holder's next get or
     * put finds that the object has changed, and fails.
     */
    if (err == HF_ERR_DENIED)
        return HF_ERR_OK;
    return err ? err
               : check_against_claim(name, object, &claimed, holder, error);
}

/*
 * Write the claim object. Returns REPEATED if it already has this token and
 * session id.
 */
static enum hf_err put_claim_object(struct hf_s3 *s3,
                                    const struct hf_s3_name *claim_name,
                                    const struct hf_s3_object *object,
                                    const struct hf_fence_holder *holder,
                                    struct hf_error *error)
{
    struct hf_fence_holder presented = for_claim_object(holder, object);
    struct hf_s3_headers headers = {.count = 0};
    char version[HF_S3_VERSION_SIZE];
    struct hf_s3_put_result result;
    struct hf_s3_put put = {
        .name = claim_name, .holder = &presented, .headers = &headers};
    enum hf_err err;

    /*
     * Use strict mode, which refuses an equal token, so that a holder cannot
     * claim twice. A second claim would overwrite the record of which version
     * the holder has read, although the job may still be using the data from
     * its first read.
     */
    presented.strict = true;
    format_version(object, version);
    err = hf_s3_headers_add(&headers, HF_S3_META_READ, version, error);
    if (!err)
        err = hf_s3_put_guard(s3, &put, &result, error);
    hf_s3_headers_clear(&headers);
    return err;
}

enum hf_err hf_s3_claim(struct hf_s3 *s3, const struct hf_s3_name *name,
                        const struct hf_s3_object *object,
                        const struct hf_fence_holder *holder,
                        struct hf_error *error)
{
    struct hf_s3_name claim_name;
    enum hf_err err;

    if (!name_claim_object(name, &claim_name))
        return hf_error_set(error, HF_ERR_USAGE,
                            "s3://%s/%.200s: the name is too long to add a "
                            "claim object next to it",
                            name->bucket, name->key);
    err = put_claim_object(s3, &claim_name, object, holder, error);
    if (err == HF_ERR_REPEATED)
        return hf_s3_claim_check(s3, name, object, holder, error);
    if (err == HF_ERR_DENIED)
        hf_error_wrap(error, "a reader with a token writes a claim object "
                             "(unset LOCK_TOKEN to read only)");
    /*
     * Report a failed claim as UNAVAILABLE, not as REJECTED. A reader would
     * take REJECTED to mean that the object does not exist, and its job might
     * carry on.
     */
    if (err == HF_ERR_REJECTED) {
        err = HF_ERR_UNAVAILABLE;
        if (error)
            error->code = err;
    }
    return err;
}
