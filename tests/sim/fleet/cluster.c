/* SPDX-License-Identifier: Apache-2.0 */
/* The members, elections and connections of simulated etcd; see cluster.h. */
#include "tests/sim/fleet/cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "store/etcd/grpc/rpc.h"
#include "tests/sim/fleet/aim.h"
#include "tests/sim/fleet/answer.h"
#include "tests/sim/fleet/contention.h"
#include "tests/sim/fleet/invariant.h"
#include "tests/sim/fleet/promise.h"

#define CALL_TIMEOUT (7 * SECOND)
#define RETRY_EVERY (100 * MS)
#define QUOTA (INT64_C(2048) * 1024 * 1024)
enum { ANSWER_MAX = 64 * 1024 * 1024 };

/* The connection of one client to one member. */
struct client_connection {
    TAILQ_ENTRY(client_connection) entry;
    struct member *member;
    struct socket *socket;
    /* NULL if the client has opened no Watch stream. */
    struct etcd_watch_stream *watches;
    int32_t watch_stream;
};

/* A read or a write that the cluster is processing. */
struct call {
    struct event event; /* Must be the first member. */
    TAILQ_ENTRY(call) entry;
    struct member *member;
    /* NULL if no client waits for the answer any more. */
    struct client_connection *connection;
    int32_t stream;
    struct etcd_request request;
    bool is_last; /* This is the last message of its stream. */
    enum {
        CALL_QUEUED, /* The member is waiting for a leader. */
        /* The call is on its way to the leader and to a majority. */
        CALL_PROPOSED,
        /* The write is in the log of a leader that has lost its majority. */
        CALL_UNDECIDED,
        CALL_LOST,
        /* The call was executed, but the member has not learned that yet. */
        CALL_EXECUTED
    } stage;
    uint64_t term;
    int64_t timeout_at;
    struct mishap mishap;
    struct etcd_status status;
    struct hf_buf answer;
};

/* ---- connectivity between members ---------------------------------------- */

static bool is_up(const struct member *member)
{
    return !member->outages && !machine_is_paused(member->machine);
}

static int64_t delay_between(const struct member *from, const struct member *to)
{
    return from == to
               ? 0
               : MS / 4 + network_link(from->machine, to->machine)->delay;
}

static bool can_talk(const struct member *a, const struct member *b,
                     int64_t delay_max)
{
    const struct link *there = network_link(a->machine, b->machine);
    const struct link *back = network_link(b->machine, a->machine);

    if (!is_up(a) || !is_up(b))
        return false;
    return a == b || (!there->cuts && !back->cuts && !there->refusals &&
                      MAX(there->delay, back->delay) <= delay_max);
}

static bool has_majority(const struct member *member, int64_t delay_max)
{
    const struct cluster *cluster = member->cluster;
    size_t count = 0;

    for (size_t i = 0; i < cluster->member_count; i++)
        count += can_talk(member, &cluster->members[i], delay_max);
    return 2 * count > cluster->member_count;
}

bool member_has_quorum(const struct member *member, int64_t delay_max)
{
    const struct member *leader = member->cluster->leader;

    return leader && can_talk(member, leader, delay_max) &&
           has_majority(leader, delay_max);
}

/*
 * Return the round-trip time from the leader to its nearest reachable follower.
 */
static int64_t quorum_time(const struct cluster *cluster)
{
    const struct member *leader = cluster->leader;
    int64_t least = cluster->member_count == 1 ? 0 : NEVER;

    for (size_t i = 0; i < cluster->member_count; i++) {
        const struct member *other = &cluster->members[i];

        if (other != leader && can_talk(leader, other, NEVER))
            least = MIN(least, delay_between(leader, other) +
                                   delay_between(other, leader));
    }
    return least;
}

/* ---- replication --------------------------------------------------------- */

