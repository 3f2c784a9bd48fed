/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the results of the checks of the service; see health.h. */
#include "api/health.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

static const char *const level_names[] = {"ok", "warning", "critical", NULL};

static const struct hf_field check_fields[] = {
    HF_FIELD(struct hf_check, name, TEXT, ALWAYS),
    HF_FIELD(struct hf_check, cluster, TEXT, ALWAYS),
    HF_FIELD_NAMES(struct hf_check, level, ALWAYS, level_names),
    HF_FIELD(struct hf_check, text, TEXT, ALWAYS),
    HF_FIELD(struct hf_check, found, TEXT, ALWAYS),
    HF_FIELD(struct hf_check, remedy, TEXT, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS};

static const struct hf_field server_fields[] = {
    HF_FIELD(struct hf_server_health, name, TEXT, ALWAYS),
    HF_FIELD(struct hf_server_health, cluster, TEXT, ALWAYS),
    HF_FIELD(struct hf_server_health, healthy, BOOL, ALWAYS),
    HF_FIELD(struct hf_server_health, text, TEXT, ALWAYS),
    HF_FIELD_IGNORE_OTHERS};

const struct hf_field hf_health_fields[] = {
    HF_FIELD(struct hf_health, now_ms, I64, ALWAYS),
    HF_FIELD_LIST_AS("checks", struct hf_health, checks, check_count, ALWAYS,
                     check_fields),
    HF_FIELD_LIST_AS("servers", struct hf_health, servers, server_count, ALWAYS,
                     server_fields),
    HF_FIELD_IGNORE_OTHERS};

/* Append `clause` to the string `to`, after a semicolon unless `to` is empty. A
 * text that is cut ends with "...". */
static void add_clause(char *to, size_t size, const char *clause)
{
    size_t used = strlen(to);

    if (snprintf(to + used, size - used, "%s%s", used ? "; " : "", clause) >=
        (int)(size - used))
        memcpy(to + size - sizeof("..."), "...", sizeof("..."));
}

/* Find or create the entry of a check. Returns NULL if out of memory. */
static struct hf_check *check_of(struct hf_health *health, const char *name,
                                 const char *cluster)
{
    struct hf_check *check;

    for (size_t i = 0; i < health->check_count; i++) {
        check = &health->checks[i];
        if (!strcmp(check->name, name) && !strcmp(check->cluster, cluster))
            return check;
    }
    if (!HF_ARRAY_RESERVE(health->checks, health->check_count,
                          health->check_capacity)) {
        health->is_incomplete = true;
        return NULL;
    }
    check = &health->checks[health->check_count++];
    *check = (struct hf_check){.level = HF_CHECK_OK};
    snprintf(check->name, sizeof(check->name), "%s", name);
    snprintf(check->cluster, sizeof(check->cluster), "%s", cluster);
    return check;
}

void hf_health_add(struct hf_health *health, const char *name,
                   const char *cluster, enum hf_check_level level,
                   const char *remedy, const char *format, ...)
{
    struct hf_check *check = check_of(health, name, cluster);
    char found[sizeof(check->found)];
    va_list args;

    if (!check || level < check->level)
        return;
    if (level > check->level) {
        check->level = level;
        check->found[0] = '\0';
        snprintf(check->remedy, sizeof(check->remedy), "%s", remedy);
    }
    va_start(args, format);
    (void)vsnprintf(found, sizeof(found), format, args);
    va_end(args);
    add_clause(check->found, sizeof(check->found), found);
    snprintf(check->text, sizeof(check->text), "%s%s%s", check->found,
             check->remedy[0] ? "; " : "", check->remedy);
}

void hf_health_add_expiry(struct hf_health *health, const char *name,
                          const char *cluster, const char *what,
                          int64_t expires, const char *remedy)
{
    int64_t left = expires - health->now_ms / 1000;
    long long days = left / 86400;

    if (expires <= 0)
        return;
    if (left <= 0)
        hf_health_add(health, name, cluster, HF_CHECK_CRITICAL, remedy,
                      "%s has expired", what);
    else
        hf_health_add(health, name, cluster,
                      left < HF_EXPIRES_SOON_S ? HF_CHECK_WARNING : HF_CHECK_OK,
                      remedy, "%s expires in %lld day%s", what, days,
                      days == 1 ? "" : "s");
}

static void add_trouble(struct hf_server_health *server, const char *trouble)
{
    if (!trouble || strstr(server->text, trouble))
        return;
    if (server->healthy)
        server->text[0] = '\0';
    server->healthy = false;
    add_clause(server->text, sizeof(server->text), trouble);
}

void hf_health_add_server(struct hf_health *health, const char *address,
                          const char *cluster, const char *trouble)
{
    struct hf_server_health added = {.healthy = true, .text = "up"};
    const char *port = strrchr(address, ':');
    struct hf_server_health *servers = health->servers;
    bool is_listed = false;

    snprintf(added.name, sizeof(added.name), "%.*s",
             port ? (int)(port - address) : (int)strlen(address), address);
    for (size_t i = 0; i < health->server_count; i++) {
        if (!strcmp(servers[i].name, added.name) &&
            (!*cluster || !strcmp(servers[i].cluster, cluster))) {
            add_trouble(&servers[i], trouble);
            is_listed = true;
        }
    }
    if (is_listed)
        return;
    if (!HF_ARRAY_RESERVE(health->servers, health->server_count,
                          health->server_capacity)) {
        health->is_incomplete = true;
        return;
    }
    snprintf(added.cluster, sizeof(added.cluster), "%s", cluster);
    add_trouble(&added, trouble);
    health->servers[health->server_count++] = added;
}

void hf_health_clear(struct hf_health *health)
{
    free(health->checks);
    free(health->servers);
    *health = (struct hf_health){.now_ms = 0};
}
