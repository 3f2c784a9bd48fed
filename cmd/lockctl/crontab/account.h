/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The users of crontab lines. A static program cannot use NSS, so users of a
 * directory service, and all groups, are looked up with getent(1) and id(1).
 */
#ifndef LOCKCTL_CRONTAB_ACCOUNT_H
#define LOCKCTL_CRONTAB_ACCOUNT_H

#include <limits.h>
#include <sys/types.h>

#include "api/request.h"

struct account {
    char name[HF_USER_SIZE];
    uid_t uid;
    gid_t gid;
    char home[PATH_MAX];
    char real_home[PATH_MAX]; /* without symbolic links; "" if it is missing */
    struct account *next;     /* for the owner's use */
};

/* Looks up a user. Returns false if there is none of this name. */
bool account_find(const char *name, struct account *account);

/* As root: becomes that user for good, with all its groups. Errors:
 * UNAVAILABLE. */
enum hf_err account_become(const struct account *account,
                           struct hf_error *error);

#endif
