/* SPDX-License-Identifier: Apache-2.0 */
/* The requests by which hosts report their crontabs. */
#ifndef HF_API_CRON_H
#define HF_API_CRON_H

#include "api/hold.h"
#include "api/schedule.h"

enum {
    HF_USER_SIZE = 33,
    /* A user's jobs on one host are sent in up to HF_CRON_PARTS_MAX lists. */
    HF_CRON_PARTS_MAX = 15,
    HF_CRON_LIST_JOBS_MAX = 100
};

/* A shorter time without service, such as an election, is no outage. */
#define HF_OUTAGE_MS INT64_C(60000)
/* A delayed run asks at least once a minute. So it has started within this time
 * after what has delayed it is over. */
#define HF_DELAYED_RUN_MS INT64_C(120000)
/* No run is delayed for longer. */
#define HF_DELAY_MOST_MS INT64_C(3600000)

/* What the crontabs of one user on one host say about a job. */
struct hf_cron_job {
    char key[HF_KEY_SIZE];
    char class_name[HF_CLASS_NAME_SIZE];
    char schedule[HF_SCHEDULE_SIZE]; /* "" if the job is not watched */
    char zone[HF_ZONE_TEXT_SIZE]; /* of the schedule; "" for that of the list */
    int64_t delay_ms;  /* how long a run may sleep and wait before it starts */
    int64_t period_ms; /* of --once-per, or 0 */
    bool until_success;
    bool has_interval; /* The line has --expect-every. */
    /* For a line of the fleet, or 0: a digest of its command, if it has a name;
     * and one of all that it says except that name. An arbiter stores both only
     * as keyed hashes, and answers with neither. */
    uint64_t command_digest;
    uint64_t work_digest;
    /* set by an arbiter: since when this list has had that command */
    int64_t command_since_ms;
    /* Set by an arbiter: since when hosts have listed the job like this, in ms
     * since 1970. It is 0 if the sender may not lock the key. */
    int64_t since_ms;
};

/* The input of CRON_SYNC. A list is deleted if it has no job, problem or
 * unwatched line, unless it is root's on an ephemeral host. */
struct hf_cron_list {
    char host[HF_HOST_SIZE];
    char machine[HF_KEY_HASH_SIZE];
    char user[HF_USER_SIZE];
    uint32_t uid;
    uint32_t part; /* from 0 */
    uint32_t parts;
    char zone[HF_ZONE_TEXT_SIZE];
    char problem[HF_NOTE_SIZE]; /* why one of the lines cannot run, or "" */
    uint32_t more_problems;     /* how many it has besides that */
    uint32_t unwatched; /* lines that are not watched, but are no problem */
    struct hf_cron_job *jobs; /* in the caller's memory */
    size_t job_count;
};

/* One host in the answer to CRON_HOSTS. */
struct hf_cron_host {
    char id[HF_KEY_HASH_SIZE];
    char identity[HF_IDENTITY_SIZE];
    char host[HF_HOST_SIZE];
    int64_t seen_ms; /* its last CRON_SYNC, in ms since 1970 */
    bool is_silent;  /* It has sent none for 15 minutes in which the store
                        served. */
    /* It lists keys below local/IDENTITY/, so its silence is a problem. */
    bool has_own_jobs;
    /* The first of its lists, and how many more they have; not escaped. */
    char problem[HF_NOTE_SIZE];
    uint32_t unwatched; /* the sum of its lists */
    /* Only for root: the classes of its lines, separated by blanks, as far as
     * they fit. */
    char classes[4 * HF_CLASS_NAME_SIZE];
};
struct hf_cron_hosts_in {
    char after[HF_KEY_HASH_SIZE]; /* the last id of the previous page */
    bool only_troubled; /* List only hosts that are silent or have a problem. */
    bool with_unwatched; /* With that, also list those with unwatched lines. */
};
struct hf_cron_hosts_out {
    struct hf_cron_host *items; /* ordered by id */
    size_t count;
    bool more;
};

#endif
