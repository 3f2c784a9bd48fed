/* SPDX-License-Identifier: Apache-2.0 */
#include "job/descriptors.h"

#include <unistd.h>

enum { FD_USUAL_MAX = 4096 };

/* Kernels before 5.9 have no close_range(2): there, close only up to the usual
 * highest number. */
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
        unsigned int next = ~0U; /* the lowest that is kept, from `from` on */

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
