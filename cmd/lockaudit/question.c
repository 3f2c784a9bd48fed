/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the history for a command; see question.h. */
#include "cmd/lockaudit/question.h"

#include <stdio.h>
#include <string.h>

#include "base/utc.h"
#include "client/job/command_key.h"
#include "client/open.h"

static enum hf_err find_key(const char *operand, struct hf_source *source,
                            struct hf_error *error)
{
    size_t size = strlen(operand);

    source->is_exact_key = size && operand[size - 1] != '/';
    if (operand[0] == '/')
        return hf_command_key(source->sys, source->transport, operand,
                              source->key, error);
    if (source->is_exact_key)
        return hf_key_complete(operand, source->key, error);
    if (size >= sizeof(source->key))
        return hf_error_set(error, HF_ERR_USAGE, "the prefix is too long");
    memcpy(source->key, operand, size + 1);
    return HF_ERR_OK;
}

/*
 * Ask the store, and then the sink if the store's history has a gap in the
 * window. If both have one, keep the answer that has more holds. A store of
 * which the sink has no rows is not the one that the user asks about.
 */
static enum hf_err read_store_or_sink(struct hf_source *source,
                                      struct hf_error *error)
{
    struct hf_spans spans = {.window = source->spans->window};
    struct hf_source store = *source;
    struct hf_audit_position copied = {.epoch = 0};
    enum hf_err err = HF_ERR_OK;
    bool uses_store;

    store.sink = NULL;
    store.spans = &spans;
    store.window = &spans.window;
    if (hf_source_read(&store, error))
        store.away = *error;
    source->away = store.away;
    if (!store.away.code && !store.is_unused)
        err = source->sink->ops->last(source->sink, store.lineage, &copied,
                                      error);
    uses_store = copied.epoch != 0;
    if (!err && (!uses_store || hf_spans_count(&spans, HF_SPAN_GAP))) {
        err = hf_source_read(source, error);
        uses_store &= hf_spans_count(source->spans, HF_SPAN_GAP) &&
                      hf_spans_count(&spans, HF_SPAN_HOLD) >
                          hf_spans_count(source->spans, HF_SPAN_HOLD);
    }
    source->hides = store.hides;
    if (err || !uses_store) {
        hf_spans_clear(&spans);
        return err;
    }
    hf_spans_clear(source->spans);
    *source->spans = spans;
    source->skew_ms = store.skew_ms;
    source->stepped_ms = store.stepped_ms;
    return HF_ERR_OK;
}

enum hf_err question_read(struct lockaudit *audit, const char *operand,
                          struct hf_source *source, struct hf_error *error)
{
    const struct hf_open_options options = {
        .store = audit->store, .read_only = true, .keeps_order = true};
    enum hf_err err;

    source->sys = &audit->sys;
    source->now_ms = audit->now_ms;
    source->cluster = audit->cluster;
    (void)hf_open(source->sys, &options, &source->transport, &source->away);
    err = find_key(operand ? operand : "", source, error);
    if (!err && audit->sink)
        err = lockaudit_open_sink(audit, true, &source->sink, error);
    if (!err && source->sink && source->spans)
        err = read_store_or_sink(source, error);
    else if (!err)
        err = hf_source_read(source, error);
    if (!err && source->away.code)
        fprintf(stderr, "lockaudit: reading only the %s: %s\n",
                audit->sink ? "sink" : "trail", source->away.text);
    else if (!err && source->is_unused && !audit->sink)
        fprintf(stderr, "lockaudit: nothing has been locked at %s\n",
                source->transport->name);
    hf_sink_close(source->sink);
    if (source->transport)
        source->transport->ops->close(source->transport);
    return err;
}

enum hf_err question_run(struct lockaudit *audit, struct question *question,
                         struct hf_error *error)
{
    question->source.spans = &question->spans;
    question->source.window = &question->spans.window;
    audit->out.limit = (size_t)HF_SPANS_MAX * 4096;
    return question_read(audit, audit->opts.operands[0], &question->source,
                         error);
}

/* A hold or a wait is a part of a run, and has its names (hf_run_fields). */
#define SPAN(name, member, kind)                                               \
    HF_FIELD_AS(name, struct hf_audit_span, member, kind, OPTIONAL)
#define NAMES(name, member, need, names)                                       \
    HF_FIELD_NAMES_AS(name, struct hf_audit_span, member, need, names)
static const struct hf_field span_fields[] = {
    SPAN("or_earlier", is_bound, BOOL),
    SPAN("surely_until_ms", sure_ms, I64),
    NAMES("ended_by", end, OPTIONAL, hf_why_names),
    SPAN("key", key, TEXT),
    SPAN("token", token, DECIMAL),
    NAMES("mode", who.mode, ALWAYS, hf_mode_names),
    SPAN("class", who.class_name, TEXT),
    SPAN("identity", who.identity, TEXT),
    SPAN("host", who.host, TEXT),
    SPAN("pid", who.pid, U32),
    SPAN("uid", who.uid, U32),
    SPAN("program", who.program, TEXT),
    SPAN("note", who.note, TEXT),
    NAMES("outcome", result.ending, ALWAYS, hf_ending_names),
    SPAN("status", result.status, U32),
    SPAN("asked_by", force.asked_by, TEXT),
    SPAN("approved_by", force.approved_by, TEXT),
    SPAN("reason", force.reason, TEXT),
    HF_FIELD_END,
};

static void span_json(const struct hf_audit_span *span, struct hf_json *json)
{
    hf_json_i64(json, "since_ms", span->since_ms);
    hf_json_i64(json, "until_ms", span->until_ms);
    if (span->kind != HF_SPAN_GAP)
        hf_json_fields(json, span_fields, span);
}

void question_json(const struct question *question, struct hf_json *json)
{
    static const char *const names[] = {[HF_SPAN_HOLD] = "holds",
                                        [HF_SPAN_WAIT] = "waits",
                                        [HF_SPAN_GAP] = "gaps"};
    const struct hf_span_list *found = &question->spans.found;

    hf_json_text(json, "key", question->source.key);
    hf_json_i64(json, "from_ms", question->spans.window.first_ms);
    hf_json_i64(json, "until_ms", question->spans.window.last_ms);
    for (size_t kind = 0; kind < sizeof(names) / sizeof(*names); kind++) {
        hf_json_array(json, names[kind]);
        for (size_t i = 0; i < found->count; i++) {
            if (found->list[i].kind != kind)
                continue;
            hf_json_object(json, NULL);
            span_json(&found->list[i], json);
            hf_json_object_end(json);
        }
        hf_json_array_end(json);
    }
}
