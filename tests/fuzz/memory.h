/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A struct hf_sys with a single file in memory, for fuzz targets that read
 * files. Every path opens that file. The clock does not advance, and no I/O
 * errors are injected. The file can grow to FUZZ_MEMORY_MAX bytes. All other
 * calls go to the kernel.
 */
#ifndef HF_TESTS_FUZZ_MEMORY_H
#define HF_TESTS_FUZZ_MEMORY_H

#include "base/sys.h"

enum { FUZZ_MEMORY_MAX = 2 * 1024 * 1024, FUZZ_MEMORY_FD = 1000 };

struct fuzz_memory {
    struct hf_sys sys; /* Must be the first member. */
    uint8_t *bytes;
    size_t size;
    size_t capacity;
    bool exists;
};

/*
 * Initialize the file with these bytes. If `bytes` is NULL, the file does not
 * exist.
 */
void fuzz_memory_init(struct fuzz_memory *memory, const void *bytes,
                      size_t size);
/* Free the bytes of the file. */
void fuzz_memory_clear(struct fuzz_memory *memory);

#endif
