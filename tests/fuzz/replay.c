/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The main function of a fuzz target in a build without libFuzzer. It calls the
 * target once for each file that the arguments name. It prints each name first,
 * so the last name before a report is the input that failed.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "tests/fuzz/fuzz.h"

int main(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        struct hf_buf file = HF_BUF_INIT(FUZZ_BYTES_MAX);
        uint8_t *input;

        fprintf(stderr, "%s\n", argv[i]);
        must(hf_file_read(AT_FDCWD, argv[i], &file) == 0);
        /* With the exact size, a sanitizer detects reads beyond the end. */
        input = malloc(file.size);
        must(input != NULL);
        if (file.size)
            memcpy(input, file.data, file.size);
        (void)LLVMFuzzerTestOneInput(input, file.size);
        free(input);
        hf_buf_clear(&file);
    }
    return 0;
}
