/* SPDX-License-Identifier: Apache-2.0 */
#include "arbiter/class_drift.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "arbiter/arbiter.h"
#include "service/class_file.h"

#define PATH "arbiter/classes"
#define EVERY hf_span_ms(2000)
enum { ITEM_SIZE = 256 };

static uint64_t hash_of(const struct hf_buf *text)
{
    static const uint8_t key[HF_SIPHASH_KEY_SIZE] = {0};

    return hf_siphash(key, text->data, text->size);
}

/* Names are cut so that the most classes still fit into a record. */
static void describe(const struct arbiter *arbiter, struct hf_buf *to)
{
    const char *listen =
        arbiter->drift.listen ? arbiter->drift.listen : "its default socket";
    char host[HF_HOST_SIZE] = "";

    (void)gethostname(host, sizeof(host) - 1);
    (void)hf_buf_printf(to, "%s (%.*s)", host, (int)strcspn(listen, ","),
                        listen);
    for (size_t i = 0; i < arbiter->classes.known.count; i++) {
        const struct hf_class *class = arbiter->classes.list[i];
        struct hf_buf rules;

        hf_buf_init(&rules, HF_STORE_VALUE_BYTES_MAX);
        for (const struct hf_class_field *field = hf_class_fields; field->path;
             field++)
            if (field->kind != HF_CLASS_FIELD_LATER) {
                (void)hf_buf_add_str(&rules, field->path);
                (void)hf_class_field_print(field, class, &rules);
            }
        (void)hf_buf_printf(to, ",%.48s=%08x", class->name,
                            (unsigned)hash_of(&rules));
        hf_buf_clear(&rules);
    }
}

/* `item` is "CLASS=DIGEST". */
static bool has_class(const char *list, const char *item)
{
    char one[ITEM_SIZE];

    while (hf_map_next(&list, one, sizeof(one)))
        if (strncmp(one, item, strcspn(item, "=") + 1) == 0)
            return true;
    return false;
}

static void warn(const char *who, const char *item, const char *how)
{
    arbiter_log(ARBITER_WARNING,
                "class %.*s %s the arbiter on %s; give all arbiters the same "
                "class files",
                (int)strcspn(item, "="), item, how, who);
}

static void compare(const char *ours, const char *theirs)
{
    char item[ITEM_SIZE];
    char who[ITEM_SIZE];

    if (!hf_map_next(&theirs, who, sizeof(who)) ||
        !hf_map_next(&ours, item, sizeof(item)) || strcmp(who, item) == 0)
        return;
    for (const char *at = ours; hf_map_next(&at, item, sizeof(item));)
        if (!hf_map_lists(theirs, item))
            warn(who, item,
                 has_class(theirs, item) ? "has other rules at"
                                         : "is unknown to");
    while (hf_map_next(&theirs, item, sizeof(item)))
        if (!has_class(ours, item))
            warn(who, item, "is unknown here, but known to");
}

static void take_answer(struct arbiter_drift *drift)
{
    const struct hf_action_result *found = drift->branch.results;
    char *theirs;

    drift->is_asked = false;
    if (drift->request.outcome != HF_OUTCOME_COMMITTED)
        return;
    drift->published = hash_of(&drift->ours);
    if (!found->record_count || (found->records->changed == drift->seen &&
                                 drift->branch.then_count == 1))
        return;
    drift->seen = found->records->changed;
    theirs = strndup(found->records->value.data, found->records->value.size);
    if (theirs)
        compare(drift->ours.data, theirs);
    free(theirs);
}

struct hf_time arbiter_drift_tick(struct arbiter *arbiter)
{
    const struct hf_bytes path = {PATH, sizeof(PATH) - 1};
    struct hf_service *service = arbiter->shards->service;
    struct arbiter_drift *drift = &arbiter->drift;

    if (!arbiter->has_cluster || hf_service_has_aside(service))
        return HF_TIME_NEVER;
    if (drift->is_asked)
        take_answer(drift);
    if (!hf_time_reached(drift->next_at, arbiter->now))
        return drift->next_at;
    drift->next_at = hf_time_add(arbiter->now, EVERY);
    arbiter_drift_clear(drift);
    hf_buf_init(&drift->ours, HF_STORE_VALUE_BYTES_MAX);
    describe(arbiter, &drift->ours);
    if (drift->ours.failed)
        return drift->next_at;
    drift->actions[0] = (struct hf_action){.kind = HF_DO_GET, .key = path};
    drift->actions[1] =
        (struct hf_action){.kind = HF_DO_PUT,
                           .key = path,
                           .value = {drift->ours.data, drift->ours.size}};
    drift->branch = (struct hf_branch){
        .then = drift->actions,
        .then_count = drift->published == hash_of(&drift->ours) ? 1 : 2};
    drift->request = (struct hf_store_request){
        .kind = HF_STORE_TXN, .branches = &drift->branch, .branch_count = 1};
    drift->is_asked = true;
    hf_service_aside(service, &drift->request, arbiter->now);
    return arbiter->now;
}

void arbiter_drift_clear(struct arbiter_drift *drift)
{
    hf_store_request_clear(&drift->request);
    hf_buf_clear(&drift->ours);
}
