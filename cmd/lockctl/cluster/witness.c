/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and reserves epochs at the witnesses of a cluster; see witness.h.
 */
#include "cmd/lockctl/cluster/witness.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lockctl/cluster/backup_setting.h"
#include "cmd/lockctl/cluster/blob.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"

/* How many epochs a witness may be ahead. That leaves room for a generous
 * --above since the last snapshot. */
enum { LEAD_MAX = 2000 };

struct reservation {
    uint32_t epoch;
    char by[HF_HOST_SIZE];
};

static const struct hf_field fields[] = {
    HF_FIELD(struct reservation, epoch, U32, ALWAYS),
    HF_FIELD(struct reservation, by, TEXT, OPTIONAL), HF_FIELD_IGNORE_OTHERS};

static void name_file(const char *cluster, uint32_t number,
                      char to[BLOB_NAME_SIZE])
{
    snprintf(to, BLOB_NAME_SIZE, "%s/epochs/%" PRIu32, cluster, number);
}

/*
 * Finds and reads the witness's file with the highest number, without listing
 * its files: doubles the file number until a file is absent, and then bisects.
 */
static void read_witness(struct witness *witness, const char *cluster)
{
    uint32_t absent = 0;

    while (absent != witness->files + 1) {
        uint32_t number =
            absent ? (witness->files + absent) / 2 : 2 * witness->files + 1;
        char name[BLOB_NAME_SIZE];
        struct reservation reservation;
        enum hf_err err;

        name_file(cluster, number, name);
        err = blob_read(witness->url, name, fields, &reservation,
                        &witness->error);
        if (err == HF_ERR_NOT_HELD) {
            absent = number;
            continue;
        }
        if (!err && (reservation.epoch <= witness->epoch ||
                     reservation.epoch > HF_EPOCH_MAX))
            err = hf_error_set(&witness->error, HF_ERR_DAMAGED,
                               "%s/%s has an impossible epoch", witness->url,
                               name);
        if (err)
            return;
        witness->files = number;
        witness->epoch = reservation.epoch;
    }
    witness->error.code = HF_ERR_OK;
}

static void warn_if_failed(const struct witness *witness)
{
    if (witness->error.code)
        lockctl_note("a witness has failed: %s", witness->error.text);
}

void witnesses_read(struct witnesses *witnesses,
                    const struct cluster_config *config, bool takes_minority)
{
    memset(witnesses, 0, sizeof(*witnesses));
    witnesses->cluster = config->name;
    witnesses->count = config->witness_count;
    witnesses->takes_minority = takes_minority;
    for (size_t i = 0; i < witnesses->count; i++) {
        struct witness *witness = &witnesses->all[i];

        witness->url = config->witnesses[i];
        read_witness(witness, config->name);
        warn_if_failed(witness);
        if (witnesses->highest < witness->epoch)
            witnesses->highest = witness->epoch;
    }
}

enum hf_err witnesses_read_config(struct cluster_config *config,
                                  const char *cluster, struct hf_error *error)
{
    enum hf_err err;

    if (!cluster_config_file_exists())
        return HF_ERR_OK;
    err = cluster_config_read(config, cluster, error);
    if (!err)
        backup_setting_add_witness(config);
    if (err != HF_ERR_USAGE)
        return err;
    lockctl_note("%s, so only the arbiters remember its epochs", error->text);
    return HF_ERR_OK;
}

enum hf_err witnesses_check(const struct witnesses *witnesses,
                            struct hf_error *error)
{
    const char *empty = NULL;
    size_t good = 0;

    for (size_t i = 0; i < witnesses->count; i++) {
        const struct witness *witness = &witnesses->all[i];

        if (witness->error.code)
            continue;
        if (witnesses->must_remember && !witness->epoch)
            empty = witness->url;
        else
            good++;
    }
    if (!witnesses->count || witnesses->takes_minority ||
        2 * good > witnesses->count)
        return HF_ERR_OK;
    if (empty)
        lockctl_note("the witness %s remembers nothing; is it the right place, "
                     "and mounted?",
                     empty);
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "%zu of %zu witnesses work, so an epoch could repeat. "
                        "Until more than half do, a restore or an advance "
                        "needs --unwitnessed",
                        good, witnesses->count);
}

