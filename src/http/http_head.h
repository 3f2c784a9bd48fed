/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses the head of an HTTP message, that is, its first line and its headers.
 * This module is private to src/http; http.c finds where the head ends.
 */
#ifndef HF_HTTP_HTTP_HEAD_H
#define HF_HTTP_HTTP_HEAD_H

#include "http/http.h"

enum hf_http_in {
    HF_HTTP_IN_TOKEN, /* the name of a header, or a method */
    HF_HTTP_IN_PATH,  /* a path, or a query without its '?' */
    HF_HTTP_IN_VALUE  /* the value of a header */
};

/* Are all bytes of `text` allowed in the part of a message named by `where`? */
bool hf_http_is_in(const char *text, size_t size, enum hf_http_in where);

/* Parse a head of `size` bytes that ends with an empty line. `data` is
 * overwritten with NUL-terminated, decoded strings. Returns 0 on success, or
 * else the HTTP status for the refusal, and then sets *why to the reason. */
int hf_http_head_read(struct hf_http_head *head, enum hf_http_kind kind,
                      char *data, size_t size, const char **why);

#endif
