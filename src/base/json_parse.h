/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses JSON with jansson. Use this instead of json_loadb, which can corrupt
 * the heap when memory runs out; json_parse.c says why.
 */
#ifndef HF_BASE_JSON_PARSE_H
#define HF_BASE_JSON_PARSE_H

#include <stddef.h>

#include "base/err.h"

struct json_t;

/*
 * Parse one JSON object, which must have no duplicate members and at most
 * `depth_max` levels. The caller frees *root with json_decref; it is NULL after
 * an error. `error` may be NULL. Errors: USAGE, NOMEM.
 */
enum hf_err hf_json_parse(const char *text, size_t size, unsigned int depth_max,
                          struct json_t **root, struct hf_error *error);

#endif
