/* SPDX-License-Identifier: Apache-2.0 */
/* Runs `lockctl jobs` and `lockaudit who` in the simulator; see tools.h. */
#include "tests/sim/fleet/tools.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/call.h"
#include "client/remote/arbiters.h"
#include "client/remote/remote.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/operand.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/crontab/user_jobs.h"
#include "cmd/lockctl/read/other_users.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/task.h"

/* ---- a transport whose calls block --------------------------------------- */

/*
 * A transport whose `submit` blocks the task until the answer has arrived. The
 * answer is then ready when hf_call asks for it, so hf_call never waits in the
 * real poll(2).
 */
struct blocking {
    struct hf_transport transport; /* Must be the first member. */
    struct tool_place place;
    struct hf_transport *remote;
    struct hf_request *answered;
};

static void submit(struct hf_transport *transport, struct hf_request *request,
                   struct hf_time now, struct hf_wall wall)
{
    struct blocking *blocking = (struct blocking *)transport;

    (void)now;
    (void)wall;
    if (!transport_call(blocking->place.host->machine, blocking->remote,
                        request) &&
        !request->error.code)
        (void)hf_error_set(&request->error, HF_ERR_UNAVAILABLE, "killed");
    blocking->answered = request;
}

static struct hf_request *next(struct hf_transport *transport,
                               struct hf_time now, struct hf_wall wall)
{
    (void)now;
    (void)wall;
    return ((struct blocking *)transport)->answered;
}

static int no_fd(struct hf_transport *transport)
{
    (void)transport;
    return -1;
}

static void close_blocking(struct hf_transport *transport)
{
    struct blocking *blocking = (struct blocking *)transport;

    blocking->remote->ops->close(blocking->remote);
    free(blocking);
}

static struct hf_http_client *connect_from(struct tool_place place)
{
    if (!place.only)
        return http_client_new(place.host);
    return place.only->machine == place.host->machine
               ? http_client_local(place.only)
               : http_client_to(place.host, place.only);
}

static struct hf_transport *open_blocking(struct tool_place place)
{
    static const struct hf_transport_ops ops = {
        .submit = submit, .next = next, .fd = no_fd, .close = close_blocking};
    struct blocking *blocking = world_alloc(sizeof(*blocking));
    struct hf_http_client *client = connect_from(place);

    blocking->transport =
        (struct hf_transport){.ops = &ops, .name = "the fleet"};
    blocking->place = place;
    blocking->remote = transport_new(place.host->machine, client);
    return &blocking->transport;
}

/* ---- replacements for client/remote/arbiters.c
 * ---------------------------------- */

size_t hf_arbiters_count(const struct hf_transport *transport)
{
    const struct blocking *blocking = (const struct blocking *)transport;

    return blocking->place.only ? 1 : fleet.plan.server_count;
}

size_t hf_arbiters_current(const struct hf_transport *transport)
{
    const struct blocking *blocking = (const struct blocking *)transport;
    size_t address = hf_remote_http(blocking->remote)->endpoints.current;

    return (blocking->place.host->first_server + address) %
           fleet.plan.server_count;
}

enum hf_err hf_arbiters_open(struct hf_sys *sys,
                             const struct hf_transport *transport, size_t index,
                             struct hf_transport **one, struct hf_error *error)
{
    const struct blocking *blocking = (const struct blocking *)transport;

    (void)sys;
    (void)error;
    *one = open_blocking(
        (struct tool_place){blocking->place.host, &fleet.servers[index]});
    return HF_ERR_OK;
}

/* ---- replacements for the rest of lockctl -------------------------------- */

static bool has_said_incomplete;

static struct machine *machine_of(struct hf_sys *sys)
{
    return ((struct tool *)sys)->place.host->machine;
}

static struct hf_time read_steady(struct hf_sys *sys)
{
    return machine_steady(machine_of(sys));
}

static struct hf_wall read_wall(struct hf_sys *sys)
{
    return machine_wall(machine_of(sys));
}

static int read_random(struct hf_sys *sys, void *to, size_t size)
{
    return machine_of(sys)->sys.random(&machine_of(sys)->sys, to, size);
}

void tool_open(struct tool *tool, struct tool_place place)
{
    *tool = (struct tool){.ctl = {.sys = {.steady = read_steady,
                                          .wall = read_wall,
                                          .random = read_random},
                                  .transport = open_blocking(place),
                                  .out = HF_BUF_INIT(1 << 20),
                                  .since_ms = 86400000},
                          .place = place};
}

void tool_close(struct tool *tool)
{
    hf_buf_clear(&tool->ctl.out);
    close_blocking(tool->ctl.transport);
}

void lockctl_await_http(struct lockctl *ctl, struct hf_http_client *http,
                        struct hf_http_call *call, struct hf_time until)
{
    int64_t limit = machine_when(machine_of(&ctl->sys), until);

    while (call->conn && world.now < limit && !task_is_killed()) {
        task_wait(limit);
        http->ops->run(http, read_steady(&ctl->sys));
    }
    if (!call->conn)
        return;
    http->ops->cancel(http, call);
    (void)hf_error_set(&call->error, HF_ERR_UNAVAILABLE, "timed out");
}

enum hf_err lockctl_open(struct lockctl *ctl, bool read_only,
                         struct hf_error *error)
{
    (void)ctl;
    (void)read_only;
    (void)error;
    return HF_ERR_OK;
}

void lockctl_close(struct lockctl *ctl)
{
    (void)ctl;
}

