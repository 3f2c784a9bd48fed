/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Errors: an enum, a table with their names and exit statuses (err.def), and a
 * sentence for people. The ordinary outcomes of a request, such as granted or
 * busy, are reported in its answer (enum hf_answer), and not as errors.
 */
#ifndef HF_BASE_ERR_H
#define HF_BASE_ERR_H

#include <stdarg.h>
#include <stdbool.h>

enum hf_err {
#define HF_ERR(name, word, status, text) HF_ERR_##name,
#include "base/err.def"
#undef HF_ERR
    HF_ERR_COUNT
};

/* Size of the longest sentence with its NUL; longer ones are truncated. */
enum { HF_ERROR_TEXT_MAX = 768 };

/* A code and a sentence: what went wrong, where, and what to do next. */
struct hf_error {
    enum hf_err code;
    char text[HF_ERROR_TEXT_MAX];
};

/* Return the exit status of a program that ends with this error. */
int hf_err_status(enum hf_err code);

/* Return the name of the error, such as "not-held", as a static string. */
const char *hf_err_name(enum hf_err code);

/* Return the error's description from err.def, as a static string. */
const char *hf_err_text(enum hf_err code);

/*
 * Return whether the error means that the store cannot be used for the time
 * being.
 */
static inline bool hf_err_is_outage(enum hf_err code)
{
    return code == HF_ERR_UNAVAILABLE || code == HF_ERR_SUSPENDED;
}

/*
 * Fill in `error`, which may be NULL, and return `code`, so that a function can
 * fail with `return hf_error_set(...)`. In the finished text '?' replaces
 * control characters, marks that change the direction of writing, and invalid
 * UTF-8. The arguments may point into `error` itself.
 */
enum hf_err hf_error_set(struct hf_error *error, enum hf_err code,
                         const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Like hf_error_set, but append ": " and the description of `errnum`. */
enum hf_err hf_error_set_errno(struct hf_error *error, enum hf_err code,
                               int errnum, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/*
 * Put the formatted text and ": " before the error's message, and return its
 * code, which does not change. `error` must not be NULL.
 */
enum hf_err hf_error_wrap(struct hf_error *error, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/*
 * Check something that must be true whatever the input is. If it is not, print
 * file, line and condition to standard error and abort, in release builds too.
 */
#define hf_assert(condition)                                                   \
    ((condition) ? (void)0 : hf_assert_failed(__FILE__, __LINE__, #condition))
/* Print the failed condition and abort. Use it through hf_assert. */
void hf_assert_failed(const char *file, int line, const char *condition)
    __attribute__((noreturn));

#endif