static Hf__Header header_of(const struct member *member)
{
    Hf__Header header = HF__HEADER__INIT;

    header.cluster_id = member->cluster->id;
    header.member_id = member->id;
    header.revision = member->revision;
    header.raft_term = member->term;
    return header;
}

static void send_data(struct client_connection *connection, int32_t stream,
                      struct hf_buf *bytes)
{
    if (bytes->size)
        socket_send(connection->socket,
                    packet_new(PACKET_DATA, stream, bytes->data, bytes->size));
    hf_buf_clear(bytes);
}

static void send_status(struct client_connection *connection, int32_t stream,
                        struct etcd_status status)
{
    struct packet *packet = packet_new(PACKET_END, stream, NULL, 0);

    packet->status = status.code;
    packet->text = status.message;
    socket_send(connection->socket, packet);
}

static void catch_up(struct member *member)
{
    struct cluster *cluster = member->cluster;
    struct client_connection *connection;
    Hf__Header header;

    member->revision = etcd_data_revision(cluster->data);
    member->applied_index = cluster->applied_index;
    member->term = cluster->term;
    if (world.now < cluster->watches_resume_at) {
        event_set(&member->catch_up, world.now + RETRY_EVERY);
        return;
    }
    header = header_of(member);
    TAILQ_FOREACH(connection, &member->connections, entry)
    {
        struct hf_buf events = HF_BUF_INIT(ANSWER_MAX);

        if (connection->watches)
            etcd_watch_stream_send(connection->watches, cluster->data, &header,
                                   &events);
        send_data(connection, connection->watch_stream, &events);
    }
}

static void run_catch_up(struct event *event)
{
    struct member *member = (struct member *)event;

    if (member_has_quorum(member, NEVER))
        catch_up(member);
}

static void replicate(struct cluster *cluster)
{
    for (size_t i = 0; cluster->leader && i < cluster->member_count; i++) {
        struct member *member = &cluster->members[i];

        if (!event_is_set(&member->catch_up))
            event_set(&member->catch_up,
                      world.now + delay_between(cluster->leader, member) +
                          between(&cluster->random, 0, MS));
    }
}

/* ---- calls --------------------------------------------------------------- */

static void free_call(struct call *call)
{
    event_set(&call->event, NEVER);
    TAILQ_REMOVE(&call->member->cluster->calls, call, entry);
    etcd_request_clear(&call->request);
    hf_buf_clear(&call->answer);
    free(call);
}

static bool is_write(const struct call *call)
{
    return etcd_access_of(&call->request) == ETCD_WRITE;
}

static void execute(struct call *call)
{
    struct cluster *cluster = call->member->cluster;
    Hf__Header header = header_of(call->member);
    int64_t revision = etcd_data_revision(cluster->data);

    header.raft_term = cluster->term;
    etcd_data_set_time(cluster->data, world.now / MS);
    if (cluster->is_corrupt && is_write(call))
        call->status = (struct etcd_status){HF_RPC_DATA_LOSS,
                                            "etcdserver: corrupt cluster"};
    else
        call->status = etcd_data_execute(cluster->data, &header, &call->request,
                                         &call->answer);
    call->stage = CALL_EXECUTED;
    if (etcd_data_revision(cluster->data) != revision && !cluster->is_stray) {
        promises_check_commit(cluster->data);
        invariants_check_commit(cluster->data);
        if (fleet.plan.is_contention) {
            answers_check_commit(cluster->data);
            contention_check_commit(cluster->data);
        }
    }
    if (is_write(call)) {
        cluster->applied_index++;
        replicate(cluster);
    }
}

static void fail_call(struct call *call, const char *why)
{
    if (call->connection)
        send_status(call->connection, call->stream,
                    (struct etcd_status){HF_RPC_UNAVAILABLE, why});
    call->connection = NULL;
}

static void answer_call(struct call *call)
{
    catch_up(call->member);
    if (call->connection)
        send_data(call->connection, call->stream, &call->answer);
    if (call->connection && (call->is_last || call->status.code))
        send_status(call->connection, call->stream, call->status);
    free_call(call);
}

