/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the text of one crontab, as its cron does. This does no I/O. */
#ifndef LOCKCTL_CRONTAB_CRONTAB_H
#define LOCKCTL_CRONTAB_CRONTAB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "api/schedule.h"
#include "cli/phrase.h"
#include "cmd/lockctl/crontab/daemon.h"

#define CRONTAB_BYTE_ORDER_MARK "\xef\xbb\xbf"

struct account;

/* The variables that decide how a line is locked. Each is "" if it is not set.
 */
struct crontab_settings {
    const char *shell; /* SHELL, or /bin/sh */
    /* What SHELL would be if it had never been set to lockrun. */
    const char *replaced_shell;
    const char *real_shell;   /* LOCKRUN_SHELL */
    const char *options;      /* LOCKRUN_OPTIONS */
    const char *home;         /* HOME */
    const char *store;        /* HOLDFAST_STORE */
    const char *config;       /* HOLDFAST_CONFIG */
    const char *classes;      /* HOLDFAST_CLASSES */
    const char *cron_tz;      /* CRON_TZ, of cronie */
    const char *random_delay; /* RANDOM_DELAY, of cronie */
    bool has_lockrun_as_shell;
    bool has_lost_lockrun;  /* Cron has dropped a variable that was for it. */
    bool has_had_namespace; /* in this or an earlier LOCKRUN_OPTIONS */
    /* Of the variables that may tell a command which work to do. */
    uint64_t variables_digest;
};

/* A line that sets a variable or runs a command. Its strings belong to the
 * crontab. */
struct crontab_line {
    const struct crontab *crontab;
    unsigned number; /* from 1 */
    /* The offsets in the original text at which the line begins, and at which
     * its command or value ends. */
    size_t start;
    size_t end;
    struct crontab_settings settings; /* with this line's own variable */
    /* Why cron does not take the line as it is written, or NULL. It completes
     * "the line", and does not quote it. */
    const char *flaw;

    const char *variable; /* NULL if the line runs a command */
    const char *value;

    const char *schedule; /* the time fields, with single blanks */
    const char *user;
    const struct account *account; /* see host.h */
    /* What the shell gets: the command up to its first %. It may contain
     * passwords, so do not print it. */
    const char *command;
    const char *input; /* what follows that %, as it is written; or "" */
    bool has_flag;     /* Cron has taken -n from the command. */
    bool is_cut;       /* Cron ends it at a # that is no comment to a shell. */
};

struct crontab {
    /* The caller sets these, and zeroes the rest. */
    char name[300]; /* for people */
    char user[256]; /* "" if each line names its user */
    struct cron_daemon daemon;
    char *text; /* allocated; the parser changes it */
    int64_t changed_ms;
    /* Somebody can write lines into it for a user that is not their own. */
    bool has_other_writers;
    bool is_utf16;     /* `text` has only the file's ASCII characters. */
    bool is_too_large; /* `text` is only the file's beginning. */
    struct crontab *next;

    /* Why cron runs none of its lines, or "". The caller may have found a
     * reason. */
    char why_ignored[96];
    /* Which variable of Holdfast cron drops first, and why; or "". */
    char why_dropped[96];
    bool has_byte_order_mark;
    bool has_carriage_returns; /* at the end of a line that is no comment */
    unsigned lockrun_number;   /* of the first SHELL=lockrun, or 0 */
    struct crontab_line *lines;
    size_t count;
    size_t capacity;
};

/* Parses crontab->text. The crontab must not be moved afterwards. Returns false
 * if out of memory. */
bool crontab_parse(struct crontab *crontab);

/* Frees the text and the lines. */
void crontab_clear(struct crontab *crontab);

/* Returns NAME:NUMBER. */
struct phrase crontab_where(const struct crontab_line *line);

/* Sets why_ignored, unless it is set, to this flaw of a line. */
void crontab_ignore_for(struct crontab *crontab,
                        const struct crontab_line *line, const char *flaw);

/* The times of a line that runs a command. */
struct crontab_times {
    bool is_valid; /* to its cron */
    /* The earliest times as a plain expression, or "" if they are not known. */
    char schedule[HF_SCHEDULE_SIZE];
    int64_t spread_minutes; /* see struct hf_expression */
};

struct crontab_times crontab_times_of(const struct crontab_line *line);

/* Whether the line counts as a job. In a file that cron ignores it does so as
 * far as it can be understood, so that it is missed. */
bool crontab_is_sound(const struct crontab_line *line);

/* Returns the CRON_TZ that cron obeys for the line, or "". */
const char *crontab_zone_of(const struct crontab_line *line);

/* Whether the line runs a command at the time @reboot. */
bool crontab_is_at_reboot(const struct crontab_line *line);

/* Whether the line runs a command below SHELL=lockrun or LOCKRUN_OPTIONS, or
 * one that has the word lockrun. */
bool crontab_mentions_lockrun(const struct crontab_line *line);

#endif
