/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what is posted, and when; see tracker.h. */
#include "cmd/lockctl/notify/tracker.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "base/fnv.h"
#include "cli/phrase.h"

enum {
    /* News waits this long for more news. */
    GROUP_WAIT_MS = 10 * 1000,
    /* The least time between two attempts to post. With the time between two
     * rounds, it stays below the 30 s in which a failure is to be told. */
    MESSAGE_GAP_MS = 22 * 1000,
    REPEAT_GAP_MOST_MS = 15 * 60 * 1000,
    /* A check must fail for this long, so that a restart is not told. */
    CHECK_WAIT_MS = 60 * 1000,
    FLAP_MS = 3600 * 1000,
    /* A problem or a recovery that has lasted this long no longer flaps. */
    LASTING_MS = 10 * 60 * 1000,
    /* A subject flaps once so many messages have told a new problem of it, each
     * within FLAP_MS of the previous one. A repair of the servers often fails a
     * check more than once, and people then wait for its end. */
    JOB_FLAP_COUNT = 2,
    OTHER_FLAP_COUNT = 4
};

/* What is known and what was told about one subject. */
struct tracked {
    enum notify_source source;
    enum { CLOSED, PENDING, OPEN } phase; /* PENDING: see CHECK_WAIT_MS */
    char state[32];
    int64_t digest; /* Another digest is a new problem. */
    char *meaning;  /* These four may be NULL. */
    char *text;
    char *command;
    char *output;
    int64_t recovery_id;
    uint64_t seen_round;
    int64_t seen_ms;
    int64_t began_ms; /* when the problem, or the recovery from it, began */

    unsigned int unsent; /* problems that have begun since the last message */
    bool is_sent_open;
    int64_t sent_digest;
    int64_t sent_recovery_id;
    int64_t sent_ms;         /* when a new problem was last told */
    unsigned int told_count; /* see JOB_FLAP_COUNT */
    char id[]; /* a digit for the source, the subject, a tab and the key */
};

/* What a message says about a subject, in the order of the message. */
enum section {
    NEW,
    SKIPPED,
    BRIEF,
    OVER,
    STILL_OPEN,
    PAUSED,
    NOTE,
    UNMENTIONED
};

static const struct {
    const char *label;
    const char *counted_as;
} sections[UNMENTIONED] = {
    [NEW] = {"PROBLEM", "new"},
    [SKIPPED] = {"SKIPPED", "skipped by a pause"},
    [BRIEF] = {"WAS A PROBLEM", "new but already over"},
    [OVER] = {"OVER", "over"},
    [STILL_OPEN] = {"STILL OPEN", "still open"},
    [PAUSED] = {"PAUSED", "paused"},
    [NOTE] = {"NOTE", "to note"},
};

/* ---- entries ------------------------------------------------------------- */

static struct phrase id_of(const struct finding *finding)
{
    struct phrase id =
        phrase_of("%d%s", (int)finding->source, finding->subject);

    id.text[strcspn(id.text, "\t\n")] = '\0';
    return finding->key ? phrase_of("%s\t%s", id.text, finding->key) : id;
}

static size_t seek(const struct tracker *tracker, const char *id)
{
    return hf_array_seek(tracker->entries, tracker->count,
                         offsetof(struct tracked, id), id);
}

static struct tracked *find(const struct tracker *tracker,
                            const struct finding *finding)
{
    struct phrase id = id_of(finding);
    size_t at = seek(tracker, id.text);

    if (at == tracker->count || strcmp(tracker->entries[at]->id, id.text) != 0)
        return NULL;
    return tracker->entries[at];
}

static struct tracked *insert(struct tracker *tracker, const char *id)
{
    struct tracked *entry = calloc(1, sizeof(*entry) + strlen(id) + 1);
    size_t at = seek(tracker, id);

    if (!entry || !HF_ARRAY_RESERVE(tracker->entries, tracker->count,
                                    tracker->capacity)) {
        free(entry);
        tracker->has_failed = true;
        return NULL;
    }
    entry->source = (enum notify_source)(*id - '0');
    memcpy(entry->id, id, strlen(id));
    memmove(&tracker->entries[at + 1], &tracker->entries[at],
            (tracker->count - at) * sizeof(*tracker->entries));
    tracker->entries[at] = entry;
    tracker->count++;
    return entry;
}

static void set_text(struct tracker *tracker, char **to, const char *text)
{
    free(*to);
    *to = text ? strdup(text) : NULL;
    tracker->has_failed |= text && !*to;
}

