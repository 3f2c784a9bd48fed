/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the harm that other classes would do; see hf_core_object. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/utf8.h"
#include "base/words.h"
#include "core/access/access.h"
#include "core/op.h"

struct review {
    const struct hf_core_classes *present;
    const struct hf_core_classes *next;
    const struct hf_cron_index *lists;
    struct hf_policy_out *to;
    size_t capacity;
    bool has_failed; /* Memory ran out. */
};

static void object(struct review *review, struct hf_policy_objection *objection)
{
    struct hf_policy_out *to = review->to;

    if (to->objection_total++ >= HF_POLICY_OBJECTIONS_MAX)
        return;
    hf_utf8_replace_invalid(objection->why);
    if (HF_ARRAY_RESERVE(to->objections, to->objection_count, review->capacity))
        to->objections[to->objection_count++] = *objection;
    else
        review->has_failed = true;
}

/* ---- reservations -------------------------------------------------------- */

/* Whether a pattern of `a` matches all keys of a pattern of `b`. */
static bool covers_some(const struct hf_class *a, const struct hf_class *b)
{
    return hf_names_match(a->reserves, b->reserves);
}

/* Whether `a` lets other clients lock keys that `b` keeps for its own. */
static bool intrudes(const struct hf_class *a, const struct hf_class *b)
{
    return a && b && b->allow[0] && strcmp(a->allow, b->allow) != 0 &&
           (covers_some(a, b) || covers_some(b, a));
}

/* Classes that are added together are taken to be meant that way. */
static void review_reservations(struct review *review,
                                const struct hf_class *class)
{
    const struct hf_class *before =
        hf_core_find_class(review->present, class->name);

    if (before && strcmp(before->reserves, class->reserves) == 0)
        return;
    for (size_t i = 0; i < review->next->count; i++) {
        const struct hf_class *owner = review->next->list[i];
        const struct hf_class *owner_before =
            hf_core_find_class(review->present, owner->name);
        struct hf_policy_objection objection;

        if (!intrudes(class, owner) || !intrudes(class, owner_before) ||
            owner == class || intrudes(before, owner_before))
            continue;
        snprintf(objection.subject, sizeof(objection.subject), "class %s",
                 class->name);
        snprintf(objection.why, sizeof(objection.why),
                 "it would reserve keys of class %s (%.120s), so its hosts "
                 "could block and read those jobs",
                 owner->name, owner->reserves);
        object(review, &objection);
    }
}

/* ---- lines --------------------------------------------------------------- */

static const char *allow_of(const struct hf_class *class)
{
    return class->allow[0] ? class->allow : "unix:0 group:" HF_LOCK_GROUP;
}

static bool shares_a_group(const char *allow, const char *other)
{
    for (const char *at = allow; (at = strstr(at, "group:")); at++) {
        char group[HF_CLASS_WHO_SIZE];

        snprintf(group, sizeof(group), "%.*s", (int)strcspn(at, " "), at);
        if (hf_names_match(other, group))
            return true;
    }
    return false;
}

/* A list does not have the groups of a server's user. So we take it to be in
 * those that admit it today, unless its name does. */
static bool still_admits(const struct hf_class *before,
                         const struct hf_class *after,
                         const struct hf_cron_record *record)
{
    char names[HF_IDENTITY_SIZE + sizeof(" unix:") + HF_USER_SIZE];

    if (!hf_begins_with(record->identity, "unix:"))
        return !after->allow[0] ||
               hf_names_match(after->allow, record->identity) ||
               (before->allow[0] &&
                !hf_names_match(before->allow, record->identity));
    snprintf(names, sizeof(names), "%s unix:%s", record->identity,
             record->list.user);
    return hf_names_match(allow_of(after), names) ||
           (!hf_names_match(allow_of(before), names) &&
            shares_a_group(allow_of(before), allow_of(after)));
}

struct cause {
    char text[32 + HF_CLASS_NAME_SIZE + HF_CLASS_WHO_SIZE];
};

/* Returns false unless the change stops the line. */
static bool find_cause(const struct review *review,
                       const struct hf_crontab_entry *line, struct cause *to)
{
    const char *name = line->class_name;
    const struct hf_class *before = hf_core_find_class(review->present, name);
    const struct hf_class *after = hf_core_find_class(review->next, name);
    const struct hf_class *reserver =
        hf_access_reserver(review->next, after, line->key);

    if (!before || hf_cron_line_is_silent(line))
        return false;
    if (!after)
        snprintf(to->text, sizeof(to->text), "class %s is gone", name);
    else if (!still_admits(before, after, &line->list->record))
        snprintf(to->text, sizeof(to->text), "class %s allows only %s", name,
                 allow_of(after));
    else if (reserver &&
             !hf_access_reserver(review->present, before, line->key))
        snprintf(to->text, sizeof(to->text), "class %s reserves its key",
                 reserver->name);
    else if (before->fleet && !after->fleet)
        snprintf(to->text, sizeof(to->text), "class %s lacks scope: fleet",
                 name);
    else
        return false;
    return true;
}

