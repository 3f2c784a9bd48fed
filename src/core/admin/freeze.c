/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The list of freezes, and the checks of a key against it; see
 * core/admin/freeze.h.
 *
 * An operator sets a freeze to stop new grants of the keys below a prefix until
 * a given time.
 */
#include <stdlib.h>
#include <string.h>

#include "base/field.h"
#include "base/utc.h"
#include "core/access/access.h"
#include "core/admin/freeze.h"
#include "core/op.h"

static const struct hf_field freeze_fields[] = {
    HF_FIELD(struct hf_freeze, prefix, TEXT, ALWAYS),
    HF_FIELD(struct hf_freeze, by, TEXT, ALWAYS),
    HF_FIELD(struct hf_freeze, why, TEXT, ALWAYS),
    HF_FIELD(struct hf_freeze, since_wall_ms, I64, ALWAYS),
    HF_FIELD(struct hf_freeze, until_wall_ms, I64, ALWAYS),
    HF_FIELD(struct hf_freeze, delays, BOOL, OPTIONAL),
    HF_FIELD_END,
};

static const struct hf_field record_fields[] = {
    HF_FIELD(struct hf_freezes, version, U32, ALWAYS),
    HF_FIELD_LIST_AS("freezes", struct hf_freezes, list, count, ALWAYS,
                     freeze_fields),
    HF_FIELD_END,
};

/*
 * Replace an unreadable list with one freeze of all keys. The list is read
 * together with the epoch record, which renewals and releases need. Reporting
 * an error would fail that whole read, and so would stop renewals and releases
 * too.
 */
static enum hf_err freeze_all(struct hf_freezes *freezes)
{
    free(freezes->list);
    freezes->list = malloc(sizeof(*freezes->list));
    if (!freezes->list)
        return HF_ERR_NOMEM;
    freezes->count = 1;
    *freezes->list = (struct hf_freeze){
        .by = "Holdfast",
        .why = "the list of freezes cannot be read; upgrade, or discard it "
               "with lockctl thaw --all-keys --force",
        .until_wall_ms = INT64_MAX / 1000000,
    };
    return HF_ERR_OK;
}

enum hf_err hf_freezes_decode(const struct hf_record *found,
                              struct hf_freezes *freezes,
                              struct hf_error *error)
{
    struct hf_freezes read = {.version = HF_RECORD_VERSION};
    enum hf_err err = HF_ERR_OK;

    if (found)
        err = hf_field_decode(record_fields, found->value.data,
                              found->value.size, &read, error);
    if (err != HF_ERR_NOMEM && (err || read.version != HF_RECORD_VERSION))
        err = freeze_all(&read);
    if (err)
        return hf_error_set(error, err, "out of memory for the freezes");
    read.version = HF_RECORD_VERSION;
    free(freezes->list);
    *freezes = read;
    return HF_ERR_OK;
}

enum hf_err hf_freezes_decode_past(const struct hf_record *found,
                                   struct hf_freezes *past,
                                   struct hf_error *error)
{
    enum hf_err err = HF_ERR_OK;

    free(past->list);
    *past = (struct hf_freezes){.list = NULL};
    if (found)
        err = hf_field_decode(record_fields, found->value.data,
                              found->value.size, past, NULL);
    past->version = HF_RECORD_VERSION;
    return err == HF_ERR_NOMEM
               ? hf_error_set(error, err, "out of memory for the freezes")
               : HF_ERR_OK;
}

static bool covers(const struct hf_freeze *freeze, const char *key,
                   struct hf_freeze_span span)
{
    return freeze->since_wall_ms <= span.to_ms &&
           freeze->until_wall_ms > span.from_ms &&
           hf_key_is_below(key, freeze->prefix);
}

const struct hf_freeze *hf_freezes_last(const struct hf_freezes *freezes,
                                        const char *key,
                                        struct hf_freeze_span span)
{
    const struct hf_freeze *last = NULL;

    for (size_t i = 0; i < freezes->count; i++) {
        if (covers(&freezes->list[i], key, span)) {
            last = &freezes->list[i];
            span.from_ms = last->until_wall_ms;
        }
    }
    return last;
}

bool hf_freezes_skip(const struct hf_freezes *freezes, const char *key,
                     struct hf_freeze_span span)
{
    for (size_t i = 0; i < freezes->count; i++) {
        if (!freezes->list[i].delays && covers(&freezes->list[i], key, span))
            return true;
    }
    return false;
}

enum hf_err hf_freezes_encode(const struct hf_freezes *freezes,
                              struct hf_value *to)
{
    return hf_value_encode(record_fields, freezes, HF_STORE_VALUE_BYTES_MAX,
                           to);
}

static bool outranks(const struct hf_freeze *a, const struct hf_freeze *b)
{
    if (!b)
        return true;
    return a->delays != b->delays ? b->delays
                                  : a->until_wall_ms > b->until_wall_ms;
}

const struct hf_freeze *hf_freeze_find(const struct hf_core *core,
                                       const char *key)
{
    const struct hf_freezes *freezes = &core->seal.freezes;
    const struct hf_freeze *found = NULL;
    /* The clock that has dated its beginning may be ahead of ours. */
    const struct hf_freeze_span from_now = {core->wall.ns / 1000000, INT64_MAX};

    /* Notifications go on while everything is frozen. */
    if (strcmp(key, HF_NOTIFY_KEY) == 0)
        return NULL;
    for (size_t i = 0; i < freezes->count; i++) {
        if (covers(&freezes->list[i], key, from_now) &&
            outranks(&freezes->list[i], found))
            found = &freezes->list[i];
    }
    return found;
}

bool hf_is_frozen(const struct hf_op *op)
{
    return hf_freeze_find(op->core, op->paths.hold +
                                        strlen(HF_PATH_ROOT "hold/")) != NULL;
}

enum hf_err hf_freeze_check(const struct hf_op *op, struct hf_error *error)
{
    const struct hf_freeze *freeze = hf_freeze_find(op->core, op->request->key);

    if (!freeze)
        return HF_ERR_OK;
    op->request->may_pass = freeze->delays;
    return hf_error_set(
        error, HF_ERR_FROZEN,
        "%.200s is frozen until %s by %s: %s; see lockctl ls --frozen",
        op->request->key, hf_utc_print_ms(freeze->until_wall_ms, 0).text,
        hf_freeze_author(freeze), freeze->why);
}

void hf_freeze_stay_closed(struct hf_op *op)
{
    struct hf_request *request = op->request;
    const struct hf_class *class;

    if (request->error.code != HF_ERR_UNAVAILABLE || !request->key[0] ||
        (op->kind != &hf_op_acquire && op->kind != &hf_op_session_open))
        return;
    class = hf_access_find_class(op->core, request->class_name);
    if (class && class->fails_open && hf_access_shows(op, request->key) &&
        hf_freeze_check(op, &request->error))
        request->unsettled = op->kind == &hf_op_acquire;
}