static void free_entry(struct tracked *entry)
{
    free(entry->meaning);
    free(entry->text);
    free(entry->command);
    free(entry->output);
    free(entry);
}

static bool is_settled(const struct tracked *entry)
{
    return entry->phase == CLOSED && !entry->unsent && !entry->is_sent_open;
}

/* Drops old entries, and all of the sources from `first` on. */
static void drop_entries(struct tracker *tracker, enum notify_source first)
{
    size_t kept = 0;

    for (size_t i = 0; i < tracker->count; i++) {
        struct tracked *entry = tracker->entries[i];

        if (entry->source >= first ||
            (is_settled(entry) &&
             tracker->now_ms - entry->seen_ms > 2 * FLAP_MS))
            free_entry(entry);
        else
            tracker->entries[kept++] = entry;
    }
    tracker->count = kept;
}

void tracker_clear(struct tracker *tracker)
{
    for (size_t i = 0; i < tracker->count; i++)
        free_entry(tracker->entries[i]);
    free(tracker->entries);
    *tracker = (struct tracker){.entries = NULL};
}

/* ---- flapping ------------------------------------------------------------ */

static unsigned int flap_count(const struct tracked *entry)
{
    return entry->source == SOURCE_JOBS ? JOB_FLAP_COUNT : OTHER_FLAP_COUNT;
}

/* The last message about a subject must not stay untrue for long. But after one
 * recovery that did not hold, the next ones wait: else a job that fails on
 * every other run, each 15 minutes, would have every change told. */
static bool is_muted(const struct tracker *tracker, const struct tracked *entry)
{
    bool is_open = entry->phase == OPEN;

    if (is_open != entry->is_sent_open &&
        tracker->now_ms - entry->began_ms >= LASTING_MS &&
        (is_open || entry->told_count <= flap_count(entry)))
        return false;
    return entry->told_count >= flap_count(entry) &&
           tracker->now_ms - entry->sent_ms < FLAP_MS;
}

static void count_problem(struct tracker *tracker, struct tracked *entry)
{
    if (!entry->unsent && !is_muted(tracker, entry))
        tracker->repeats = 0;
    if (!entry->unsent && tracker->now_ms - entry->sent_ms >= FLAP_MS)
        entry->told_count = 0;
    entry->unsent++;
}

/* ---- a round ------------------------------------------------------------- */

void tracker_begin(struct tracker *tracker, int64_t now_ms, int day)
{
    if (!tracker->round)
        tracker->summary_day = day;
    tracker->day = day;
    tracker->previous_ms = tracker->now_ms;
    tracker->now_ms = now_ms;
    tracker->round++;
    drop_entries(tracker, SOURCE_PAUSES);
}

bool tracker_needs(const struct tracker *tracker, enum notify_source source)
{
    if (source >= SOURCE_PAUSES && tracker->summary_day == tracker->day)
        return false;
    return tracker->is_posting || source < SOURCE_OUTAGE;
}

/* The poster tells of an outage that is over, so its servers need not. */
static void close_entry(const struct tracker *tracker, struct tracked *entry)
{
    if (entry->phase != CLOSED)
        entry->began_ms = tracker->now_ms;
    entry->phase = CLOSED;
    if (entry->source == SOURCE_SERVICE)
        entry->unsent = 0;
}

static void copy_finding(struct tracker *tracker, struct tracked *entry,
                         const struct finding *finding)
{
    snprintf(entry->state, sizeof(entry->state), "%s", finding->state);
    set_text(tracker, &entry->meaning, finding->meaning);
    set_text(tracker, &entry->text, finding->text);
    set_text(tracker, &entry->command, finding->command);
    set_text(tracker, &entry->output, NULL);
}

static void see_recovery(struct tracker *tracker, struct tracked *entry,
                         const struct finding *finding)
{
    if (entry->phase == OPEN && finding->is_unconfirmed)
        return;
    /* The problem began and ended between two rounds. */
    if (entry->phase == CLOSED && entry->recovery_id != finding->recovery_id &&
        !(tracker->is_log_cut && finding->recovery_id <= tracker->told_ms &&
          entry->source >= SOURCE_JOBS)) {
        count_problem(tracker, entry);
        copy_finding(tracker, entry, finding);
        entry->began_ms = tracker->now_ms;
    }
    entry->recovery_id = finding->recovery_id;
    close_entry(tracker, entry);
}

