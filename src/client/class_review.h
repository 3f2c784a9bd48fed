/* SPDX-License-Identifier: Apache-2.0 */
/*
 * For lockctl's class commands: the rules in a class file, whether the file
 * would be trusted, and what the class costs.
 */
#ifndef HF_CLIENT_CLASS_REVIEW_H
#define HF_CLIENT_CLASS_REVIEW_H

#include <stdbool.h>
#include <stddef.h>

#include "api/request.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/sys.h"

/* What a class costs on the embedded store. */
struct hf_class_cost {
    /* Commits of one job without renewals. If the key is free: its grant and
     * its release. If it must wait: its place in the queue and its release; it
     * is granted the key by the release of the previous holder. */
    unsigned int commits_per_job;
    unsigned int commits_per_wait;
    unsigned int commits_per_losing_try;
    /* Time between the renewals of a running job, with the default and with the
     * shortest TTL. Each renewal is a commit. */
    struct hf_span renewal_every;
    struct hf_span renewal_every_least;
    /* How long a dead holder keeps its key if the kernel cannot prove its
     * death: with the default and with the longest TTL. */
    struct hf_span dead_free;
    struct hf_span dead_free_most;
};

struct hf_class_review {
    struct hf_class class;
    bool is_built_in;
    struct hf_error distrust; /* code OK: the file would be trusted */
    struct hf_class_cost cost;
};

/* The compiled-in directory of class files. */
extern const char hf_class_folder[];

/*
 * Read the class `name` from `folder`, even if its file would not be trusted.
 * Errors: USAGE (bad name), CONFIG, NOMEM.
 */
enum hf_err hf_class_review_read(struct hf_sys *sys, const char *folder,
                                 const char *name,
                                 struct hf_class_review *review,
                                 struct hf_error *error);

struct hf_class_cost hf_class_cost_of(const struct hf_class *class);

/* Get name and meaning of the nth field of a class; false after the last. */
bool hf_class_review_field(size_t n, const char **name, const char **meaning);
/* Append the value of the nth field. Errors: those of the buffer. */
enum hf_err hf_class_review_value(const struct hf_class *class, size_t n,
                                  struct hf_buf *to);

#endif