enum hf_err witnesses_check_lead(const struct witnesses *witnesses,
                                 uint32_t known, struct hf_error *error)
{
    for (size_t i = 0; i < witnesses->count; i++) {
        const struct witness *witness = &witnesses->all[i];
        char name[BLOB_NAME_SIZE];

        if (witness->epoch <= known + LEAD_MAX)
            continue;
        name_file(witnesses->cluster, witness->files, name);
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "%s/%s has epoch %" PRIu32 ", far above the cluster's. "
            "If that epoch was used, add --above=%" PRIu32 ". "
            "Otherwise remove the file, and find out who wrote it",
            witness->url, name, witness->epoch, witness->epoch);
    }
    return HF_ERR_OK;
}

enum hf_err witnesses_record(struct witnesses *witnesses, uint32_t epoch,
                             struct hf_error *error)
{
    struct reservation reservation = {.epoch = epoch};

    epoch_describe_operator(reservation.by);
    for (size_t i = 0; i < witnesses->count; i++) {
        struct witness *witness = &witnesses->all[i];
        char name[BLOB_NAME_SIZE];
        enum hf_err err;

        if (witness->error.code || witness->epoch >= epoch)
            continue;
        name_file(witnesses->cluster, witness->files + 1, name);
        err = blob_write(witness->url, name, fields, &reservation,
                         HF_BLOB_CREATE, &witness->error);
        if (err == HF_ERR_BUSY)
            return hf_error_set(error, HF_ERR_NOT_HELD,
                                "somebody else has just reserved an epoch at "
                                "%s: check the cluster and run this again",
                                witness->url);
        warn_if_failed(witness);
        if (!err) {
            witness->files++;
            witness->epoch = epoch;
        }
    }
    return witnesses_check(witnesses, error);
}

enum hf_err witnesses_reserve(struct witnesses *witnesses, uint32_t epoch,
                              struct hf_error *error)
{
    hf_assert(epoch > witnesses->highest);
    if (epoch > HF_EPOCH_MAX)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the cluster has used up its epochs");
    if (witnesses_check(witnesses, error))
        return error->code;
    return witnesses_record(witnesses, epoch, error);
}

void witnesses_text(const struct witnesses *witnesses, struct hf_buf *to)
{
    for (size_t i = 0; i < witnesses->count; i++) {
        const struct witness *witness = &witnesses->all[i];

        (void)hf_buf_printf(to, "witness   %s: ", witness->url);
        if (witness->error.code)
            (void)hf_buf_add_str(to, "has failed\n");
        else if (witness->epoch)
            (void)hf_buf_printf(to, "epoch %" PRIu32 "\n", witness->epoch);
        else
            (void)hf_buf_add_str(to, "remembers nothing\n");
    }
}

void witnesses_json(const struct witnesses *witnesses, struct hf_json *json)
{
    if (!witnesses->count)
        return;
    hf_json_array(json, "witnesses");
    for (size_t i = 0; i < witnesses->count; i++) {
        const struct witness *witness = &witnesses->all[i];

        hf_json_object(json, NULL);
        hf_json_text(json, "place", witness->url);
        if (witness->error.code)
            hf_json_text(json, "error", witness->error.text);
        else
            hf_json_u64(json, "epoch", witness->epoch);
        hf_json_object_end(json);
    }
    hf_json_array_end(json);
}

void epoch_describe_operator(char to[HF_HOST_SIZE])
{
    char host[HF_HOST_SIZE] = "";
    struct phrase user = user_print(geteuid(), "");

    if (gethostname(host, sizeof(host)))
        host[0] = '\0';
    host[sizeof(host) - 1] = '\0';
    snprintf(to, HF_HOST_SIZE, "%.20s on %.40s", user.text, host);
}
