/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks which hosts have a healthy path to the store; see paths.h.
 *
 * A path is healthy if the host can reach an arbiter that can reach a quorum of
 * etcd.
 */
#include "tests/sim/fleet/paths.h"

#include <sys/param.h>

/* A link is healthy if its delay in each direction is at most this long. */
#define DELAY_MAX (400 * MS)
/*
 * How long an arbiter gets to recover after a change. It switches away from an
 * unresponsive member after 2 s, or after up to 8 s if etcd has been slow.
 */
#define SETTLE (12 * SECOND)
/*
 * How long the arbiters get to notice that the store accepts requests again, or
 * that an overload or a move of keys between clusters has ended.
 */
#define RECOVER (6 * SECOND)

/*
 * When each server, and each link from a host to a server, was last seen to be
 * unhealthy or to change.
 */
static int64_t server_bad_at[SERVERS_MAX];
static int64_t link_bad_at[HOSTS_MAX][SERVERS_MAX];
static int64_t fault_seen_at;
static bool is_connected[SERVERS_MAX];

static struct {
    int count;
    int64_t ended_at;
} allowances[MAY_STOP_JOBS + 1];

static bool is_link_good(const struct machine *a, const struct machine *b)
{
    const struct link *there = network_link(a, b);
    const struct link *back = network_link(b, a);

    return !there->cuts && !back->cuts && !there->refusals &&
           MAX(there->delay, back->delay) <= DELAY_MAX;
}

static bool reaches_quorum(const struct server *server,
                           const struct cluster *cluster)
{
    size_t reached = 0;

    for (size_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];

        reached += is_link_good(server->machine, member->machine) &&
                   member_has_quorum(member, DELAY_MAX);
    }
    /* An arbiter believes a new cluster id only if most members show it. */
    return reached > (cluster->was_renamed ? cluster->member_count / 2 : 0);
}

bool paths_is_connected(const struct server *server)
{
    if (!server->is_serving || server->settings != RIGHT_SETTINGS ||
        machine_is_paused(server->machine) ||
        server->disk.write_time > DELAY_MAX)
        return false;
    for (size_t i = 0; i < fleet.plan.cluster_count; i++) {
        if (!reaches_quorum(server, &fleet.clusters[i]))
            return false;
    }
    return true;
}

static void sample_links(void)
{
    for (size_t a = 0; a < world.machine_count; a++) {
        for (size_t b = 0; b < world.machine_count; b++) {
            const struct link *link =
                network_link(&world.machines[a], &world.machines[b]);

            if (link->cuts || link->refusals || link->delay)
                fault_seen_at = world.now;
        }
    }
}

void paths_sample(void)
{
    sample_links();
    for (size_t s = 0; s < fleet.plan.server_count; s++) {
        is_connected[s] = paths_is_connected(&fleet.servers[s]);
        if (!is_connected[s])
            server_bad_at[s] = world.now;
        for (size_t h = 0; h < fleet.plan.host_count; h++) {
            const struct host *host = &fleet.hosts[h];

            if (host->is_revoked || machine_is_paused(host->machine) ||
                !is_link_good(host->machine, fleet.servers[s].machine))
                link_bad_at[h][s] = world.now;
        }
    }
}

static bool is_member(const struct machine *machine)
{
    return machine &&
           machine->index < fleet.plan.cluster_count * fleet.plan.member_count;
}

void paths_changed(const struct machine *a, const struct machine *b)
{
    bool is_within_etcd = is_member(a) && (!b || is_member(b));

    for (size_t s = 0; s < fleet.plan.server_count; s++) {
        const struct machine *server = fleet.servers[s].machine;

        if (is_within_etcd || (a == server && (!b || is_member(b))))
            server_bad_at[s] = world.now;
        for (size_t h = 0; h < fleet.plan.host_count; h++) {
            if (a == fleet.hosts[h].machine && (!b || b == server))
                link_bad_at[h][s] = world.now;
        }
    }
}

void paths_begin_allowance(enum allowance allowance)
{
    for (enum allowance each = MAY_REFUSE; each <= allowance; each++)
        allowances[each].count++;
}

void paths_end_allowance(enum allowance allowance)
{
    for (enum allowance each = MAY_REFUSE; each <= allowance; each++) {
        allowances[each].count--;
        allowances[each].ended_at = world.now;
    }
}

/*
 * Return the time from which the path from `host` through one server counts as
 * healthy. The result may be in the future.
 */
static int64_t healthy_since(const struct host *host, size_t server)
{
    /*
     * A link counts as healthy only two seconds after it has recovered, because
     * TCP may take that long to retransmit.
     */
    return MAX(server_bad_at[server] + SETTLE,
               link_bad_at[host - fleet.hosts][server] + 2 * SECOND);
}

int64_t paths_reachable_since(const struct host *host)
{
    int64_t since = NEVER;

    for (size_t s = 0; s < fleet.plan.server_count; s++)
        since = MIN(since, healthy_since(host, s));
    return since <= world.now ? since : NEVER;
}

int64_t paths_fault_free_since(void)
{
    int64_t since = fault_seen_at + SETTLE;

    for (size_t h = 0; h < fleet.plan.host_count; h++) {
        since = MAX(since, paths_promised_since(&fleet.hosts[h], MAY_REFUSE));
        for (size_t s = 0; s < fleet.plan.server_count; s++)
            since = MAX(since, healthy_since(&fleet.hosts[h], s));
    }
    return since;
}

int64_t paths_promised_since(const struct host *host, enum allowance allowance)
{
    if (allowances[allowance].count)
        return NEVER;
    return MAX(paths_reachable_since(host),
               allowances[allowance].ended_at + RECOVER);
}

bool paths_has_working_server(void)
{
    for (size_t s = 0; s < fleet.plan.server_count; s++) {
        if (is_connected[s])
            return !allowances[MAY_STOP_JOBS].count;
    }
    return false;
}
