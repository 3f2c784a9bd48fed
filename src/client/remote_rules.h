/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a user of this host remembers of classes with `quorum_loss: open`, for
 * the time when no arbiter answers; and the record of jobs that ran without a
 * lock. Only open classes are kept, so whatever goes wrong with these files
 * makes a class closed. `store_name` is the name of the transport.
 *
 * They are in HOLDFAST_RULES, or else in /var/lib/holdfast-rules for root and
 * /var/tmp/holdfast-rules-UID for others. The folder is used only if it belongs
 * to the user and nobody else can write to it.
 */
#ifndef HF_CLIENT_REMOTE_RULES_H
#define HF_CLIENT_REMOTE_RULES_H

#include <limits.h>

#include "api/request.h"
#include "base/sys.h"

void hf_rules_folder(char to[PATH_MAX]);
/* Errors: CONFIG, with the folder and the reason. */
enum hf_err hf_rules_remember(struct hf_sys *sys, const char *store_name,
                              const struct hf_class *rules,
                              struct hf_error *error);
void hf_rules_forget(struct hf_sys *sys, const char *store_name,
                     const char *class_name);
/* False: the class is closed or unknown; *rules is unchanged. */
bool hf_rules_recall(struct hf_sys *sys, const char *store_name,
                     const char *class_name, struct hf_class *rules);
/* Append a line of JSON to unlocked.log. Errors: as above. */
enum hf_err hf_rules_record(struct hf_sys *sys, const char *store_name,
                            const char *key, const char *reason,
                            struct hf_error *error);

#endif
