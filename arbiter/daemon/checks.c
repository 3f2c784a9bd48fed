/* SPDX-License-Identifier: Apache-2.0 */
/* The checks of the service that only the daemon can make; see checks.h. */
#include "arbiter/daemon/checks.h"

#include <stdio.h>

#include "arbiter/config/paths.h"
#include "arbiter/daemon/daemon.h"
#include "arbiter/daemon/store.h"
#include "arbiter/identity/identity.h"
#include "base/duration.h"
#include "base/words.h"

enum { SNAPSHOT_OLD_S = 2 * 3600 }; /* four periods of the snapshot timer */

static void check_certificates(const struct daemon *daemon,
                               struct hf_health *health)
{
    int64_t expires = hf_tls_expires(daemon->tls);

    if (hf_is_short_lived(hf_tls_issued(daemon->tls), expires) &&
        expires > health->now_ms / 1000)
        hf_health_add(health, HF_CHECK_CERTIFICATE, "", HF_CHECK_OK, "",
                      "the arbiter's certificate is short-lived, and valid");
    else
        hf_health_add_expiry(
            health, HF_CHECK_CERTIFICATE, "", "the arbiter's certificate",
            expires,
            arbiter_has_own_tls(daemon->options)
                ? "restart that arbiter, which renews it"
                : "replace the file tls.certificate of that arbiter");
    hf_health_add_expiry(health, HF_CHECK_CA, "",
                         "a CA of the arbiters and hosts",
                         hf_tls_ca_expires(daemon->tls),
                         "replace it, or remove it if it is unused: see "
                         "\"Rotate the CA\" in operations.md");
    hf_health_add(health, HF_CHECK_HOSTS, "",
                  daemon->expiry.count ? HF_CHECK_WARNING : HF_CHECK_OK,
                  "lockctl host ls and the arbiter's log name them; run "
                  "lockctl host renew there",
                  "hosts whose certificates expire within 30 days: %zu",
                  daemon->expiry.count);
    hf_health_defer(health, HF_CHECK_HOSTS, "");
}

static void check_backup(const struct daemon *daemon, struct hf_health *health)
{
    int64_t sent = (int64_t)arbiter_stamp_time(daemon->options, "backup");
    int64_t age = health->now_ms / 1000 - sent;

    if (!sent)
        hf_health_add(health, HF_CHECK_BACKUP, "", HF_CHECK_WARNING,
                      "see \"Back up the servers\" in operations.md, and "
                      "journalctl -u holdfast-snapshot there",
                      "no backup has left this server");
    else
        hf_health_add(health, HF_CHECK_BACKUP, "",
                      age > SNAPSHOT_OLD_S ? HF_CHECK_WARNING : HF_CHECK_OK,
                      "see journalctl -u holdfast-snapshot there",
                      "the last backup left this server %s ago",
                      hf_duration_print(hf_duration_ms(age * 1000)).text);
    if (!sent)
        hf_health_defer(health, HF_CHECK_BACKUP, "");
}

/* The checks "snapshot" and "backup". A backup needs a snapshot, so it is
 * checked only if there is a recent one: one cause raises one alert. */
static void check_snapshot(const struct daemon *daemon,
                           struct hf_health *health)
{
    int64_t saved = (int64_t)arbiter_stamp_time(daemon->options, "snapshot");
    int64_t age = health->now_ms / 1000 - saved;

    if (!saved)
        hf_health_add(health, HF_CHECK_SNAPSHOT, "", HF_CHECK_WARNING,
                      "run systemctl start holdfast-snapshot there",
                      "this server has never saved a snapshot of etcd");
    else
        hf_health_add(health, HF_CHECK_SNAPSHOT, "",
                      age > SNAPSHOT_OLD_S ? HF_CHECK_WARNING : HF_CHECK_OK,
                      "see journalctl -u holdfast-snapshot there",
                      "this server's last snapshot of etcd is %s old",
                      hf_duration_print(hf_duration_ms(age * 1000)).text);
    if (!saved)
        hf_health_defer(health, HF_CHECK_SNAPSHOT, "");
    else if (age <= SNAPSHOT_OLD_S)
        check_backup(daemon, health);
}

