/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of lockctl. */
#ifndef LOCKCTL_OPTIONS_OPTIONS_H
#define LOCKCTL_OPTIONS_OPTIONS_H

#include "cli/opts.h"

enum lockctl_id {
#define LOCKCTL_COMMAND(id, function, ...) LOCKCTL_##id,
#include "cmd/lockctl/options/commands.def"
#undef LOCKCTL_COMMAND
};

/* The values of --sort. */
enum list_order {
    LIST_BY_KEY,
    LIST_BY_AGE,     /* oldest first */
    LIST_BY_WAITING, /* longest queue first */
    LIST_BY_LEASE    /* next to expire first */
};

/* The values of the options of all commands. The help texts in options.c
 * explain them. */
struct lockctl_options {
    const char *store;
    const char *cluster;
    const char *classes;
    const char *token;
    const char *session;
    const char *key;
    const char *digits;
    const char *name;
    const char *names;
    const char *group;
    const char *until;
    const char *snapshot;
    const char *report;
    const char *identity; /* a file with a private key of age */
    const char *stamps;
    const char *webhooks; /* a file, or "-" */
    struct hf_opt_duration ready_wait;
    struct hf_opt_duration max_time;
    struct hf_opt_duration max_age;
    const char *ttl;
    const char *why;
    bool is_json;
    bool is_html;
    bool is_dry_run;
    bool replaces;
    bool is_ephemeral;
    bool is_yes;
    bool is_forced;
    bool is_now;
    bool is_unwitnessed;
    bool lists_waiters;
    bool lists_freezes;
    bool delays;
    bool awaits_jobs;
    bool lists_approved;
    bool covers_all_keys;
    bool is_rebuilt;
    struct hf_opt_number above;
    bool is_failed;
    bool is_check;
    bool fails_if_sealed;
    bool is_test;
    bool counts_waiters;
    struct hf_opt_number count;
    struct hf_opt_number uses;
    struct hf_opt_number keys;
    const char *since;
    struct hf_opt_word sort;
    struct hf_opt_word cron; /* debian, cronie or busybox */
    const char *user;
};

/* The tables of options, commands and exit statuses. */
extern const struct hf_tool lockctl_tool;

#endif