static void propose(struct call *call)
{
    struct cluster *cluster = call->member->cluster;
    int64_t takes =
        delay_between(call->member, cluster->leader) + quorum_time(cluster);

    if (is_write(call))
        takes += between(&cluster->random, cluster->commit_time / 2,
                         cluster->commit_time);
    call->stage = CALL_PROPOSED;
    call->term = cluster->term;
    event_set(&call->event, world.now + takes + call->mishap.request_delay);
    if (call->mishap.is_outcome_unknown)
        fail_call(call, "etcdserver: request timed out");
}

/*
 * Execute a proposed call if its leader still has a majority, and return true.
 * Otherwise return false: a write is then undecided or lost, and a read is
 * queued again or fails.
 */
static bool decide(struct call *call)
{
    struct cluster *cluster = call->member->cluster;

    if (cluster->leader && call->term == cluster->term &&
        has_majority(cluster->leader, NEVER)) {
        int64_t revision = etcd_data_revision(cluster->data);

        execute(call);
        if (world.now < call->mishap.lingers_until &&
            etcd_data_revision(cluster->data) == revision) {
            hf_buf_clear(&call->answer);
            call->stage = CALL_PROPOSED;
            event_set(&call->event, world.now + RETRY_EVERY);
            return true;
        }
        event_set(&call->event,
                  world.now + delay_between(cluster->leader, call->member) +
                      call->mishap.answer_delay);
        return true;
    }
    if (is_write(call))
        call->stage = call->term == cluster->term ? CALL_UNDECIDED : CALL_LOST;
    else if (one_in(&cluster->random, 2))
        call->stage = CALL_QUEUED;
    else
        fail_call(call, "etcdserver: leader changed");
    return false;
}

static void run_call(struct event *event)
{
    struct call *call = (struct call *)event;
    bool has_quorum = member_has_quorum(call->member, NEVER);

    if (call->stage == CALL_QUEUED && has_quorum && call->connection) {
        propose(call);
        return;
    }
    if (call->stage == CALL_PROPOSED && decide(call))
        return;
    if (call->stage == CALL_EXECUTED && has_quorum) {
        answer_call(call);
        return;
    }
    /*
     * A member that has not yet noticed the loss of its leader forwards the
     * write to that leader, and so the write is lost.
     */
    if (call->stage == CALL_QUEUED && is_write(call) &&
        world.now < call->member->has_leader_until)
        call->stage = CALL_LOST;
    if (world.now >= call->timeout_at && is_up(call->member))
        fail_call(call, "etcdserver: request timed out");
    if (call->connection || call->stage == CALL_UNDECIDED)
        event_set(event, world.now + RETRY_EVERY);
    else
        free_call(call);
}

/* ---- elections ----------------------------------------------------------- */

static void run_election(struct event *event)
{
    struct cluster *cluster = (struct cluster *)event;
    size_t first = (size_t)between(&cluster->random, 0, MEMBERS_MAX - 1);
    bool keeps_undecided = one_in(&cluster->random, 2);
    struct call *call;

    for (size_t i = 0; !cluster->leader && i < cluster->member_count; i++) {
        struct member *member =
            &cluster->members[(first + i) % cluster->member_count];

        if (has_majority(member, NEVER))
            cluster->leader = member;
    }
    if (!cluster->leader)
        return;
    cluster->term++;
    /*
     * A new leader restarts the TTL of every lease, and extends it by the
     * election timeout.
     */
    etcd_data_restart_leases(cluster->data, (world.now + SECOND) / MS);
    cluster->applied_index++;
    world_log(DETAIL_STORY, cluster->leader->machine->name,
              "is the leader now");
    TAILQ_FOREACH(call, &cluster->calls, entry)
    {
        if (call->stage == CALL_UNDECIDED && keeps_undecided)
            execute(call);
        else if (call->stage == CALL_UNDECIDED)
            call->stage = CALL_LOST;
    }
    cluster_notice_change(cluster);
}

