/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the local copy of the policy; see state_file.h. */
#include "arbiter/policy/state_file.h"

#include <errno.h>
#include <string.h>

/* Complete a write of the state file, if one has been started. If `blocks` is
 * set, wait for the write to end. Returns false if the write is still
 * running. */
static bool finish_save(struct policy *policy, bool blocks)
{
    int errnum;

    if (!policy->is_saving)
        return true;
    errnum = policy->file->ops->finish_write(policy->file, blocks);
    if (errnum == EINPROGRESS)
        return false;
    policy->is_saving = false;
    if (errnum)
        context_log(policy->context, ARBITER_WARNING,
                    "cannot write %s: %s; a restore of the store may bring "
                    "back an older policy",
                    policy->file->path, strerror(errnum));
    return true;
}

void state_file_save_rules(struct policy *policy, bool blocks)
{
    struct policy_document copy = policy->current;
    struct hf_buf text = HF_BUF_INIT(HF_FIELD_BYTES_MAX);

    if (!finish_save(policy, blocks) || !policy->is_unsaved)
        return;
    policy->is_unsaved = false;
    if (!policy->file)
        return;
    copy.ttl_max_ms = policy->ttl_max_ms;
    copy.has_stale_files = policy->has_stale_files;
    (void)hf_field_encode(policy_document_fields, &copy, &text);
    policy->file->ops->start_write(policy->file, &text);
    policy->is_saving = true;
    hf_buf_clear(&text);
    if (blocks)
        (void)finish_save(policy, true);
}

void state_file_save(struct policy *policy, bool blocks)
{
    revocations_save(policy->revocations, policy->revocations_file, blocks);
    if (policy->is_unsaved || policy->is_saving)
        state_file_save_rules(policy, blocks);
}

static enum hf_err load_state_file(struct policy *policy,
                                   struct hf_durable_file *former,
                                   struct hf_error *error)
{
    struct hf_durable_file *file = policy->file;
    struct hf_buf text = HF_BUF_INIT(HF_FIELD_BYTES_MAX);
    int errnum = file ? file->ops->read(file, &text) : ENOENT;
    enum hf_err err = HF_ERR_OK;

    /* An arbiter that has moved from its own database to etcd still has the
     * same CA, so it must also keep the revocations from its old state file. */
    if (errnum == ENOENT && former) {
        file = former;
        errnum = file->ops->read(file, &text);
    }
    if (errnum && errnum != ENOENT && errnum != ENOTDIR)
        err = hf_error_set_errno(error, HF_ERR_CONFIG, errnum, "cannot read %s",
                                 file->path);
    else if (!errnum && policy_document_decode(&text, &policy->current, error))
        err = hf_error_wrap(error,
                            "%s is damaged or too new; you can remove it if "
                            "the store has lost no data",
                            file->path);
    if (file == former) {
        /* The old file is from the time when the arbiter used its own database.
         * Its rules were never applied to etcd, so only its revocations
         * count. */
        policy->current.version = 0;
        policy->current.at_ms = 0;
    }
    hf_buf_clear(&text);
    return err;
}

enum hf_err state_file_load(struct policy *policy,
                            const struct policy_files *files,
                            struct hf_error *error)
{
    struct policy_document *current = &policy->current;

    if (load_state_file(policy, files->former, error) ||
        revocations_load(policy->revocations, files->revocations, error) ||
        (!current->version &&
         revocations_load(policy->revocations, files->former_revocations,
                          error)))
        return error->code;
    return HF_ERR_OK;
}
