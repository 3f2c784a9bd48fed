/* SPDX-License-Identifier: Apache-2.0 */
/* A set of process ids; see pids.h. */
#include "process/pids.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/proc.h"

bool pids_has(const struct pids *pids, pid_t pid)
{
    for (size_t i = 0; i < pids->count; i++) {
        if (pids->list[i] == pid)
            return true;
    }
    return false;
}

bool pids_has_all(const struct pids *pids, const struct pids *others)
{
    for (size_t i = 0; i < others->count; i++) {
        if (!pids_has(pids, others->list[i]))
            return false;
    }
    return true;
}

void pids_add(struct pids *pids, pid_t pid)
{
    if (pid <= 0 || pids_has(pids, pid))
        return;
    if (pids->count >= PIDS_MAX ||
        !HF_ARRAY_RESERVE(pids->list, pids->count, pids->room)) {
        pids->is_incomplete = true;
        return;
    }
    pids->list[pids->count++] = pid;
}

void pids_remove(struct pids *pids, pid_t pid)
{
    for (size_t i = 0; i < pids->count; i++) {
        if (pids->list[i] == pid) {
            pids->list[i] = pids->list[--pids->count];
            return;
        }
    }
}

void pids_add_text(struct pids *pids, const char *text)
{
    while (*text) {
        char *end;
        long pid = strtol(text, &end, 10);

        if (end == text)
            return;
        pids_add(pids, (pid_t)pid);
        text = end;
    }
}

void pids_note_error(struct pids *pids, int errnum)
{
    if (errnum == ENOMEM || errnum == EMFILE || errnum == ENFILE)
        pids->is_incomplete = true;
}

bool pids_add_file(struct pids *pids, int dir, const char *path)
{
    char text[65536];
    ssize_t size = hf_proc_read_at(dir, path, text, sizeof(text));

    if (size < 0) {
        pids_note_error(pids, (int)-size);
        return false;
    }
    if ((size_t)size == sizeof(text) - 1) {
        pids->is_incomplete = true;
        /* Drop the last number. It may have been cut short, and would then be
         * the pid of an unrelated process. */
        while (size > 0 && isdigit((unsigned char)text[size - 1]))
            text[--size] = '\0';
    }
    pids_add_text(pids, text);
    return true;
}

void pids_clear(struct pids *pids)
{
    free(pids->list);
    *pids = (struct pids){.list = NULL};
}