static void take_packets(struct socket *socket);

void cluster_notice_change(struct cluster *cluster)
{
    if (cluster->leader && !has_majority(cluster->leader, NEVER))
        cluster->leader = NULL;
    if (!cluster->leader && !event_is_set(&cluster->election))
        event_set(&cluster->election,
                  world.now + between(&cluster->random, SECOND, 2 * SECOND));
    for (size_t i = 0; i < cluster->member_count; i++) {
        struct member *member = &cluster->members[i];
        struct client_connection *next = TAILQ_FIRST(&member->connections);

        if (member_has_quorum(member, NEVER))
            member->has_leader_until = NEVER;
        else
            member->has_leader_until =
                MIN(member->has_leader_until, world.now + SECOND);
        /* Process the packets that arrived while the member was paused. */
        while (next) {
            struct client_connection *connection = next;

            next = TAILQ_NEXT(connection, entry);
            take_packets(connection->socket);
        }
    }
    replicate(cluster);
}

/* ---- requests that a member answers without the leader ------------------- */

static void answer_status(const struct member *member, struct hf_buf *to)
{
    static char version[] = "3.6.17";
    static char no_space[] = "memberID:1 alarm:NOSPACE";
    static char corrupt[] = "memberID:1 alarm:CORRUPT";
    char *errors[2];
    Hf__StatusResponse answer = HF__STATUS_RESPONSE__INIT;
    Hf__Header header = header_of(member);

    answer.header = &header;
    answer.version = version;
    answer.leader = world.now < member->has_leader_until;
    answer.raft_term = member->term;
    answer.applied_index = member->applied_index;
    answer.errors = errors;
    if (etcd_data_has_alarm(member->cluster->data))
        errors[answer.n_errors++] = no_space;
    if (member->cluster->is_corrupt)
        errors[answer.n_errors++] = corrupt;
    answer.db_size_quota = QUOTA;
    answer.db_size_in_use = QUOTA / 100 * member->cluster->full_percent;
    etcd_frame(&answer.base, to);
}

static void answer_members(const struct member *member, struct hf_buf *to)
{
    const struct cluster *cluster = member->cluster;
    Hf__MemberListResponse answer = HF__MEMBER_LIST_RESPONSE__INIT;
    Hf__Header header = header_of(member);
    Hf__Member members[MEMBERS_MAX];
    Hf__Member *list[MEMBERS_MAX];

    for (size_t i = 0; i < cluster->member_count; i++) {
        hf__member__init(&members[i]);
        members[i].id = cluster->members[i].id;
        list[i] = &members[i];
    }
    answer.header = &header;
    answer.members = list;
    answer.n_members = cluster->member_count;
    etcd_frame(&answer.base, to);
}

/* etcd ignores a request for a progress notification while a watch lags. */
static bool is_ignored(const struct cluster *cluster,
                       const struct etcd_request *request)
{
    const Hf__WatchRequest *watch = (const void *)request->message;

    return request->method == ETCD_WATCH &&
           watch->is_case == HF__WATCH_REQUEST__IS_PROGRESS &&
           world.now < cluster->watches_resume_at;
}

static void answer_locally(struct client_connection *connection, int32_t stream,
                           const struct etcd_request *request)
{
    struct member *member = connection->member;
    struct etcd_data *data = member->cluster->data;
    struct hf_buf answer = HF_BUF_INIT(ANSWER_MAX);
    struct etcd_status status = {HF_RPC_OK, ""};
    Hf__Header header = header_of(member);

    if (request->method == ETCD_WATCH) {
        if (!connection->watches)
            connection->watches = etcd_watch_stream_new();
        connection->watch_stream = stream;
        etcd_watch_stream_take(connection->watches, data, &header,
                               (const void *)request->message, &answer);
    } else if (request->method == ETCD_STATUS) {
        answer_status(member, &answer);
    } else if (request->method == ETCD_MEMBER_LIST) {
        answer_members(member, &answer);
    } else {
        status = etcd_data_execute(data, &header, request, &answer);
    }
    send_data(connection, stream, &answer);
    if (request->method != ETCD_WATCH)
        send_status(connection, stream, status);
}

