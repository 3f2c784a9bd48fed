/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of the program that runs stories, shared by story.c and client.c. A
 * story is a test script for the lock service; story.c describes its language.
 */
#ifndef TESTS_STORY_STORY_H
#define TESTS_STORY_STORY_H

#include "service/service.h"
#include "tests/sim/store/sim.h"

enum { TRACE_SIZE = 4096 };
enum { CLIENTS_MAX = 16, TOKENS_MAX = 32, WORDS_MAX = 32, LINE_MAX_ = 512 };

struct client {
    struct hf_service *service;
    struct hf_store *store;
    char identity[8];
    uint8_t machine; /* The client's owner id, or 0 if it has none. */
    uint8_t run;     /* The id of the client's last run of a job. */
    struct hf_session_ref session;
    struct hf_hold_ref hold;
    /* The grant id of the client's last acquire. */
    uint8_t grant[HF_GRANT_ID_SIZE];
    struct hf_request acquire;
    /* The last forced release that the client has requested. */
    struct hf_force asked;
    bool waiting;
    bool answered;
    struct hf_request watch;
    bool watching;
    char events[LINE_MAX_];
};

struct story {
    const char *file;
    int line;
    char chapter[128];
    bool broken;
    bool is_shared;
    int passed;
    int failed;
    struct hf_sim_world *world;
    struct hf_sim_faults faults;
    struct hf_sim_snapshot *snapshot;
    struct hf_time now;
    struct client clients[CLIENTS_MAX];
    bool is_one; /* All clients share the service of the first client. */
    uint64_t tokens[TOKENS_MAX];
    uint64_t commits;
    uint8_t grants;
    /* The lock service's decisions since the last line that made a request. */
    char trace[TRACE_SIZE];
    const char *words[WORDS_MAX];
    size_t count;
};

extern const struct hf_wall story_wall;

/*
 * Print that the current line expected `what` but got `got`, and mark the
 * chapter as failed.
 */
void story_wrong(struct story *story, const char *what, const char *got);
/*
 * Return word number `at` of the current line, or "" if there are fewer words.
 */
const char *story_word(const struct story *story, size_t at);
/* Return whether one of the words of the current line equals `text`. */
bool story_has(const struct story *story, const char *text);
/*
 * Copy the words after "->" in the current line to `to`, separated by spaces.
 */
void story_expected(const struct story *story, char to[LINE_MAX_]);
/*
 * Parse `text` as a duration, and return it in milliseconds. Invalid text is
 * reported with story_wrong.
 */
int64_t story_duration_ms(struct story *story, const char *text);

/*
 * Return the client with this name, such as "c1", and create it on first use.
 * Returns NULL if `name` is not the name of a client.
 */
struct client *story_client_of(struct story *story, const char *name);
/*
 * Clear the client, and close its service unless another client uses it. Does
 * nothing if the client has no service.
 */
void story_close_client(const struct story *story, struct client *client);
/*
 * Run the service of every client, so that waiting acquires get their answers.
 */
void story_run_services(struct story *story);
/*
 * Advance the simulated time by `ms`, in steps of at most 10 ms, and run the
 * services after each step.
 */
void story_pass(struct story *story, int64_t ms);
/*
 * Submit a request, and wait for its answer. Returns false, and cancels the
 * request, if no answer comes within a minute of simulated time.
 */
bool story_ask(struct story *story, struct client *client,
               struct hf_request *request);

/* ---- client.c ---- */

/*
 * Initialize `request` with this kind, the class "default", and the client's
 * session and identity. This does not submit the request.
 */
void story_start_request(struct client *client, struct hf_request *request,
                         enum hf_request_kind kind);
/* Execute the current line, which begins with the name of `client`. */
void story_do_client(struct story *story, struct client *client, int number);

#endif
