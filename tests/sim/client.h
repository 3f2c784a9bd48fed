/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated client. It repeatedly starts a process that requests a key and
 * runs a simulated job (job.h). Like lockrun on a local store, the process uses
 * the product's session and deadline code, and runs the product's service on a
 * store handle of its own.
 *
 * "World time" is the true simulated time, from which the clock of a client may
 * deviate. A "turn" is one call of sim_client_turn.
 */
#ifndef HF_TESTS_SIM_CLIENT_H
#define HF_TESTS_SIM_CLIENT_H

#include "client/session/session.h"
#include "service/service.h"
#include "tests/sim/run.h"

/* A transport to a service in the same process, like that of
 * client/local/local.c. */
struct sim_transport {
    struct hf_transport transport; /* Must be the first member. */
    struct hf_service *service;
    bool dead; /* The process has died, so it must not cancel its requests. */
};

/*
 * One process of a client. It is kept until the end of the run, because the
 * oracle, which checks the store's commits, needs to look up the process that
 * owns each record.
 */
struct sim_process {
    struct sim_process *older;
    /* Numbers the processes of the run. Also serves as the pid. */
    uint32_t serial;
    /* The number of this process in the simulated store. */
    uint32_t store_process;
    int client;
    /* The handle on the simulated store. Closing `tap` closes it too. */
    struct hf_store *store;
    /* Wraps `store` (see tap.h). The service closes it. */
    struct hf_store *tap;
    struct sim_transport transport;
    struct hf_session *session; /* NULL once the process has ended. */
    int key;
    enum hf_mode mode;

    bool acquired; /* The process has requested the key. */
    /*
     * The process was told that it has the key, so `token` and `grant` are
     * valid.
     */
    bool granted;
    uint64_t token;
    uint8_t grant[HF_GRANT_ID_SIZE];
    char session_id[HF_SESSION_ID_SIZE];
    bool releasing;  /* The process has requested the release. */
    bool has_period; /* Its lock is the run of a job with a period. */
    bool abandoned;  /* The process has given up waiting. */
    /*
     * The process lost its session while waiting, and joined the queue again.
     */
    bool rejoined;
    bool over; /* The process has exited normally. */
    bool crashed;
    /*
     * The lease of this process may legitimately end before its deadline. That
     * is so after a restore of the store, and after an operator has ended all
     * holds without waiting (`lockctl epoch advance --now`).
     */
    bool may_lose_lease;
    bool began_under_seal; /* The store was sealed, or had no epoch yet. */

    bool job_runs;
    bool has_cgroup;
    bool is_probe;
    /* When the last successful renewal was sent, by the client's own clock. */
    struct hf_time sent_at;
    /* When the job must have stopped, in world time. */
    struct hf_time deadline;
    /* The planned events of this process, in world time, or NEVER. */
    struct hf_time job_ends;
    struct hf_time next_write;
    struct hf_time abandons;
    struct hf_time crashes;
    /* If true, the job continues to run when the process crashes. */
    bool crashes_alone;
    /* The process dies after this many store requests; see tap.h. */
    uint32_t request_limit;
};

struct sim_client {
    int index;
    struct sim_process *process; /* The running process, or NULL. */
    /* The list of all processes of this client, newest first. */
    struct sim_process *first;
    /* When the next process starts, or NEVER if none is planned. */
    struct hf_time starts;
    int rounds_left;
    struct hf_time paused_until; /* 0 while the client is not paused. */
    bool job_paused;             /* The pause stops the job too. */
    /*
     * `spins` counts the turns that the client has taken at the world time
     * `spun_at`. Too many turns at one time indicate an endless loop.
     */
    struct hf_time spun_at;
    int spins;
};

/*
 * sim_clients_init creates the clients of the plan in run->clients.
 * sim_clients_clear frees them.
 */
void sim_clients_init(struct sim_run *run);
void sim_clients_clear(struct sim_run *run);
/* Return the world time at which the client needs its next turn. */
struct hf_time sim_client_wake_at(const struct sim_run *run,
                                  const struct sim_client *client);
/* Let the client and its jobs do everything that is due at run->now. */
void sim_client_turn(struct sim_run *run, struct sim_client *client);
/* Stop the client for a random time, as SIGSTOP would. */
void sim_client_pause(struct sim_run *run, struct sim_client *client);
/*
 * Start a process that requests `key` exclusively, and waits long enough for
 * every lease that was left behind to expire.
 */
void sim_client_probe(struct sim_run *run, struct sim_client *client, int key);
/* Return whether the client has no process, and will start no more. */
bool sim_client_is_done(const struct sim_client *client);
/* Return the process with this serial number, or NULL. */
struct sim_process *sim_process_find(const struct sim_run *run,
                                     uint32_t serial);
/* Return whether this is the running process of a client that is paused. */
bool sim_process_is_paused(const struct sim_run *run,
                           const struct sim_process *process);
/*
 * Return the process's name, such as "c2.7" for client 2 and serial number 7.
 * The string is overwritten after eight more calls.
 */
const char *sim_process_name(const struct sim_process *process);

/*
 * Each key protects a simulated resource, called its register. Jobs send writes
 * to the registers, and the writes take time to arrive. Return the time at
 * which the next write reaches its register, or NEVER.
 */
struct hf_time sim_writes_wake_at(const struct sim_run *run);
/*
 * Apply each write whose time has come to its register, unless the register's
 * fence refuses the write's token.
 */
void sim_writes_arrive(struct sim_run *run);

#endif
