/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns the policy back into the files from which it can be applied. A new
 * server gets them, so that the policy can still be edited when the servers
 * with the original files are gone.
 */
#ifndef ARBITER_SETUP_POLICY_FILES_H
#define ARBITER_SETUP_POLICY_FILES_H

#include "arbiter/config/config.h"

/*
 * Read this server's copy of the policy. Append to `settings` its lines for
 * arbiter.yaml, and to `classes` an indented YAML mapping from the name of each
 * class to the text of its file. Unchanged built-in classes are left out.
 * Errors: CONFIG, DAMAGED, NOMEM.
 */
enum hf_err policy_files_print(const struct arbiter_options *options,
                               struct hf_buf *settings, struct hf_buf *classes,
                               struct hf_error *error);
/* The command "arbiter export": create `folder`, with those lines in
 * settings.yaml and the classes in classes.d. Further error: UNAVAILABLE. */
enum hf_err policy_files_export(const struct arbiter_options *options,
                                const char *folder, struct hf_error *error);

#endif