/* ---- connections --------------------------------------------------------- */

static void take_message(struct client_connection *connection, int32_t stream,
                         struct etcd_request request, bool is_last)
{
    struct cluster *cluster = connection->member->cluster;
    struct call *call;

    if (etcd_access_of(&request) == ETCD_LOCAL) {
        if (!is_ignored(cluster, &request))
            answer_locally(connection, stream, &request);
        etcd_request_clear(&request);
        return;
    }
    call = world_alloc(sizeof(*call));
    call->event.run = run_call;
    call->member = connection->member;
    call->connection = connection;
    call->stream = stream;
    call->request = request;
    call->is_last = is_last;
    call->timeout_at = world.now + CALL_TIMEOUT;
    call->mishap = aim_at_request(connection->socket->remote, &request);
    cluster->watches_resume_at =
        MAX(cluster->watches_resume_at, world.now + call->mishap.watch_delay);
    hf_buf_init(&call->answer, ANSWER_MAX);
    TAILQ_INSERT_TAIL(&cluster->calls, call, entry);
    run_call(&call->event);
}

/*
 * Process a data packet. It contains only whole gRPC messages, and its `text`
 * is the path of the method.
 */
static void take_data(struct client_connection *connection,
                      const struct packet *packet)
{
    enum etcd_method method = etcd_method_of(packet->text);
    const uint8_t *at = (const uint8_t *)packet->data;
    const uint8_t *end = at + packet->size;

    hf_assert(method != ETCD_METHODS);
    while (at < end) {
        size_t size = (size_t)at[1] << 24 | (size_t)at[2] << 16 |
                      (size_t)at[3] << 8 | at[4];
        struct etcd_request request = etcd_request_decode(method, at + 5, size);

        at += 5 + size;
        take_message(connection, packet->stream, request, at == end);
    }
}

/*
 * Detach the calls of `stream` from the connection, so that their answers are
 * discarded. If `stream` is 0, do so for all streams.
 */
static void forget_calls(struct client_connection *connection, int32_t stream)
{
    struct call *call;

    TAILQ_FOREACH(call, &connection->member->cluster->calls, entry)
    {
        if (call->connection == connection &&
            (!stream || call->stream == stream))
            call->connection = NULL;
    }
    if (!stream || stream == connection->watch_stream) {
        etcd_watch_stream_free(connection->watches);
        connection->watches = NULL;
    }
}

static void close_connection(struct client_connection *connection)
{
    forget_calls(connection, 0);
    socket_close(connection->socket);
    TAILQ_REMOVE(&connection->member->connections, connection, entry);
    free(connection);
}

static void take_packets(struct socket *socket)
{
    struct client_connection *connection = socket->owner;
    struct packet *packet;

    while (is_up(connection->member) && (packet = socket_receive(socket))) {
        enum packet_kind kind = packet->kind;

        if (kind == PACKET_DATA)
            take_data(connection, packet);
        else if (kind == PACKET_CANCEL)
            forget_calls(connection, packet->stream);
        else if (kind == PACKET_PING)
            socket_send(socket, packet_new(PACKET_PING, 0, NULL, 0));
        free(packet);
        if (kind == PACKET_CLOSED) {
            close_connection(connection);
            return;
        }
    }
}

static void accept_client(struct socket *socket)
{
    struct client_connection *connection = world_alloc(sizeof(*connection));

    connection->member = socket->machine->listener;
    connection->socket = socket;
    socket->owner = connection;
    socket->on_packet = take_packets;
    TAILQ_INSERT_TAIL(&connection->member->connections, connection, entry);
}

