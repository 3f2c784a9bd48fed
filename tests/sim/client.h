/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A client of the simulated world. Again and again it starts a process that
 * wants a key. Like lockrun, the process uses the real session and deadline
 * code, and the real service with its own store handle.
 * Its job is simulated.
 */
#ifndef HF_TESTS_SIM_CLIENT_H
#define HF_TESTS_SIM_CLIENT_H

#include "client/session.h"
#include "service/service.h"
#include "tests/sim/run.h"

/* A transport to a service in the same process, like that of client/local.c. */
struct sim_transport {
    struct hf_transport transport; /* first */
    struct hf_service *service;
    bool dead; /* the process is dead and sends nothing */
};

/* Kept until the end of the run, because the oracle needs to know who did what.
 */
struct sim_process {
    struct sim_process *older;
    uint32_t serial;        /* also its pid */
    uint32_t store_process; /* its number in the store */
    int client;
    /* From the simulated world; the door closes it. */
    struct hf_store *store;
    struct hf_store *door; /* around it; the service closes it */
    struct sim_transport transport;
    struct hf_session *session; /* NULL once it has ended */
    int key;
    enum hf_mode mode;

    bool acquired; /* has requested the key */
    bool granted;  /* knows that it has the key; the next two are valid */
    uint64_t token;
    uint8_t grant[HF_GRANT_ID_SIZE];
    char session_id[HF_SESSION_ID_SIZE];
    bool releasing; /* has requested the release */
    bool abandoned; /* has stopped waiting */
    bool rejoined;  /* lost its session while waiting, and started again */
    bool over;      /* has exited by itself */
    bool crashed;
    bool excused; /* an older state was restored, so its lease may end */

    bool job_runs;
    bool has_cgroup;
    bool is_probe;
    struct hf_time sent_at;  /* last renewal, on its own clock */
    struct hf_time deadline; /* when it must have stopped, in world time */
    /* In world time; NEVER if not planned. */
    struct hf_time job_ends;
    struct hf_time next_write;
    struct hf_time abandons;
    struct hf_time crashes;
    bool crashes_alone;    /* its job continues */
    uint32_t asks_at_most; /* store requests before it dies; see door.h */
};

struct sim_client {
    int index;
    struct sim_process *process; /* the current one, or NULL */
    struct sim_process *first;   /* list of all its processes, newest first */
    struct hf_time starts;       /* when the next one starts; NEVER: no more */
    int rounds_left;
    struct hf_time paused_until; /* 0: not paused */
    bool job_paused;             /* its job is paused as well */
    struct hf_time spun_at;      /* counts turns at the same moment */
    int spins;
};

void sim_clients_init(struct sim_run *run);
void sim_clients_clear(struct sim_run *run);
/* When it needs its next turn, in world time. */
struct hf_time sim_client_wake_at(const struct sim_run *run,
                                  const struct sim_client *client);
void sim_client_turn(struct sim_run *run, struct sim_client *client);
void sim_client_pause(struct sim_run *run, struct sim_client *client);
/* Start a process that wants exclusive access to this key and waits for it
 * without a limit. */
void sim_client_probe(struct sim_run *run, struct sim_client *client, int key);
/* Returns whether it has nothing more to do. */
bool sim_client_is_done(const struct sim_client *client);
struct sim_process *sim_process_find(const struct sim_run *run,
                                     uint32_t serial);
/* Returns whether the process, or its job, is currently stopped. */
bool sim_process_is_paused(const struct sim_run *run,
                           const struct sim_process *process);
/* Client and serial number, such as "c2.7". The result is valid until eight
 * more calls. */
const char *sim_process_name(const struct sim_process *process);

/* Writes of jobs that are on their way to a register. */
struct hf_time sim_writes_wake_at(const struct sim_run *run);
void sim_writes_arrive(struct sim_run *run);

#endif
