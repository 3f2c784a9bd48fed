/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Derives the key of a run from its options and its class. lockctl uses the
 * same code to learn the key of a crontab line without running it.
 */
#ifndef LOCKRUN_OPTIONS_JOB_KEY_H
#define LOCKRUN_OPTIONS_JOB_KEY_H

#include "cmd/lockrun/options/options.h"

/* What the key may depend on, besides the options and this machine. */
struct job_context {
    uint32_t uid;
    const char *logname; /* or NULL */
    const char *folder;  /* the working directory, if job_key_needs_folder */
    const char
        *program; /* the absolute path of the command, if it has a slash */
};

/* Whether all hosts of an arbiter share the keys that this class derives. */
bool job_class_is_for_fleet(const struct hf_class *class);

/* Whether the key depends on the working directory. */
bool job_key_needs_folder(const struct lockrun_options *options);

/*
 * Gets the key: that of --key or --namespace; for another crontab line, one
 * that ends with its name; or else the expansion of the class's template with
 * the command line. Errors: USAGE, NOMEM, UNAVAILABLE.
 */
enum hf_err job_key(const struct lockrun_options *options,
                    const struct job_context *context,
                    const struct hf_class *class, char key[HF_KEY_SIZE],
                    struct hf_error *error);

/*
 * Returns the id of a line in the schedule file (client/job/cron.h). It depends
 * only on what the line says: on its name, or else on its key and the first
 * `word_count` words of its command. Pass SIZE_MAX for the whole command.
 * `folder` is the working directory.
 */
uint64_t job_line_id(const struct lockrun_options *options, const char *folder,
                     size_t word_count);

#endif