enum hf_err lockctl_call(struct lockctl *ctl, struct hf_request *request,
                         struct hf_error *error)
{
    return hf_call(&ctl->sys, ctl->transport, request, error);
}

void lockctl_address(const struct lockctl *ctl, struct hf_request *request)
{
    (void)ctl;
    (void)request;
}

void lockctl_begin_json(struct lockctl *ctl, struct hf_json *json)
{
    hf_json_begin_line(json, &ctl->out);
}

void lockctl_note(const char *format, ...)
{
    has_said_incomplete |= strstr(format, "may be missing") ||
                           strstr(format, "past runs") ||
                           strstr(format, "may be incomplete");
}

int lockctl_fail(const struct hf_error *error)
{
    return hf_err_status(error->code);
}

int lockctl_failf(enum hf_err code, const char *format, ...)
{
    (void)format;
    return hf_err_status(code);
}

enum hf_err operand_key(struct lockctl *ctl, const char *operand,
                        char key[HF_KEY_SIZE], struct hf_error *error)
{
    (void)ctl;
    return hf_key_complete(operand, key, error);
}

enum hf_err operand_keys(struct lockctl *ctl, const char *operand,
                         char key[HF_KEY_SIZE], bool *is_exact_key,
                         struct hf_error *error)
{
    *is_exact_key = true;
    return operand_key(ctl, operand, key, error);
}

void others_read(struct lockctl *ctl, others_read_fn *reader,
                 struct history *history)
{
    (void)ctl;
    (void)reader;
    (void)history;
}

void others_read_if_new(struct lockctl *ctl, uid_t uid, others_read_fn *reader,
                        struct history *history)
{
    (void)ctl;
    (void)uid;
    (void)reader;
    (void)history;
}

bool others_are_included(const struct lockctl *ctl)
{
    (void)ctl;
    return false;
}

/* ---- the machine of lockctl has no crontabs ------------------------------ */

struct user_jobs user_jobs_model(struct lockctl *ctl)
{
    (void)ctl;
    return (struct user_jobs){.count = 0};
}

enum hf_err host_jobs_read(struct host_jobs *all, const struct user_jobs *model,
                           struct hf_error *error)
{
    (void)model;
    (void)error;
    *all = (struct host_jobs){.count = 0};
    return HF_ERR_OK;
}

const struct user_jobs *host_jobs_of(const struct host_jobs *all, uid_t uid)
{
    (void)all;
    (void)uid;
    return NULL;
}

void host_jobs_clear(struct host_jobs *all)
{
    (void)all;
}

const struct job_origin *user_jobs_origin(const struct user_jobs *jobs,
                                          const char *key)
{
    (void)jobs;
    (void)key;
    abort();
}

struct phrase crontab_where(const struct crontab_line *line)
{
    (void)line;
    abort();
}

void cron_host_zone(int64_t now_ms, char to[HF_ZONE_TEXT_SIZE])
{
    (void)now_ms;
    (void)to;
    abort();
}

/* ---- the commands -------------------------------------------------------- */

struct jobs_result tools_jobs(struct tool_place place, const char *key,
                              bool is_check)
{
    static const struct hf_command command = {.id = LOCKCTL_JOBS};
    char operand[HF_KEY_SIZE];
    char *operands[] = {operand, NULL};
    struct jobs_result result;
    struct tool tool;
    struct lockctl *ctl = &tool.ctl;

    tool_open(&tool, place);
    ctl->options =
        (struct lockctl_options){.is_json = true, .is_check = is_check};
    ctl->opts = (struct hf_opts){
        .command = &command, .operands = operands, .operand_count = 1};
    snprintf(operand, sizeof(operand), "%s", key);
    has_said_incomplete = false;
    result.status = lockctl_jobs(ctl);
    result.output = json_loadb(ctl->out.data, ctl->out.size, 0, NULL);
    result.says_incomplete = has_said_incomplete;
    world_log(DETAIL_STORY, place.host->machine->name,
              "jobs%s %s at %s: %d%s %s", is_check ? " --check" : "", key,
              place.only ? place.only->machine->name : "all", result.status,
              result.says_incomplete ? ", incomplete" : "",
              world.detail == DETAIL_VERBOSE && ctl->out.size ? ctl->out.data
                                                              : "");
    tool_close(&tool);
    return result;
}

enum hf_who_answer tools_who(struct tool_place place, const char *key,
                             struct hf_spans *spans)
{
    struct machine *machine = place.host->machine;
    struct hf_source source = {.spans = spans,
                               .sys = &machine->sys,
                               .transport = open_blocking(place),
                               .is_exact_key = true,
                               .now_ms = machine_wall(machine).ns / MS,
                               .window = &spans->window,
                               .needs_certainty = true};
    enum hf_who_answer answer = HF_WHO_UNKNOWN;
    struct hf_error error;

    snprintf(source.key, sizeof(source.key), "%s", key);
    if (!hf_source_read(&source, &error))
        answer = hf_who_decide(&source);
    close_blocking(source.transport);
    return answer;
}

void tools_last_runs(struct tool_place place, const char *key,
                     struct hf_request *request)
{
    struct hf_transport *transport = open_blocking(place);
    const struct machine *machine = place.host->machine;

    *request = (struct hf_request){
        .kind = HF_REQUEST_TRAIL, .exact_key = true, .in.trail.last = 5};
    snprintf(request->key, sizeof(request->key), "%s", key);
    submit(transport, request, machine_steady(machine), machine_wall(machine));
    close_blocking(transport);
}
