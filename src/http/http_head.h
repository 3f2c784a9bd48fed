/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the head of an HTTP message: its first line and its headers. Only for
 * http.c, which finds where the head ends.
 */
#ifndef HF_HTTP_HTTP_HEAD_H
#define HF_HTTP_HTTP_HEAD_H

#include "http/http.h"

enum hf_http_in {
    HF_HTTP_IN_TOKEN, /* the name of a header, and a method */
    HF_HTTP_IN_PATH,  /* and a query, except for its '?' */
    HF_HTTP_IN_VALUE  /* the value of a header */
};

/* Can all these bytes occur there? */
bool hf_http_is_in(const char *text, size_t size, enum hf_http_in where);

/*
 * Read the head, which is `size` bytes and ends with an empty line, and put
 * NULs and decoded text in the place of what was there. Returns 0, or the
 * status for an answer and the reason.
 */
int hf_http_head_read(struct hf_http_head *head, enum hf_http_kind kind,
                      char *data, size_t size, const char **why);

#endif
