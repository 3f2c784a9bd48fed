/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl class show CLASS` shows the rules of a class of locks, what they
 * mean, and how much load they put on the store.
 */
#include <string.h>

#include "cli/table.h"
#include "cli/terminal.h"
#include "cmd/lockctl/class/text.h"
#include "cmd/lockctl/context/output.h"

static const struct table_column columns[] = {{.title = "FIELD"},
                                              {.title = "VALUE"},
                                              {.title = "MEANING", .drop = 1},
                                              {.title = NULL}};

static void print_text(struct lockctl *ctl,
                       const struct hf_class_reading *review)
{
    struct table table;
    const char *name;
    const char *meaning;

    (void)hf_buf_printf(&ctl->out, "class %s, ", review->class.name);
    if (class_has_arbiter(ctl))
        (void)hf_buf_printf(&ctl->out, "from the policy of %s\n\n",
                            ctl->transport->name);
    else if (review->is_built_in)
        (void)hf_buf_add_str(&ctl->out, "built in\n\n");
    else
        (void)hf_buf_printf(&ctl->out, "from %s/%s.yaml\n\n", class_folder(ctl),
                            review->class.name);
    table_init(&table, columns);
    for (size_t n = 0; hf_class_review_field(n, &name, &meaning); n++) {
        table_add(&table, name);
        class_add_value(&table, &review->class, n);
        table_add(&table, meaning);
    }
    table_finish(&table, terminal_width(), &ctl->out);
    (void)hf_buf_add(&ctl->out, "\n", 1);
    class_cost_text(&ctl->out, &review->class);
}

static enum hf_err fetch_class(struct lockctl *ctl, const char *name,
                               struct hf_class_reading *review,
                               struct hf_error *error)
{
    struct hf_request *request = &ctl->request;
    enum hf_err err = hf_class_check_name(name, error);

    if (err)
        return err;
    memset(review, 0, sizeof(*review));
    err = class_fetch(ctl, request, error);
    for (size_t i = 0; !err && i < request->out.risks.count; i++)
        if (strcmp(request->out.risks.items[i].name, name) == 0)
            review->class = request->out.risks.items[i];
    if (err || review->class.name[0])
        return err;
    return hf_error_set(error, HF_ERR_CONFIG,
                        "unknown class \"%s\": the policy of %s has none; see "
                        "lockctl class ls",
                        name, ctl->transport->name);
}

int lockctl_class_show(struct lockctl *ctl)
{
    const char *name = ctl->opts.operands[0];
    struct hf_class_reading review;
    struct hf_error error;
    struct hf_json json;
    enum hf_err err;

    if (class_has_arbiter(ctl))
        err = fetch_class(ctl, name, &review, &error);
    else
        err = hf_class_review_read(&ctl->sys, class_folder(ctl), name, &review,
                                   &error);
    if (err)
        return lockctl_fail(&error);
    if (ctl->options.is_json) {
        class_begin_json(ctl, &json);
        class_json(&json, &review);
        hf_json_end_line(&json);
    } else {
        print_text(ctl, &review);
    }
    return review.distrust.code ? lockctl_fail(&review.distrust) : 0;
}