static void see_problem(struct tracker *tracker, struct tracked *entry,
                        const struct finding *finding)
{
    bool is_check = entry->source < SOURCE_HOSTS;
    const char *what =
        finding->is_new_if_text_changes ? finding->text : finding->state;
    int64_t digest = (uint32_t)hf_fnv(HF_FNV_START, what, strlen(what));
    bool is_new = entry->phase != OPEN || entry->digest != digest;

    if (entry->phase == CLOSED)
        entry->began_ms = tracker->now_ms;
    if (is_check && tracker->now_ms - entry->began_ms < CHECK_WAIT_MS) {
        entry->phase = PENDING;
        return;
    }
    entry->phase = OPEN;
    entry->digest = digest;
    if (is_new && entry->source < SOURCE_PAUSES)
        count_problem(tracker, entry);
    copy_finding(tracker, entry, finding);
}

bool tracker_observe(struct tracker *tracker, const struct finding *finding)
{
    struct tracked *entry = find(tracker, finding);

    if (!tracker_needs(tracker, finding->source))
        return false;
    if (!entry)
        entry = insert(tracker, id_of(finding).text);
    if (!entry)
        return false;
    /* The rounds in which a check had no result do not count as its failure. */
    if (entry->phase == PENDING && entry->seen_ms < tracker->previous_ms)
        entry->began_ms += tracker->previous_ms - entry->seen_ms;
    entry->seen_round = tracker->round;
    entry->seen_ms = tracker->now_ms;
    if (finding->recovery_id)
        see_recovery(tracker, entry, finding);
    else
        see_problem(tracker, entry, finding);
    return entry->unsent && !is_muted(tracker, entry);
}

void tracker_add_output(struct tracker *tracker, const struct finding *finding,
                        const char *output)
{
    struct tracked *entry = find(tracker, finding);

    if (entry)
        set_text(tracker, &entry->output, output);
}

void tracker_forget(struct tracker *tracker, const struct finding *finding)
{
    struct tracked *entry = tracker->count ? find(tracker, finding) : NULL;

    if (!entry)
        return;
    entry->phase = CLOSED;
    entry->unsent = 0;
    entry->is_sent_open = false;
}

void tracker_observe_healthy(struct tracker *tracker,
                             const struct finding *finding)
{
    struct tracked *entry = find(tracker, finding);

    if (entry && tracker_needs(tracker, finding->source))
        close_entry(tracker, entry);
}

void tracker_complete(struct tracker *tracker, enum notify_source source)
{
    for (size_t i = 0; i < tracker->count; i++) {
        struct tracked *entry = tracker->entries[i];

        if (entry->source == source && entry->seen_round != tracker->round &&
            tracker_needs(tracker, source))
            close_entry(tracker, entry);
    }
}

/* ---- messages ------------------------------------------------------------ */

/* A summary waits for checks that have just begun to fail, because it could
 * neither list them nor say that all is well. */
static bool is_summary_due(const struct tracker *tracker)
{
    for (size_t i = 0; i < tracker->count; i++) {
        const struct tracked *entry = tracker->entries[i];

        if (entry->phase == PENDING && entry->seen_round == tracker->round)
            return false;
    }
    return tracker->summary_day != tracker->day;
}

static enum section section_of(const struct tracker *tracker,
                               const struct tracked *entry, bool is_summary)
{
    if (!tracker_needs(tracker, entry->source) ||
        (is_muted(tracker, entry) && !is_summary))
        return UNMENTIONED;
    if (entry->unsent && entry->source == SOURCE_SKIPS)
        return SKIPPED;
    if (entry->unsent)
        return entry->phase == OPEN ? NEW : BRIEF;
    if (entry->phase != OPEN)
        return entry->is_sent_open && entry->phase == CLOSED ? OVER
                                                             : UNMENTIONED;
    if (!is_summary)
        return UNMENTIONED;
    if (entry->source == SOURCE_NOTES)
        return NOTE;
    return entry->source == SOURCE_PAUSES ? PAUSED : STILL_OPEN;
}

static struct phrase remark_on(const struct tracked *entry)
{
    struct phrase remark = {""};

    if (entry->unsent > 1)
        remark = phrase_of("It has begun %u times since its last message.",
                           entry->unsent);
    if (entry->unsent && entry->told_count + 1 >= flap_count(entry))
        remark = phrase_of("%s%sIt keeps changing, so its next change may be "
                           "told up to an hour late.",
                           remark.text, remark.text[0] ? " " : "");
    return remark;
}

