/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How the crons differ that we know: Debian's, cronie and BusyBox's. The table
 * is taken from their sources, and tests/schedule/crons compares it with them.
 */
#ifndef HF_CLIENT_CRON_KIND_H
#define HF_CLIENT_CRON_KIND_H

#include "api/expression.h"

enum hf_cron_id {
    HF_CRON_DEBIAN,
    HF_CRON_DEBIAN_187, /* since 3.0pl1-187, as in Debian 13 */
    HF_CRON_CRONIE,
    HF_CRON_CRONIE_1_8,
    HF_CRON_BUSYBOX,
    HF_CRON_KINDS
};

/* Each list has words that are separated by blanks. */
struct hf_cron_kind {
    const char *process_name;

    /* ---- files ---- */
    const char *spool;     /* of the users' crontabs; NULL if that varies */
    const char *leftovers; /* patterns for names that nobody means to be read */
    /* Patterns for other names that it does not read, or NULL. */
    const char *bad_system_name;
    const char *bad_user_name;
    /* The bits of a file's mode that it looks at, and what they must be. */
    struct hf_cron_mode {
        unsigned mask;
        unsigned bits;
    } system_mode, user_mode;
    bool reads_system_files;   /* /etc/crontab and /etc/cron.d */
    bool needs_root_as_owner;  /* also of a user's crontab */
    bool refuses_system_links; /* hard links */
    bool refuses_user_links;
    /* A bad line, or an unknown user, makes it ignore the whole file. */
    bool is_all_or_nothing;

    /* ---- lines ---- */
    struct hf_time_grammar times;
    unsigned file_lines_max; /* with comments; 0 for no limit, as below */
    unsigned user_lines_max; /* without comments, for others than root */
    unsigned command_bytes_max;
    /* A line ends at any #, goes on after a final backslash, and needs no
     * newline. A % is nothing special, and a value has no quotes or blanks. */
    bool has_config_syntax;
    bool has_flags;          /* - before the schedule, -n before the command */
    bool halves_backslashes; /* in a command */
    bool needs_value;        /* NAME= is no variable. */
    bool trims_twice;        /* the blanks and quotes of a value */
    bool obeys_cron_tz;
    bool obeys_random_delay;

    /* ---- the environment of a line ---- */
    const char *variables; /* those that a crontab can set; NULL for all */
    const char *path;      /* NULL if the daemon passes on its own */
    bool sets_user;        /* USER, besides LOGNAME */
    bool uses_pam;         /* which reads /etc/environment */
};

extern const struct hf_cron_kind hf_cron_kinds[HF_CRON_KINDS];

/* Return whether a process of some cron may have this name. */
bool hf_cron_has_name(const char *name);

#endif