static void check_issuer(const struct arbiter_oidc *issuer,
                         struct hf_health *health)
{
    const char *name = issuer->options.name;
    const char *prefix = *name ? HF_POD_PREFIX : "oidc";
    size_t used = strlen(health->issuers);

    snprintf(health->issuers + used, sizeof(health->issuers) - used, "%s%s%s",
             used ? "," : "", prefix, name);
    hf_health_add(health, HF_CHECK_ISSUER, "",
                  issuer->has_failed ? HF_CHECK_WARNING : HF_CHECK_OK,
                  "its tokens are refused, or will be within an hour; see the "
                  "log of that arbiter",
                  "%s%s%s", prefix, name,
                  issuer->has_failed ? " is unreachable" : "");
}

static void check_reload(const struct daemon *daemon, struct hf_health *health)
{
    bool has_failed = false;

    for (size_t i = 0; i < RELOAD_KINDS; i++)
        has_failed |= daemon->has_reload_failed[i];
    hf_health_add(health, HF_CHECK_RELOAD, "",
                  has_failed ? HF_CHECK_WARNING : HF_CHECK_OK,
                  "it may not start with them: correct what arbiter --check or "
                  "the log names, and reload it",
                  "%s",
                  has_failed ? "the arbiter could not load changed files"
                             : "no file was rejected");
}

/* Idle connections do not count, because the server closes them to make room.
 */
static void check_connections(const struct daemon *daemon,
                              struct hf_health *health)
{
    struct hf_server_count count;
    unsigned int used;

    hf_server_count(daemon->server, &count);
    used = count.connections - count.idle;
    if (hf_health_is_near(used, daemon->connections_max))
        hf_health_add(health, HF_CHECK_LIMITS, "", HF_CHECK_WARNING,
                      "raise --connections and LimitNOFILE, or add an arbiter",
                      "this arbiter uses %u of its %u connections", used,
                      daemon->connections_max);
}

/* The setting "arbiters" names proxies if it lacks this arbiter's address. */
static const char *proxy_addresses(const struct arbiter_options *options)
{
    if (options->arbiters && options->address &&
        hf_word_index(options->arbiters, ",", options->address) < 0)
        return options->arbiters;
    return "";
}

void daemon_run_checks(struct arbiter_platform *platform,
                       struct hf_health *health)
{
    const struct daemon *daemon = (const struct daemon *)platform;
    const struct arbiter_options *options = daemon->options;
    const char *address = options->address;
    struct arbiter_address own;
    struct hf_error error;

    if (daemon->is_on_etcd) {
        check_snapshot(daemon, health);
        hf_health_add_expiry(
            health, HF_CHECK_ETCD_CLIENT, "",
            "the arbiter's certificate for etcd",
            arbiter_cluster_certificate_expires(daemon->stores[0].store),
            "see \"Renew the certificates of etcd\" in operations.md");
    }
    if (daemon->tls) {
        check_certificates(daemon, health);
    } else {
        hf_health_add_off(health, HF_CHECK_CERTIFICATE, "");
        hf_health_add_off(health, HF_CHECK_CA, "");
        hf_health_add_off(health, HF_CHECK_HOSTS, "");
    }
    hf_health_add_off(health, HF_CHECK_ISSUER, "");
    for (size_t i = 0; i < daemon->issuers.count; i++)
        check_issuer(daemon->issuers.at[i], health);
    check_reload(daemon, health);
    check_connections(daemon, health);
    peers_check(daemon->peers, proxy_addresses(options), health);
    if (!address && !arbiter_public_address(options, &own, &error))
        address = own.name;
    if (address)
        hf_health_set_own_server(health, address);
    if (address && !daemon->peers)
        hf_health_add_server(health, address, "", NULL, NULL);
}
