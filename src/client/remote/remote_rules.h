/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A local cache of the rules of "open" classes, those with `quorum_loss: open`.
 * lockrun needs it to know that a job may run without a lock when no arbiter
 * answers. This module also logs the jobs that ran without a lock. If the cache
 * file of a class is missing or damaged, the class counts as not open, so its
 * jobs do not run without a lock. In all functions, `store_name` is the name of
 * the transport.
 *
 * Each user has a separate folder: HOLDFAST_RULES if that is set, or else
 * /var/lib/holdfast-rules for root and /var/tmp/holdfast-rules-UID for other
 * users. The folder is used only if it belongs to the user and no other user
 * can write to it.
 */
#ifndef HF_CLIENT_REMOTE_RULES_H
#define HF_CLIENT_REMOTE_RULES_H

#include <limits.h>

#include "api/request.h"
#include "base/sys.h"

/* Write the path of this user's folder to `to`. */
void hf_rules_folder(char to[PATH_MAX]);
/* Open the user's folder and check that it is private. Returns a descriptor, or
 * -errno. */
int hf_rules_open_folder(struct hf_sys *sys, bool creates);
/* Save the rules of an open class. Error: CONFIG, whose message gives the
 * folder and the reason. */
enum hf_err hf_rules_remember(struct hf_sys *sys, const char *store_name,
                              const struct hf_class *rules,
                              struct hf_error *error);
/* Remove a class from the cache. Errors are ignored. */
void hf_rules_forget(struct hf_sys *sys, const char *store_name,
                     const char *class_name);
/* Read the cached rules of a class. Returns false, and leaves *rules unchanged,
 * if the class is not cached or is not open. */
bool hf_rules_recall(struct hf_sys *sys, const char *store_name,
                     const char *class_name, struct hf_class *rules);
/* Log that a job ran without a lock, by appending a line of JSON to
 * unlocked.log in the folder. The error is that of hf_rules_remember. */
enum hf_err hf_rules_record(struct hf_sys *sys, const char *store_name,
                            const char *key, const char *reason,
                            struct hf_error *error);

#endif