static void add_entry(struct message *to, const struct tracked *entry,
                      enum section section)
{
    /* One success does not show that a job has stopped failing. */
    struct phrase end = entry->recovery_id != entry->sent_recovery_id
                            ? phrase_of("its last run succeeded")
                            : phrase_of("no longer %s", entry->state);
    struct phrase remark = remark_on(entry);
    struct phrase subject =
        phrase_of("%.*s", (int)strcspn(entry->id + 1, "\t"), entry->id + 1);
    const char *text = entry->text ? entry->text : entry->state;
    const struct message_item item = {
        .label = sections[section].label,
        .subject = subject.text,
        .text = section == OVER ? end.text : text,
        .remark = remark.text,
        .output = entry->unsent && entry->output ? entry->output : "",
        .command = section == OVER || !entry->command ? "" : entry->command,
    };

    message_add(to, &item);
}

/* Returns a text such as "2 new, 1 over", or "" if there is nothing to list. */
static struct phrase count_sections(const struct tracker *tracker,
                                    bool is_summary)
{
    size_t counts[UNMENTIONED + 1] = {0};
    struct phrase list = {""};

    for (size_t i = 0; i < tracker->count; i++)
        counts[section_of(tracker, tracker->entries[i], is_summary)]++;
    for (enum section section = NEW; section < UNMENTIONED; section++) {
        if (counts[section])
            list = phrase_of("%s%s%zu %s", list.text, list.text[0] ? ", " : "",
                             counts[section], sections[section].counted_as);
    }
    return list;
}

/* Returns what the first news means for jobs, or "". */
static const char *meaning_of(const struct tracker *tracker, bool is_summary)
{
    for (size_t i = 0; i < tracker->count; i++) {
        const struct tracked *entry = tracker->entries[i];
        enum section section = section_of(tracker, entry, is_summary);

        if (entry->meaning &&
            section == (entry->source == SOURCE_OUTAGE ? BRIEF : NEW))
            return entry->meaning;
    }
    return "";
}

static bool is_too_soon(const struct tracker *tracker)
{
    int64_t gap_ms = (int64_t)MESSAGE_GAP_MS << MIN(tracker->repeats, 10);

    return tracker->now_ms < tracker->postponed_ms ||
           (tracker->attempt_ms && tracker->now_ms - tracker->attempt_ms <
                                       MIN(gap_ms, REPEAT_GAP_MOST_MS));
}

/* Returns whether it is time to post, and if so counts that as an attempt. */
static bool begin_attempt(struct tracker *tracker, bool has_news)
{
    if (!has_news) {
        tracker->news_since_ms = 0;
        tracker->repeats = 0;
        return false;
    }
    if (!tracker->news_since_ms)
        tracker->news_since_ms = tracker->now_ms;
    if (tracker->now_ms - tracker->news_since_ms < GROUP_WAIT_MS ||
        is_too_soon(tracker))
        return false;
    tracker->attempt_ms = tracker->now_ms;
    return true;
}

bool tracker_compose(struct tracker *tracker, const char *server,
                     struct message *to)
{
    bool is_summary = is_summary_due(tracker);
    struct phrase headline = count_sections(tracker, is_summary);

    if (is_summary && headline.text[0])
        headline = phrase_of("summary: %s", headline.text);
    else if (is_summary && tracker->is_posting)
        headline = phrase_of("summary: all is well");
    else if (is_summary)
        tracker->summary_day = tracker->day;
    if (tracker->has_failed || !begin_attempt(tracker, headline.text[0]))
        return false;
    message_begin(to, meaning_of(tracker, is_summary), server, headline.text);
    for (enum section section = NEW; section < UNMENTIONED; section++) {
        for (size_t i = 0; i < tracker->count; i++) {
            if (section_of(tracker, tracker->entries[i], is_summary) == section)
                add_entry(to, tracker->entries[i], section);
        }
    }
    message_end(to);
    return true;
}

bool tracker_has_news(const struct tracker *tracker)
{
    return tracker->news_since_ms != 0;
}

void tracker_delivered(struct tracker *tracker)
{
    bool is_summary = is_summary_due(tracker);

    for (size_t i = 0; i < tracker->count; i++) {
        struct tracked *entry = tracker->entries[i];
        enum section section = section_of(tracker, entry, is_summary);

        if (section < OVER) {
            entry->unsent = 0;
            entry->told_count++;
            entry->sent_ms = tracker->now_ms;
        }
        if (section <= OVER) {
            entry->is_sent_open = section == NEW;
            entry->sent_digest = entry->digest;
            entry->sent_recovery_id = entry->recovery_id;
        }
    }
    if (is_summary)
        tracker->summary_day = tracker->day;
    tracker->news_since_ms = 0;
    tracker->repeats = 0;
}

