/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the two files of the program that runs stories (story.c). */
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
    uint8_t machine; /* its owner id; 0: it has none */
    struct hf_session_ref session;
    struct hf_hold_ref hold;
    uint8_t grant[HF_GRANT_ID_SIZE]; /* of its last acquire */
    struct hf_request acquire;
    struct hf_force asked; /* its last force-release */
    bool waiting;
    bool answered;
    struct hf_request watch;
    bool watching;
    char news[LINE_MAX_];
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
    bool is_one; /* all clients share the service of the first that came */
    uint64_t tokens[TOKENS_MAX];
    uint64_t commits;
    uint8_t grants;
    char trace[TRACE_SIZE]; /* since the last line that made a request */
    const char *words[WORDS_MAX];
    size_t count;
};

extern const struct hf_wall story_wall;

/* Report that this line had another result. */
void story_wrong(struct story *story, const char *what, const char *got);
const char *story_word(const struct story *story, size_t at);
bool story_has(const struct story *story, const char *text);
/* The words after "->", as one text. */
void story_expected(const struct story *story, char to[LINE_MAX_]);
int64_t story_duration_ms(struct story *story, const char *text);

/* NULL if this is not the name of a client. */
struct client *story_client_of(struct story *story, const char *name);
void story_close_client(const struct story *story, struct client *client);
/* Give all clients their turns. Waiting acquires are answered. */
void story_look_after(struct story *story);
void story_pass(struct story *story, int64_t ms);
/* Submit a request and wait for up to a minute of simulated time. */
bool story_ask(struct story *story, struct client *client,
               struct hf_request *request);

/* ---- client.c ---- */

void story_start_request(struct client *client, struct hf_request *request,
                         enum hf_request_kind kind);
/* A line that begins with the name of a client. */
void story_do_client(struct story *story, struct client *client, int number);

#endif
