/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shortens the start of the portable lockrun. A static PIE relocates its own
 * tables, which with OpenSSL take some 130 pages. Each page would cause a page
 * fault, so we let the kernel copy all of them in one system call.
 */
#include <stdint.h>
#include <sys/mman.h>

enum { PAGE_BYTES = 4096 };

/* The linker puts the relocated data between these symbols. They are hidden, so
 * that their addresses need no relocation. */
extern char __init_array_start[] __attribute__((visibility("hidden")));
extern char _edata[] __attribute__((visibility("hidden")));

void __real__dl_relocate_static_pie(void);
void __wrap__dl_relocate_static_pie(void);

/*
 * The linker redirects glibc's call to this function (--wrap). It runs before
 * thread-local storage exists, so it can use neither the stack protector nor
 * errno. Unlike madvise(2), posix_madvise(3) does not set errno.
 *
 * The advice may fail before Linux 5.14, or with larger pages. The page faults
 * then happen as usual.
 */
__attribute__((no_stack_protector)) void __wrap__dl_relocate_static_pie(void)
{
    uintptr_t start = (uintptr_t)__init_array_start / PAGE_BYTES * PAGE_BYTES;

    (void)posix_madvise((void *)start, (uintptr_t)_edata - start,
                        MADV_POPULATE_WRITE);
    __real__dl_relocate_static_pie();
}