/* ---- members and clusters ------------------------------------------------ */

void member_stop(struct member *member)
{
    member->outages++;
    member->machine->accept = NULL;
    member->has_leader_until = 0;
    while (!TAILQ_EMPTY(&member->connections))
        close_connection(TAILQ_FIRST(&member->connections));
    cluster_notice_change(member->cluster);
}

void member_start(struct member *member)
{
    if (--member->outages)
        return;
    member->machine->accept = accept_client;
    cluster_notice_change(member->cluster);
}

static void name_cluster(struct cluster *cluster)
{
    cluster->id = hf_sim_random_next(&cluster->random) | 1;
    for (size_t i = 0; i < cluster->member_count; i++)
        cluster->members[i].id = hf_sim_random_next(&cluster->random) | 1;
}

/*
 * Install `data` and reset the Raft term and index. Both a new cluster and a
 * restored cluster begin with a short log.
 */
static void begin_log(struct cluster *cluster, struct etcd_data *data)
{
    while (!TAILQ_EMPTY(&cluster->calls))
        free_call(TAILQ_FIRST(&cluster->calls));
    etcd_data_free(cluster->data);
    cluster->data = data;
    cluster->term = 1;
    cluster->applied_index = 2 * cluster->member_count + 1;
    for (size_t i = 0; i < cluster->member_count; i++)
        catch_up(&cluster->members[i]);
}

void cluster_restore(struct cluster *cluster, const struct etcd_data *snapshot,
                     int64_t bump, bool is_renamed)
{
    cluster->was_renamed |= is_renamed;
    if (is_renamed)
        name_cluster(cluster);
    begin_log(cluster, etcd_data_copy(snapshot, bump));
    etcd_data_set_alarm(cluster->data, cluster->full_percent == 100);
}

static void add_member(struct cluster *cluster, struct machine *machine)
{
    struct member *member = &cluster->members[cluster->member_count++];

    member->catch_up.run = run_catch_up;
    member->cluster = cluster;
    member->machine = machine;
    machine->listener = member;
    machine->accept = accept_client;
    TAILQ_INIT(&member->connections);
}

void cluster_start(struct cluster *cluster, const char *name,
                   size_t member_count)
{
    snprintf(cluster->name, sizeof(cluster->name), "%s", name);
    cluster->election.run = run_election;
    cluster->random = world_random("cluster", (uint64_t)name[0]);
    cluster->commit_time = between(&cluster->random, MS, 8 * MS);
    TAILQ_INIT(&cluster->calls);
    for (size_t i = 0; i < member_count; i++)
        add_member(cluster, machine_new("etcd-%s%zu", name, i + 1));
    name_cluster(cluster);
    begin_log(cluster, etcd_data_new());
    event_set(&cluster->election, world.now);
}

void cluster_end(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->member_count; i++)
        member_stop(&cluster->members[i]);
    while (!TAILQ_EMPTY(&cluster->calls))
        free_call(TAILQ_FIRST(&cluster->calls));
    etcd_data_free(cluster->data);
}

void member_secede(struct member *member, struct cluster *stray,
                   struct etcd_data *data)
{
    member_stop(member);
    *stray = (struct cluster){
        .election.run = run_election,
        .commit_time = member->cluster->commit_time,
        .is_stray = true,
        .random.state = hf_sim_random_next(&member->cluster->random),
    };
    TAILQ_INIT(&stray->calls);
    add_member(stray, member->machine);
    name_cluster(stray);
    begin_log(stray, data);
    event_set(&stray->election, world.now);
}

void member_rejoin(struct member *member, struct cluster *stray)
{
    cluster_end(stray);
    event_set(&stray->election, NEVER);
    event_set(&stray->members[0].catch_up, NEVER);
    member->machine->listener = member;
    member_start(member);
}
