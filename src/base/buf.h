/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A byte buffer with a size limit. It grows by doubling, never beyond the
 * limit. After a failed append, later appends fail too, so a series of appends
 * needs only one check at its end.
 */
#ifndef HF_BASE_BUF_H
#define HF_BASE_BUF_H

#include <stdarg.h>
#include <stddef.h>

#include "base/err.h"

struct hf_buf {
    char *data; /* NUL-terminated once anything was appended */
    size_t size;
    size_t capacity;
    size_t limit;       /* the highest `size`, not counting the NUL */
    enum hf_err failed; /* OK, NOMEM, or USAGE if the limit was exceeded */
};

/* An initializer for an empty buffer. The limit must be below SIZE_MAX / 2. */
#define HF_BUF_INIT(bytes)                                                     \
    {                                                                          \
        .limit = (bytes)                                                       \
    }

/*
 * Initialize an empty buffer, with a limit below SIZE_MAX / 2. This allocates
 * nothing.
 */
void hf_buf_init(struct hf_buf *buf, size_t limit);

/* Free the memory. The buffer is then empty, and can be used again. */
void hf_buf_clear(struct hf_buf *buf);

/* Empty the buffer and reset `failed`; keep the memory. */
void hf_buf_reset(struct hf_buf *buf);

/*
 * These four append bytes, a string, or formatted text. The input must not
 * point into the buffer itself. Errors: NOMEM, USAGE (the limit is exceeded).
 */
enum hf_err hf_buf_add(struct hf_buf *buf, const void *data, size_t size);
enum hf_err hf_buf_add_str(struct hf_buf *buf, const char *text);
enum hf_err hf_buf_printf(struct hf_buf *buf, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
enum hf_err hf_buf_vprintf(struct hf_buf *buf, const char *format,
                           va_list args);

/*
 * Hand the bytes over to the caller, who frees them, and reset the buffer as
 * hf_buf_init does. Returns NULL if nothing was appended, or if an append has
 * failed and the text is therefore incomplete.
 */
char *hf_buf_take(struct hf_buf *buf);

#endif
