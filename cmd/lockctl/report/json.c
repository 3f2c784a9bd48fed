/* SPDX-License-Identifier: Apache-2.0 */
/* Prints a report as JSON. holdfast-reports(7) lists its members. */
#include "cmd/lockctl/report/json.h"

#include "api/fields.h"
#include "cmd/lockctl/report/risk.h"
#include "cmd/lockctl/report/text.h"

static void add_risks(struct hf_json *json, const struct report *report)
{
    hf_json_bool(json, "classes_hidden", report->has_hidden);
    hf_json_array(json, "risks");
    for (size_t i = 0; i < report->risk_count; i++) {
        const struct hf_class *class = &report->risks[i];
        int64_t days = report_days_left(report, class);

        hf_json_object(json, NULL);
        hf_json_fields(json, hf_risk_fields, class);
        hf_json_i64(json, "days_left", days);
        hf_json_bool(json, "overdue", days < 0);
        hf_json_object_end(json);
    }
    hf_json_array_end(json);
}

static void add_sum(struct hf_json *json, const struct report_sum *sum)
{
    hf_json_i64(json, "keys", sum->keys);
    hf_json_i64(json, "holds", sum->holds);
    hf_json_i64(json, "commits", sum->commits);
    hf_json_i64(json, "waits", sum->waits);
    hf_json_i64(json, "gave_up", sum->gave_up);
    hf_json_i64(json, "waiting", sum->waiting);
    hf_json_i64(json, "untimed", sum->untimed);
    hf_json_i64(json, "waited_ms", sum->waited_ms);
    hf_json_i64(json, "longest_ms", sum->longest_ms);
    hf_json_i64(json, "held_ms", sum->held_ms);
}

static void add_job(struct hf_json *json, const char *name,
                    const struct hf_holder *who)
{
    if (!who) {
        hf_json_null(json, name);
        return;
    }
    hf_json_object(json, name);
    hf_json_text(json, "program", who->program);
    if (who->identity[0])
        hf_json_text(json, "identity", who->identity);
    hf_json_text(json, "host", who->host);
    hf_json_object_end(json);
}

static void add_keys(struct hf_json *json, const struct report_rows *rows)
{
    hf_json_u64(json, "contention_count", rows->count);
    hf_json_array(json, "contention");
    for (size_t i = 0; i < rows->shown; i++) {
        const struct report_row *row = &rows->list[i];

        hf_json_object(json, NULL);
        hf_json_text(json, "key", row->first->run.key);
        add_sum(json, &row->sum);
        add_job(json, "waiter", row->waiter);
        add_job(json, "holder", row->holder);
        hf_json_object_end(json);
    }
    hf_json_array_end(json);
}

static void add_namespaces(struct hf_json *json, const struct report_rows *rows)
{
    hf_json_u64(json, "per_record_count", rows->count);
    hf_json_array(json, "per_record");
    for (size_t i = 0; i < rows->shown; i++) {
        const struct report_row *row = &rows->list[i];

        hf_json_object(json, NULL);
        hf_json_text(json, "namespace", report_namespace(row).text);
        add_sum(json, &row->sum);
        hf_json_text(json, "example", row->first->run.key);
        add_job(json, "locked_by", &row->first->run.who);
        hf_json_object_end(json);
    }
    hf_json_array_end(json);
}

void report_print_json(const struct report *report, struct hf_buf *to)
{
    struct hf_json json;

    hf_json_begin_line(&json, to);
    hf_json_text(&json, "source", report->store_name);
    hf_json_i64(&json, "at_ms", report->now_ms);
    if (report->has[REPORT_RISK])
        add_risks(&json, report);
    if (report->has[REPORT_CONTENTION] || report->has[REPORT_PER_RECORD]) {
        hf_json_i64(&json, "from_ms", report->from_ms);
        hf_json_bool(&json, "partial", report->is_partial);
        hf_json_object(&json, "total");
        add_sum(&json, &report->total);
        hf_json_object_end(&json);
    }
    if (report->has[REPORT_CONTENTION])
        add_keys(&json, &report->keys);
    if (report->has[REPORT_PER_RECORD])
        add_namespaces(&json, &report->namespaces);
    hf_json_end_line(&json);
}
