/* SPDX-License-Identifier: Apache-2.0 */
/* Finds jobs by the names that people type. */
#ifndef LOCKCTL_READ_JOB_NAME_H
#define LOCKCTL_READ_JOB_NAME_H

#include "cmd/lockctl/read/history.h"

/* Returns the last segment of a key, apart from its slot and the hash of its
 * arguments. */
struct phrase job_name_of(const char *key);

/* Returns NAME for the operand "NAME on HOST", and any other operand as it is.
 */
struct phrase job_without_host(const char *operand);

/* Whether an operand is a name, and neither a key, a prefix nor a path. */
bool job_is_name(const char *operand);

/* Keeps the jobs with this name or, if there is none, those that run a program
 * of this name. */
void jobs_keep_named(struct history_jobs *jobs, const char *name);

/*
 * Like operand_keys, but a name means the one job that has it, and this host's
 * own rather than those of other hosts. If none has, the key is
 * local/default/NAME. The store must be closed. Errors: those of jobs_read;
 * USAGE, also if several jobs have the name.
 */
enum hf_err job_operand(struct lockctl *ctl, const char *operand,
                        char key[HF_KEY_SIZE], bool *is_exact_key,
                        struct hf_error *error);

/* Like job_operand, for a command that takes no prefix. */
enum hf_err job_operand_key(struct lockctl *ctl, const char *operand,
                            char key[HF_KEY_SIZE], struct hf_error *error);

/* Whether the open store knows a job below `prefix` that is not retired. After
 * an error the result is true. */
bool jobs_exist_below(struct lockctl *ctl, const char *prefix);

/* Returns advice for an operand that matches no job of the open store, with the
 * keys that are near it. */
struct phrase jobs_near(struct lockctl *ctl, const char *operand);

#endif
