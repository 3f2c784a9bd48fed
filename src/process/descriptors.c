/* SPDX-License-Identifier: Apache-2.0 */
/* Closes inherited descriptors; see descriptors.h. */
#include "process/descriptors.h"

#include <unistd.h>

enum { FD_USUAL_MAX = 4096 };

/*
 * Closes the descriptors from `first` to `last`. Kernels before 5.9 have no
 * close_range(2); there we close them one by one, but only up to FD_USUAL_MAX.
 */
static void close_from_to(unsigned int first, unsigned int last)
{
    if (!close_range(first, last, 0))
        return;
    for (unsigned int fd = first; fd <= last && fd <= FD_USUAL_MAX; fd++)
        close((int)fd);
}

void descriptors_close_all_but(const int *kept, size_t count)
{
    for (unsigned int from = 0;;) {
        /* The lowest descriptor to keep that is not below `from`. */
        unsigned int next = ~0U;

        for (size_t i = 0; i < count; i++) {
            if (kept[i] >= (int)from && (unsigned int)kept[i] < next)
                next = (unsigned int)kept[i];
        }
        if (next > from)
            close_from_to(from, next - 1);
        if (next == ~0U)
            return;
        from = next + 1;
    }
}