void tracker_unconfirmed(struct tracker *tracker)
{
    tracker->repeats++;
}

void tracker_postpone(struct tracker *tracker, int64_t seconds)
{
    tracker->postponed_ms = tracker->now_ms + MIN(seconds, 3600) * 1000;
}

/* ---- the notification log ------------------------------------------------ */

#define CUT_LINE "cut\n"

/* Returns false if there is no room. */
static bool save_entry(const struct tracker *tracker,
                       const struct tracked *entry, size_t most,
                       struct hf_buf *to)
{
    /* A successor finds all other problems again by itself. */
    bool is_held_back = entry->phase == CLOSED && is_muted(tracker, entry);
    struct phrase line =
        phrase_of("%d %u %u %" PRId64 " %" PRId64 " %" PRId64 " %s\t%s\n",
                  entry->is_sent_open, entry->told_count,
                  is_held_back ? entry->unsent : 0,
                  (tracker->now_ms - entry->sent_ms) / 1000, entry->sent_digest,
                  entry->sent_recovery_id, entry->state, entry->id);

    if (entry->source < SOURCE_OUTAGE || !entry->sent_ms ||
        !strchr(line.text, '\n'))
        return true;
    if (to->size + strlen(line.text) + strlen(CUT_LINE) >= most)
        return false;
    (void)hf_buf_add_str(to, line.text);
    return true;
}

void tracker_save(const struct tracker *tracker, size_t most, struct hf_buf *to)
{
    bool is_whole = true;

    for (int is_open = 1; is_open >= 0; is_open--) {
        for (size_t i = 0; i < tracker->count; i++) {
            if (tracker->entries[i]->is_sent_open == is_open)
                is_whole &= save_entry(tracker, tracker->entries[i], most, to);
        }
    }
    if (!is_whole || (tracker->is_log_cut &&
                      tracker->now_ms - tracker->loaded_ms < LASTING_MS))
        (void)hf_buf_add_str(to, CUT_LINE);
}

const char *tracker_read_numbers(const char *text, int64_t *to, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char *end;

        errno = 0;
        to[i] = strtoll(text, &end, 10);
        if (errno || end == text || *end != ' ' || to[i] < -1 ||
            to[i] > INT64_C(1) << 48)
            return NULL;
        text = end + 1;
    }
    return text;
}

static void load_entry(struct tracker *tracker, const char *line)
{
    enum { IS_OPEN, TOLD_COUNT, UNSENT, AGE_S, DIGEST, RECOVERY_ID, NUMBERS };
    int64_t saved[NUMBERS];
    const char *state = tracker_read_numbers(line, saved, NUMBERS);
    const char *tab = state ? strchr(state, '\t') : NULL;
    struct tracked *entry;

    if (!tab || tab[1] < '0' + SOURCE_OUTAGE || tab[1] > '0' + SOURCE_SKIPS)
        return;
    entry = insert(tracker, tab + 1);
    if (!entry)
        return;
    snprintf(entry->state, sizeof(entry->state), "%.*s", (int)(tab - state),
             state);
    entry->is_sent_open = saved[IS_OPEN];
    entry->phase = entry->is_sent_open ? OPEN : CLOSED;
    entry->told_count = (unsigned int)saved[TOLD_COUNT];
    entry->unsent = (unsigned int)saved[UNSENT];
    entry->sent_ms = tracker->now_ms - saved[AGE_S] * 1000;
    entry->digest = entry->sent_digest = saved[DIGEST];
    entry->recovery_id = entry->sent_recovery_id = saved[RECOVERY_ID];
    entry->seen_ms = tracker->now_ms;
    entry->began_ms = tracker->now_ms - CHECK_WAIT_MS;
}

void tracker_load(struct tracker *tracker, const char *lines)
{
    drop_entries(tracker, SOURCE_OUTAGE);
    tracker->is_log_cut = strstr(lines, "\n" CUT_LINE) != NULL;
    tracker->loaded_ms = tracker->now_ms;
    for (const char *end; (end = strchr(lines, '\n')); lines = end + 1)
        load_entry(tracker, phrase_of("%.*s", (int)(end - lines), lines).text);
}