static void review_job(struct review *review,
                       const struct hf_crontab_entry *lines)
{
    const struct hf_cron_record *example = NULL;
    struct hf_policy_objection objection;
    size_t stopped = 0, all = 0;
    struct cause cause;

    for (const struct hf_crontab_entry *line = lines; line; line = line->next) {
        all += !hf_cron_line_is_silent(line);
        if (find_cause(review, line, &cause)) {
            example = &line->list->record;
            stopped++;
        }
    }
    if (!example)
        return;
    snprintf(objection.subject, sizeof(objection.subject), "%s", lines->key);
    snprintf(objection.why, sizeof(objection.why),
             "its line would stop on %zu of %zu hosts, such as %.64s, because "
             "%.160s",
             stopped, all, hf_host_name(example->identity, example->list.host),
             cause.text);
    object(review, &objection);
}

/* ---- protection that would end ------------------------------------------- */

/* Whether the line is of a class that only some hosts may use. */
static bool is_of_team(const struct review *review,
                       const struct hf_crontab_entry *line)
{
    const struct hf_class *class =
        hf_core_find_class(review->present, line->class_name);

    return class && class->allow[0];
}

/* Return a host of another team that `after` would newly admit, or NULL. */
static const struct hf_cron_record *find_stranger(const struct review *review,
                                                  const struct hf_class *before,
                                                  const struct hf_class *after)
{
    for (size_t i = 0; i < review->lists->count; i++) {
        const struct hf_crontab *list = review->lists->crontabs[i];

        if (!hf_names_match(after->allow, list->record.identity) ||
            hf_names_match(before->allow, list->record.identity))
            continue;
        for (size_t j = 0; j < list->count; j++) {
            if (is_of_team(review, &list->lines[j]))
                return &list->record;
        }
    }
    return NULL;
}

/* Return a listed key of the class that it would no longer reserve, or NULL. */
static const char *find_uncovered_key(const struct review *review,
                                      const struct hf_class *before)
{
    for (size_t i = 0; i < review->lists->count; i++) {
        const struct hf_crontab *list = review->lists->crontabs[i];

        for (size_t j = 0; j < list->count; j++) {
            const struct hf_crontab_entry *line = &list->lines[j];

            if (strcmp(line->class_name, before->name) == 0 &&
                hf_names_match(before->reserves, line->key) &&
                !hf_access_reserver(review->next, NULL, line->key))
                return line->key;
        }
    }
    return NULL;
}

static void review_protection(struct review *review,
                              const struct hf_class *after)
{
    const struct hf_class *before =
        hf_core_find_class(review->present, after->name);
    const struct hf_cron_record *stranger = NULL;
    struct hf_policy_objection objection;
    const char *key = NULL;

    if (!before || !before->allow[0])
        return;
    if (strcmp(before->allow, after->allow) != 0)
        stranger = find_stranger(review, before, after);
    if (strcmp(before->reserves, after->reserves) != 0)
        key = find_uncovered_key(review, before);
    if (!after->allow[0] && (before->reserves[0] || before->keep_output))
        snprintf(objection.why, sizeof(objection.why),
                 "without allow, every host could block and read its jobs");
    else if (stranger)
        snprintf(objection.why, sizeof(objection.why),
                 "it would allow %.64s, a host of another team, to block and "
                 "read its jobs",
                 hf_host_name(stranger->identity, stranger->list.host));
    else if (key)
        snprintf(objection.why, sizeof(objection.why),
                 "it would no longer reserve the keys of its lines, such as "
                 "%.160s, so every host could block them",
                 key);
    else
        return;
    snprintf(objection.subject, sizeof(objection.subject), "class %s",
             after->name);
    object(review, &objection);
}

/* ---- all of them --------------------------------------------------------- */

static int by_subject(const void *left, const void *right)
{
    const struct hf_policy_objection *a = left, *b = right;

    return strcmp(a->subject, b->subject);
}

/* Whether a line can be concerned at all. */
static bool changes_access(const struct review *review)
{
    for (size_t i = 0; i < review->present->count; i++) {
        const struct hf_class *before = review->present->list[i];
        const struct hf_class *after =
            hf_core_find_class(review->next, before->name);

        if (!after || before->fleet != after->fleet ||
            strcmp(before->allow, after->allow) != 0 ||
            strcmp(before->reserves, after->reserves) != 0)
            return true;
    }
    return review->next->count > review->present->count;
}

enum hf_err hf_core_object(const struct hf_core *core,
                           const struct hf_core_classes *next,
                           struct hf_policy_out *to, struct hf_error *error)
{
    const struct hf_cron_index *index = &core->jobs.cron;
    struct review review = {
        .present = core->classes, .next = next, .lists = index, .to = to};

    if (!changes_access(&review))
        return HF_ERR_OK;
    if (!core->jobs.is_loaded)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the arbiter has not yet read which lines the "
                            "hosts have; try again");
    for (size_t i = 0; i < next->count; i++) {
        review_reservations(&review, next->list[i]);
        review_protection(&review, next->list[i]);
    }
    for (size_t i = 0; i < index->count; i++) {
        const struct hf_crontab *list = index->crontabs[i];

        for (size_t j = 0; j < list->count; j++) {
            if (!list->lines[j].previous)
                review_job(&review, &list->lines[j]);
        }
    }
    if (review.has_failed)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    if (to->objection_count)
        qsort(to->objections, to->objection_count, sizeof(*to->objections),
              by_subject);
    return HF_ERR_OK;
}
