/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads a strict subset of YAML into a small tree. Every node has its line and
 * column, so that error messages can say where the problem is.
 *
 * Not supported, on purpose: anchors, aliases, tags, merge keys, directives,
 * duplicate and compound keys, several documents, and control characters or
 * marks of writing direction, which could hide content from a reviewer. Size,
 * depth and number of nodes are limited. Scalars stay text; the caller
 * interprets them. Only programs that read configuration files link this
 * module, because it needs libyaml.
 */
#ifndef HF_BASE_YAML_H
#define HF_BASE_YAML_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

enum {
    HF_YAML_BYTES_MAX = 65536, /* ample: a class file of 200 lines has 8 KB */
    HF_YAML_DEPTH_MAX = 16,
    HF_YAML_NODES_MAX = 4096
};

enum hf_yaml_kind { HF_YAML_SCALAR, HF_YAML_MAP, HF_YAML_LIST };

/* Lines and columns start at 1; columns count characters. */
struct hf_yaml_mark {
    unsigned int line;
    unsigned int column;
};

struct hf_yaml_node {
    enum hf_yaml_kind kind;
    struct hf_yaml_mark mark;
    /* SCALAR: the text without quotes and escapes, and without any NUL; "" if
     * the value is missing. */
    const char *text;
    size_t size;
    /* For a member of a MAP: its key. */
    const char *name;
    struct hf_yaml_mark name_mark;
    /* MAP, LIST: the members, in order. */
    const struct hf_yaml_node *first;
    size_t count;
    /* The next member of the same MAP or LIST, or NULL. */
    const struct hf_yaml_node *next;
};

struct hf_yaml {
    const char *file; /* borrowed from the caller, for messages */
    const struct hf_yaml_node *root;
    /* All nodes. This array and `text` are owned by the struct. */
    struct hf_yaml_node *nodes;
    char *text;
    /* The first U+00A0 outside a comment; its line is 0 if there is none. It
     * looks like a blank, so every error points to it. */
    struct hf_yaml_mark no_break_space;
};

/*
 * Parse the `size` bytes at `bytes`, which may be freed afterwards. `file` is
 * the file name for error messages. On success the caller must free the tree
 * with hf_yaml_clear; after an error *yaml is empty. Errors: CONFIG with
 * "FILE:LINE:COLUMN: sentence"; NOMEM. A file without a document (empty, or
 * only comments) is an error.
 */
enum hf_err hf_yaml_parse(struct hf_yaml *yaml, const char *file,
                          const char *bytes, size_t size,
                          struct hf_error *error);

/* Return whether the text has only comments and empty lines. */
bool hf_yaml_is_blank(const char *text);

/* Free the tree, which makes all its nodes and texts invalid. */
void hf_yaml_clear(struct hf_yaml *yaml);

/* Find the member of a MAP with this key, or return NULL. */
const struct hf_yaml_node *hf_yaml_find(const struct hf_yaml_node *map,
                                        const char *name);

/* Return "true" or "false" if `text` is one of YAML's words for that, such as
 * True, yes or off. Otherwise return `text`. */
const char *hf_yaml_boolean(const char *text);

/*
 * Report a mistake that the caller has found at `mark`. Sets `error` to
 * "FILE:LINE:COLUMN: message" with the code CONFIG, and returns that code.
 */
enum hf_err hf_yaml_error(const struct hf_yaml *yaml, struct hf_yaml_mark mark,
                          struct hf_error *error, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

#endif
