/* SPDX-License-Identifier: Apache-2.0 */
/* Formats short texts without allocating memory. */
#ifndef HF_CLI_PHRASE_H
#define HF_CLI_PHRASE_H

/* A short text that a function can return by value. It is not escaped. */
struct phrase {
    char text[1024];
};
/* Formats a phrase; a longer text is truncated. */
struct phrase phrase_of(const char *format, ...)
    __attribute__((format(printf, 1, 2)));

#endif
