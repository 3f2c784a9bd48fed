/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fixture for the tests of the SQLite store that a single arbiter keeps for
 * itself; see owner_lab.h.
 */
#include "tests/unit/owner_lab.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/lib/folder.h"

void must_failed(const char *file, int line, const char *condition)
{
    fprintf(stderr, "%s:%d: not true: %s\n", file, line, condition);
    abort();
}

int owner_lab_setup(void **state)
{
    /* Counts the fixtures, to give each one a different random seed. */
    static uint64_t labs;
    struct owner_lab *lab = calloc(1, sizeof(*lab));

    must(lab != NULL);
    /*
     * Prefer a file system in memory: the tests count syncs, but need not wait
     * for a real disk.
     */
    if (!access("/dev/shm", W_OK))
        setenv("TMPDIR", "/dev/shm", 0);
    sys_fake_init(&lab->fake);
    lab->fake.seed += ++labs;
    lab->folder = folder_new();
    lab->ttl_max_ms = OWNER_TTL_MS;
    snprintf(lab->path, sizeof(lab->path), "%s/data", lab->folder);
    must(mkdir(lab->path, 0700) == 0);
    snprintf(lab->path, sizeof(lab->path), "%s/data/arbiter.db", lab->folder);
    *state = lab;
    return 0;
}

int owner_lab_teardown(void **state)
{
    struct owner_lab *lab = *state;

    owner_close(lab);
    folder_free(lab->folder);
    free(lab);
    return 0;
}

/* ---- the store ---- */

bool owner_try_open(struct owner_lab *lab)
{
    const struct hf_owner_options options = {.path = lab->path,
                                             .ttl_max_ms = lab->ttl_max_ms};

    must(!lab->store);
    lab->error = (struct hf_error){.code = HF_ERR_OK};
    return !hf_owner_open(&lab->fake.sys, &options, &lab->store, &lab->error);
}

void owner_open(struct owner_lab *lab)
{
    if (!owner_try_open(lab))
        must_failed(__FILE__, __LINE__, lab->error.text);
}

void owner_close(struct owner_lab *lab)
{
    if (lab->store)
        lab->store->ops->close(lab->store);
    lab->store = NULL;
}

void owner_restart(struct owner_lab *lab)
{
    owner_close(lab);
    owner_open(lab);
}

void owner_pass_ms(struct owner_lab *lab, int64_t ms)
{
    while (ms > 0) {
        int64_t step = ms < 200 ? ms : 200;

        must(!hf_store_next(lab->store, lab->fake.steady));
        sys_fake_pass(&lab->fake, hf_duration_ms(step));
        ms -= step;
    }
    must(!hf_store_next(lab->store, lab->fake.steady));
}

/* ---- requests ---- */

enum hf_outcome owner_run(struct owner_lab *lab,
                          struct hf_store_request *request)
{
    hf_store_submit(lab->store, request, lab->fake.steady);
    must(hf_store_next(lab->store, lab->fake.steady) == request);
    if (request->error.code)
        lab->error = request->error;
    return request->outcome;
}

hf_lease_id owner_grant(struct owner_lab *lab, int64_t ttl_ms)
{
    struct hf_store_request request = {.kind = HF_STORE_LEASE_GRANT,
                                       .ttl_ms = ttl_ms};

    must(owner_run(lab, &request) == HF_OUTCOME_COMMITTED);
    hf_store_request_clear(&request);
    return request.lease;
}

bool owner_renew(struct owner_lab *lab, hf_lease_id lease)
{
    struct hf_store_request request = {.kind = HF_STORE_LEASE_RENEW,
                                       .lease = lease};
    enum hf_outcome outcome = owner_run(lab, &request);

    must(outcome == HF_OUTCOME_COMMITTED || outcome == HF_OUTCOME_REFUSED);
    hf_store_request_clear(&request);
    return outcome == HF_OUTCOME_COMMITTED;
}

static struct hf_bytes bytes_of(const char *text)
{
    return (struct hf_bytes){.data = text, .size = strlen(text)};
}

enum hf_outcome owner_take(struct owner_lab *lab, const char *key,
                           hf_lease_id lease, uint64_t *revision)
{
    const struct hf_condition absent = {.kind = HF_IF_ABSENT,
                                        .key = bytes_of(key)};
    const struct hf_action put = {.kind = HF_DO_PUT,
                                  .key = bytes_of(key),
                                  .value = bytes_of("value"),
                                  .lease = lease};
    struct hf_branch branch = {.conditions = &absent,
                               .condition_count = 1,
                               .then = &put,
                               .then_count = 1};
    struct hf_store_request request = {
        .kind = HF_STORE_TXN, .branches = &branch, .branch_count = 1};
    enum hf_outcome outcome = owner_run(lab, &request);

    hf_store_request_clear(&request);
    if (revision)
        *revision = branch.held ? request.revision : 0;
    return outcome;
}

uint64_t owner_put(struct owner_lab *lab, const char *key, hf_lease_id lease)
{
    uint64_t revision;

    must(owner_take(lab, key, lease, &revision) == HF_OUTCOME_COMMITTED);
    must(revision != 0);
    return revision;
}

enum hf_outcome owner_delete(struct owner_lab *lab, const char *key)
{
    const struct hf_action action = {.kind = HF_DO_DELETE,
                                     .key = bytes_of(key)};
    struct hf_branch branch = {.then = &action, .then_count = 1};
    struct hf_store_request request = {
        .kind = HF_STORE_TXN, .branches = &branch, .branch_count = 1};
    enum hf_outcome outcome = owner_run(lab, &request);

    hf_store_request_clear(&request);
    return outcome;
}

bool owner_has(struct owner_lab *lab, const char *key)
{
    const struct hf_condition absent = {.kind = HF_IF_ABSENT,
                                        .key = bytes_of(key)};
    struct hf_branch branch = {.conditions = &absent, .condition_count = 1};
    struct hf_store_request request = {
        .kind = HF_STORE_TXN, .branches = &branch, .branch_count = 1};

    must(owner_run(lab, &request) == HF_OUTCOME_COMMITTED);
    hf_store_request_clear(&request);
    return !branch.held;
}

struct hf_store_request owner_now(struct owner_lab *lab)
{
    struct hf_store_request request = {.kind = HF_STORE_TXN};

    must(owner_run(lab, &request) == HF_OUTCOME_COMMITTED);
    hf_store_request_clear(&request);
    return request;
}

/* ---- files ---- */

static void run(const char *program, const char *option, const char *first,
                const char *second)
{
    pid_t pid = fork();
    int status;

    must(pid >= 0);
    if (pid == 0) {
        execlp(program, program, option, first, second, NULL);
        _exit(127);
    }
    must(waitpid(pid, &status, 0) == pid && status == 0);
}

const char *owner_data(const struct owner_lab *lab)
{
    static char path[300];

    snprintf(path, sizeof(path), "%s/data", lab->folder);
    return path;
}

void owner_empty(const char *folder)
{
    run("rm", "-rf", folder, NULL);
    must(mkdir(folder, 0700) == 0);
}

void owner_copy_over(const char *from, const char *to)
{
    char source[512];

    snprintf(source, sizeof(source), "%s/.", from);
    run("cp", "-a", source, to);
}

void owner_copy(const char *from, const char *to)
{
    owner_empty(to);
    owner_copy_over(from, to);
}
