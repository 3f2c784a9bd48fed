/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interface and the helpers of the fuzz targets. A target is one function
 * that tests one input, and aborts if it finds a fault. replay.c calls it with
 * the files of a corpus. tests/fuzz/guided links libFuzzer in place of
 * replay.c.
 */
#ifndef HF_TESTS_FUZZ_H
#define HF_TESTS_FUZZ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* A limit for buffers that is far above the size of any input. */
enum { FUZZ_BYTES_MAX = 1024 * 1024 };

/* The target, under the name that libFuzzer expects. It always returns 0. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Check a condition. If it is false, print it and abort. */
#define must(condition)                                                        \
    ((condition) ? (void)0 : fuzz_broken(__FILE__, __LINE__, #condition))
/* Print the place and the text of a failed `must`, and abort. */
void fuzz_broken(const char *file, int line, const char *condition)
    __attribute__((noreturn));

/* Return whether `error` has this code, and a message of one printable line. */
bool fuzz_is_valid_error(const struct hf_error *error, enum hf_err code);

/* The part of an input that has not been consumed yet. */
struct fuzz_input {
    const uint8_t *data;
    size_t size;
};

/* Consume and return the next byte. Returns 0 once the input is exhausted. */
uint8_t fuzz_byte(struct fuzz_input *input);
/* Consume `size` bytes into `to`. If the input runs out, the rest is zeroed. */
void fuzz_fill(struct fuzz_input *input, void *to, size_t size);
/*
 * Consume up to `size` bytes, and return them as a string that the caller
 * frees. The string ends at the first NUL. It is allocated with its exact size,
 * so that a sanitizer detects reads beyond its end.
 */
char *fuzz_text(struct fuzz_input *input, size_t size);
/* Like fuzz_text, for one line. The newline is consumed, but not returned. */
char *fuzz_line(struct fuzz_input *input);

/* Return the path of a temporary directory, which is removed at exit. */
const char *fuzz_folder(void);
/* Create or replace the file `name` in that directory. Returns its path, which
 * is valid until the next call. */
const char *fuzz_file(const char *name, const void *bytes, size_t size);

#endif
