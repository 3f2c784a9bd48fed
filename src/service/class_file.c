/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses and checks a class file, by the table in class_file.def; see
 * service/class_file.h.
 *
 * A class file is the YAML configuration for one kind of lock.
 */
#include "service/class_file.h"

#include <stdio.h>
#include <string.h>

#include "api/period.h"
#include "base/duration.h"
#include "base/spelling.h"
#include "base/words.h"
#include "base/yaml.h"

#define MEMBER(name) offsetof(struct hf_class, name)

_Static_assert(MEMBER(keep_all_output) == MEMBER(keep_output) + 1,
               "the bools of one choice are in a row");

const struct hf_class_field hf_class_fields[] = {
#define HF_CLASS_DURATION(path_, member, least_, most_, standard_, sentence_)  \
    {.path = path_,                                                            \
     .kind = HF_CLASS_FIELD_DURATION,                                          \
     .offset = MEMBER(member),                                                 \
     .least = least_,                                                          \
     .most = most_,                                                            \
     .standard = standard_,                                                    \
     .sentence = sentence_},
#define HF_CLASS_COUNT(path_, member, most_, sentence_)                        \
    {.path = path_,                                                            \
     .kind = HF_CLASS_FIELD_COUNT,                                             \
     .offset = MEMBER(member),                                                 \
     .most = most_,                                                            \
     .sentence = sentence_},
#define HF_CLASS_PERIOD(path_, member, sentence_)                              \
    {.path = path_,                                                            \
     .kind = HF_CLASS_FIELD_PERIOD,                                            \
     .offset = MEMBER(member),                                                 \
     .sentence = sentence_},
#define HF_CLASS_CHOICE(path_, member, values_, standard_, sentence_)          \
    {.path = path_,                                                            \
     .kind = HF_CLASS_FIELD_CHOICE,                                            \
     .offset = MEMBER(member),                                                 \
     .values = values_,                                                        \
     .standard = standard_,                                                    \
     .sentence = sentence_},
#define HF_CLASS_TEXT(path_, member, sentence_)                                \
    {.path = path_,                                                            \
     .kind = HF_CLASS_FIELD_TEXT,                                              \
     .offset = MEMBER(member),                                                 \
     .most = sizeof(hf_class_batch.member) - 1,                                \
     .sentence = sentence_},
#define HF_CLASS_TEMPLATE(path_, member, standard_, sentence_)                 \
    {.path = path_,                                                            \
     .kind = HF_CLASS_FIELD_TEMPLATE,                                          \
     .offset = MEMBER(member),                                                 \
     .standard = standard_,                                                    \
     .sentence = sentence_},
#define HF_CLASS_WHO(path_, member, sentence_)                                 \
    {.path = path_,                                                            \
     .kind = HF_CLASS_FIELD_WHO,                                               \
     .offset = MEMBER(member),                                                 \
     .sentence = sentence_},
#include "service/class_file.def"
#undef HF_CLASS_DURATION
#undef HF_CLASS_COUNT
#undef HF_CLASS_PERIOD
#undef HF_CLASS_CHOICE
#undef HF_CLASS_TEXT
#undef HF_CLASS_TEMPLATE
#undef HF_CLASS_WHO
    {.path = NULL}};

enum { FIELDS = sizeof(hf_class_fields) / sizeof(hf_class_fields[0]) - 1 };

struct reader {
    struct hf_yaml yaml;
    struct hf_class class;
    struct hf_error *error;
    /* For each field of the table, the YAML node that sets it, or NULL. */
    const struct hf_yaml_node *set_by[FIELDS];
};

static enum hf_err read_duration(struct reader *reader,
                                 const struct hf_class_field *field,
                                 const struct hf_yaml_node *node, char *to)
{
    struct hf_error inner;
    struct hf_duration duration;
    bool takes_off = field->least == HF_WARN_OFF;
    int64_t least = takes_off ? HF_TTL_LEAST_MS : field->least;
    int64_t ms = HF_WARN_OFF;

    if (takes_off && strcmp(hf_yaml_boolean(node->text), "false") == 0) {
        memcpy(to, &ms, sizeof(ms));
        return HF_ERR_OK;
    }
    if (hf_duration_parse(node->text, &duration, &inner))
        return hf_yaml_error(&reader->yaml, node->mark, reader->error, "%s: %s",
                             field->path, inner.text);
    ms = hf_duration_to_ms_up(duration);
    if (ms < least || ms > field->most)
        return hf_yaml_error(
            &reader->yaml, node->mark, reader->error,
            "%s: %.64s is out of range (%s to %s)", field->path, node->text,
            hf_duration_print(hf_duration_ms(least)).text,
            hf_duration_print(hf_duration_ms(field->most)).text);
    memcpy(to, &ms, sizeof(ms));
    return HF_ERR_OK;
}

static enum hf_err read_count(struct reader *reader,
                              const struct hf_class_field *field,
                              const struct hf_yaml_node *node, char *to)
{
    int64_t count = 0;
    size_t digits = strspn(node->text, "0123456789");

    for (size_t i = 0; i < digits && count <= field->most; i++)
        count = 10 * count + (node->text[i] - '0');
    if (digits != node->size || count < 1 || count > field->most)
        return hf_yaml_error(&reader->yaml, node->mark, reader->error,
                             "%s: \"%.64s\" is not a number from 1 to %lld",
                             field->path, node->text, (long long)field->most);
    memcpy(to, &count, sizeof(count));
    return HF_ERR_OK;
}

static enum hf_err read_period(struct reader *reader,
                               const struct hf_class_field *field,
                               const struct hf_yaml_node *node, char *to)
{
    struct hf_error inner;
    int64_t ms;

    if (hf_period_parse(node->text, &ms, &inner))
        return hf_yaml_error(&reader->yaml, node->mark, reader->error, "%s: %s",
                             field->path, inner.text);
    memcpy(to, &ms, sizeof(ms));
    return HF_ERR_OK;
}

static enum hf_err read_choice(const struct reader *reader,
                               const struct hf_class_field *field,
                               const struct hf_yaml_node *node, char *to)
{
    int place = hf_word_index(field->values, " ", hf_yaml_boolean(node->text));

    if (place < 0)
        return hf_yaml_error(&reader->yaml, node->mark, reader->error,
                             "%s: \"%.64s\" is not valid; use one of: %s",
                             field->path, node->text, field->values);
    for (const char *rest = field->values; (rest = strchr(rest + 1, ' '));)
        *(bool *)to++ = place-- > 0;
    return HF_ERR_OK;
}

static enum hf_err read_template(struct reader *reader,
                                 const struct hf_class_field *field,
                                 const struct hf_yaml_node *node, char *to)
{
    struct hf_error inner;

    if (node->size >= HF_CLASS_TEMPLATE_SIZE)
        return hf_yaml_error(&reader->yaml, node->mark, reader->error,
                             "%s: longer than %d bytes", field->path,
                             HF_CLASS_TEMPLATE_SIZE - 1);
    if (hf_key_check_template(node->text, &inner))
        return hf_yaml_error(&reader->yaml, node->mark, reader->error, "%s: %s",
                             field->path, inner.text);
    memcpy(to, node->text, node->size + 1);
    return HF_ERR_OK;
}

static enum hf_err read_text(struct reader *reader,
                             const struct hf_class_field *field,
                             const struct hf_yaml_node *node, char *to)
{
    if (node->size > (size_t)field->most ||
        !node->text[strspn(node->text, " \t\n")])
        return hf_yaml_error(&reader->yaml, node->mark, reader->error,
                             "%s takes a text of 1 to %d bytes", field->path,
                             (int)field->most);
    memcpy(to, node->text, node->size + 1);
    return HF_ERR_OK;
}

/*
 * Return whether `name` is a valid name of a client in this field. OIDC logins
 * are valid only in `operators`, because an OIDC login is used only to
 * authorize the actions of operators.
 */
static bool is_who(const struct hf_class_field *field, const char *name)
{
    static const char *const kinds[] = {
        "unix:", "group:",      "cert:",      "spiffe://",
        "oidc:", "oidc-group:", HF_POD_PREFIX};

    if (strncmp(name, "oidc", 4) == 0 && strcmp(field->path, "operators") != 0)
        return false;
    /* A pod cannot be an operator, because it is never a person. */
    if (strncmp(name, HF_POD_PREFIX, strlen(HF_POD_PREFIX)) == 0 &&
        strcmp(field->path, "operators") == 0)
        return false;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        size_t size = strlen(kinds[i]);

        if (strncmp(name, kinds[i], size) == 0 && name[size])
            return !strpbrk(name, " \t\n");
    }
    return false;
}

/*
 * Return whether the node is a key, or the beginning of a key followed by '*'.
 */
static bool is_key_pattern(const struct hf_yaml_node *node)
{
    char key[HF_KEY_SIZE];
    int size;

    if (node->kind != HF_YAML_SCALAR)
        return false;
    size = (int)strcspn(node->text, "*");
    if (strcmp(node->text + size, "*") != 0)
        return !hf_key_check(node->text, NULL);
    (void)snprintf(key, sizeof(key), "%.*sx/x", size, node->text);
    return !hf_key_check(key, NULL);
}

static enum hf_err refuse_keys(struct reader *reader,
                               const struct hf_yaml_node *node)
{
    return hf_yaml_error(&reader->yaml, node->mark, reader->error,
                         "reserves takes a list of keys that may end with *, "
                         "such as [pay/*, jobs/backup]");
}

/*
 * Read a list of names, or a single name, and store the names in `to`,
 * separated by blanks. The field `reserves` takes key patterns instead of
 * names.
 */
static enum hf_err read_who(struct reader *reader,
                            const struct hf_class_field *field,
                            const struct hf_yaml_node *node, char *to)
{
    const struct hf_yaml_node *name =
        node->kind == HF_YAML_LIST ? node->first : node;
    bool has_keys = strcmp(field->path, "reserves") == 0;
    size_t size = 0;

    if (has_keys && (node->kind == HF_YAML_MAP || !name))
        return refuse_keys(reader, node);
    if (node->kind == HF_YAML_MAP || !name)
        return hf_yaml_error(&reader->yaml, node->mark, reader->error,
                             "%s takes a list of names, such as [unix:alice, "
                             "group:deploy, cert:web1]",
                             field->path);
    to[0] = '\0';
    for (; name; name = node->kind == HF_YAML_LIST ? name->next : NULL) {
        if (has_keys && !is_key_pattern(name))
            return refuse_keys(reader, name);
        if (!has_keys &&
            (name->kind != HF_YAML_SCALAR || !is_who(field, name->text)))
            return hf_yaml_error(
                &reader->yaml, name->mark, reader->error,
                "%s: a name is unix:USER, group:GROUP, "
                "cert:NAME, spiffe://ID or another kind that holdfast-class(5) "
                "lists for this field, and may end with *",
                field->path);
        if (size + name->size + 2 > HF_CLASS_WHO_SIZE)
            return hf_yaml_error(
                &reader->yaml, name->mark, reader->error,
                "%s: the names have more than %d bytes in all; "
                "use a group, or a pattern with *",
                field->path, HF_CLASS_WHO_SIZE - 1);
        size += (size_t)snprintf(to + size, HF_CLASS_WHO_SIZE - size, "%s%s",
                                 size ? " " : "", name->text);
    }
    return HF_ERR_OK;
}

static enum hf_err read_value(struct reader *reader,
                              const struct hf_class_field *field,
                              const struct hf_yaml_node *node)
{
    char *to = (char *)&reader->class + field->offset;

    switch (field->kind) {
    case HF_CLASS_FIELD_DURATION:
        return read_duration(reader, field, node, to);
    case HF_CLASS_FIELD_COUNT:
        return read_count(reader, field, node, to);
    case HF_CLASS_FIELD_PERIOD:
        return read_period(reader, field, node, to);
    case HF_CLASS_FIELD_CHOICE:
        return read_choice(reader, field, node, to);
    case HF_CLASS_FIELD_TEXT:
        return read_text(reader, field, node, to);
    case HF_CLASS_FIELD_TEMPLATE:
        return read_template(reader, field, node, to);
    case HF_CLASS_FIELD_WHO:
        return read_who(reader, field, node, to);
    }
    return hf_error_set(reader->error, HF_ERR_INTERNAL,
                        "no such kind of field");
}

/*
 * Return whether `word` names this field within `group`, which is "" at the top
 * level. A word with a dot never matches, so that "ttl.min" is not a second way
 * to write "ttl: {min: ...}".
 */
static bool is_called(const struct hf_class_field *field, const char *group,
                      const char *word)
{
    size_t size = strlen(group);

    return !strchr(word, '.') && strncmp(field->path, group, size) == 0 &&
           strcmp(field->path + size, word) == 0;
}

/*
 * Get the group of a field, such as "ttl" for "ttl.min". Returns false if the
 * field is in no group.
 */
static bool group_of(const struct hf_class_field *field, char to[16])
{
    size_t size = strcspn(field->path, ".");

    if (!field->path[size] || size >= 15)
        return false;
    memcpy(to, field->path, size);
    to[size] = '\0';
    return true;
}

static enum hf_err refuse_unknown_field(const struct reader *reader,
                                        const char *group,
                                        const struct hf_yaml_node *node)
{
    struct hf_spelling spelling;
    char groups[FIELDS][16];
    size_t size = strlen(group);
    size_t i;

    hf_spelling_begin(&spelling, node->name);
    for (i = 0; i < FIELDS; i++) {
        const struct hf_class_field *field = &hf_class_fields[i];

        if (*group == '\0' && group_of(field, groups[i]))
            hf_spelling_offer(&spelling, groups[i]);
        else if (strncmp(field->path, group, size) == 0)
            hf_spelling_offer(&spelling, field->path + size);
    }
    if (!*group &&
        (strcmp(node->name, "class") == 0 || strcmp(node->name, "name") == 0))
        return hf_yaml_error(&reader->yaml, node->name_mark, reader->error,
                             "the name of a class is that of its file: remove "
                             "%s",
                             node->name);
    /* Early drafts of the file format had the fields `queue` and `lock_delay`,
     * which never had an effect. Tell the user to remove such a field, instead
     * of suggesting a similar name. */
    if (!*group && hf_word_index("queue lock_delay", " ", node->name) >= 0)
        return hf_yaml_error(
            &reader->yaml, node->name_mark, reader->error,
            "\"%s\" is not a field of a class: remove the line", node->name);
    return hf_yaml_error(&reader->yaml, node->name_mark, reader->error,
                         "\"%s%.64s\" is not a field of a class%s%s%s", group,
                         node->name, spelling.best ? "; did you mean \"" : "",
                         spelling.best ? spelling.best : "",
                         spelling.best ? "\"?" : "");
}

static enum hf_err read_leaf(struct reader *reader, const char *group,
                             const struct hf_yaml_node *node)
{
    size_t i;

    for (i = 0; i < FIELDS; i++) {
        const struct hf_class_field *field = &hf_class_fields[i];

        if (!is_called(field, group, node->name))
            continue;
        if (field->kind != HF_CLASS_FIELD_WHO && node->kind != HF_YAML_SCALAR)
            return hf_yaml_error(&reader->yaml, node->mark, reader->error,
                                 "%s takes one value", field->path);
        reader->set_by[i] = node;
        return read_value(reader, field, node);
    }
    return refuse_unknown_field(reader, group, node);
}

/* Read a top-level member: a field, or a group of fields. */
static enum hf_err read_member(struct reader *reader,
                               const struct hf_yaml_node *node)
{
    const struct hf_yaml_node *inner;
    char group[17];
    size_t i;

    for (i = 0; i < FIELDS; i++) {
        if (group_of(&hf_class_fields[i], group) &&
            strcmp(group, node->name) == 0)
            break;
    }
    /* A file of version 0.10.0 may have this field, which has no effect. */
    if (strcmp(node->name, "one_per_host") == 0)
        return HF_ERR_OK;
    if (i == FIELDS)
        return read_leaf(reader, "", node);
    if (node->kind != HF_YAML_MAP)
        return hf_yaml_error(
            &reader->yaml, node->mark, reader->error,
            "%s takes a mapping, such as %s: {%s: %s}", group, group,
            hf_class_fields[i].path + strlen(group) + 1,
            hf_class_fields[i].standard ? hf_class_fields[i].standard : "...");
    memcpy(group + strlen(group), ".", 2);
    for (inner = node->first; inner; inner = inner->next) {
        enum hf_err err = read_leaf(reader, group, inner);

        if (err)
            return err;
    }
    return HF_ERR_OK;
}

static int64_t span_of(const struct hf_class *class,
                       const struct hf_class_field *field)
{
    int64_t ms;

    memcpy(&ms, (const char *)class + field->offset, sizeof(ms));
    return ms;
}

static size_t index_of(const char *path)
{
    size_t i = 0;

    while (strcmp(hf_class_fields[i].path, path) != 0)
        i++;
    return i;
}

/*
 * `low` and `high` are the paths of two duration fields. Check that the first
 * duration is not longer than the second. If the class file does not set a
 * value, the error message marks it with "by default", so that the user does
 * not search the file for it.
 */
static enum hf_err check_order(const struct reader *reader, const char *low,
                               const char *high)
{
    size_t at[2] = {index_of(low), index_of(high)};
    const struct hf_yaml_node *where;
    const char *tail[2];
    int64_t ms[2];
    size_t i;

    for (i = 0; i < 2; i++) {
        ms[i] = span_of(&reader->class, &hf_class_fields[at[i]]);
        tail[i] = reader->set_by[at[i]] ? "" : " by default";
    }
    if (ms[0] <= ms[1])
        return HF_ERR_OK;
    /* The defaults are consistent, so the file sets at least one of the two
     * fields. */
    where =
        reader->set_by[at[1]] ? reader->set_by[at[1]] : reader->set_by[at[0]];
    return hf_yaml_error(&reader->yaml, where->mark, reader->error,
                         "%s (%s%s) is longer than %s (%s%s)", low,
                         hf_duration_print(hf_duration_ms(ms[0])).text, tail[0],
                         high, hf_duration_print(hf_duration_ms(ms[1])).text,
                         tail[1]);
}

/*
 * Check the waiver. A lock is risky if two holders at once would do damage
 * ("purpose: correctness"), and yet the guarded resource does not check fencing
 * tokens. The waiver names who accepts that risk. A risky class must have a
 * complete waiver, and any other class must have none. An expired waiver is
 * accepted, because no job should stop just because a review is late.
 */
static enum hf_err check_waiver(const struct reader *reader)
{
    const struct hf_yaml *yaml = &reader->yaml;
    const struct hf_yaml_node *node = hf_yaml_find(yaml->root, "waiver");
    const struct hf_waiver *waiver = &reader->class.waiver;
    bool is_needed = hf_class_is_risk(&reader->class);

    if (!node && !is_needed)
        return HF_ERR_OK;
    if (!node)
        return hf_yaml_error(
            yaml, hf_yaml_find(yaml->root, "purpose")->mark, reader->error,
            "purpose: a lock alone cannot stop a late write; add a fence and "
            "\"enforcement: fenced\", or \"waiver: {owner: NAME, expires: "
            "YYYY-MM-DD, why: TEXT}\"");
    if (!is_needed)
        return hf_yaml_error(yaml, node->name_mark, reader->error,
                             "a waiver is only for \"purpose: correctness\" "
                             "without a fence: remove it");
    if (!waiver->owner[0] || !waiver->expires[0] || !waiver->why[0])
        return hf_yaml_error(yaml, node->name_mark, reader->error,
                             "a waiver needs owner, expires and why");
    if (!hf_waiver_end(waiver))
        return hf_yaml_error(
            yaml, hf_yaml_find(node, "expires")->mark, reader->error,
            "waiver.expires takes a date of this century, as YYYY-MM-DD");
    return HF_ERR_OK;
}

static enum hf_err check_period(const struct reader *reader)
{
    if (reader->class.once_per_ms <= 0 || !reader->class.slots)
        return HF_ERR_OK;
    return hf_yaml_error(&reader->yaml,
                         reader->set_by[index_of("once_per")]->mark,
                         reader->error,
                         "once_per allows one run, and slots allows several; "
                         "remove one of them");
}

static enum hf_err read_all(struct reader *reader)
{
    const struct hf_yaml_node *root = reader->yaml.root;
    const struct hf_yaml_node *node;
    enum hf_err err = HF_ERR_OK;

    if (root->kind != HF_YAML_MAP)
        return hf_yaml_error(&reader->yaml, root->mark, reader->error,
                             "a class is a mapping of fields, such as "
                             "\"ttl: {default: 1m}\"");
    for (node = root->first; node && !err; node = node->next)
        err = read_member(reader, node);
    if (!err)
        err = check_waiver(reader);
    if (!err)
        err = check_period(reader);
    if (!err)
        err = check_order(reader, "ttl.min", "ttl.default");
    if (!err)
        err = check_order(reader, "ttl.default", "ttl.max");
    if (!err)
        err = check_order(reader, "wait.default", "wait.max");
    return err;
}

static void note_omission(const struct reader *reader, const char *file,
                          struct hf_error *omission)
{
    const char *names = "enforcement and quorum_loss";
    bool has_enforcement = reader->set_by[index_of("enforcement")];
    bool has_quorum_loss = reader->set_by[index_of("quorum_loss")];

    if (has_enforcement && has_quorum_loss)
        return;
    if (has_enforcement || has_quorum_loss)
        names = has_enforcement ? "quorum_loss" : "enforcement";
    (void)hf_error_set(
        omission, HF_ERR_CONFIG,
        "%s:1:1: state %s; the defaults are \"enforcement: "
        "advisory\" and \"quorum_loss: closed\" (holdfast-class(5))",
        file, names);
}

enum hf_err hf_class_parse(const char *name, const char *file,
                           const char *bytes, size_t size,
                           struct hf_class *class, struct hf_error *omission,
                           struct hf_error *error)
{
    const struct hf_class *built_in = hf_class_built_in(name);
    struct reader reader = {.error = error};
    enum hf_err err = hf_class_check_name(name, error);

    if (err)
        return err;
    /*
     * Start from the built-in class of the same name, or from the default class
     * if there is none. The default key template contains the name of the
     * class, so that two classes do not share keys by accident.
     */
    reader.class = built_in ? *built_in : hf_class_default;
    memcpy(reader.class.name, name, strlen(name) + 1);
    snprintf(reader.class.key, sizeof(reader.class.key),
             "local/%s/{command path}", name);
    err = hf_yaml_parse(&reader.yaml, file, bytes, size, error);
    if (err)
        return err;
    err = read_all(&reader);
    if (!err && !built_in && omission)
        note_omission(&reader, file, omission);
    if (!err && reader.class.fenced && reader.class.fails_open)
        err = hf_yaml_error(
            &reader.yaml, hf_yaml_find(reader.yaml.root, "quorum_loss")->mark,
            error,
            "quorum_loss: a fence refuses a job without a token; use closed");
    hf_yaml_clear(&reader.yaml);
    if (!err)
        *class = reader.class;
    return err;
}

enum hf_err hf_class_field_print(const struct hf_class_field *field,
                                 const struct hf_class *class,
                                 struct hf_buf *to)
{
    const char *at = (const char *)class + field->offset;
    const char *word;
    int64_t ms;

    switch (field->kind) {
    case HF_CLASS_FIELD_DURATION:
        ms = span_of(class, field);
        if (ms == HF_WARN_OFF)
            return hf_buf_add_str(to, "off");
        if (!ms && field->least)
            return hf_buf_add_str(to, "none");
        return hf_buf_add_str(to, hf_duration_print(hf_duration_ms(ms)).text);
    case HF_CLASS_FIELD_COUNT:
        if (!span_of(class, field))
            return hf_buf_add_str(to, "none");
        return hf_buf_printf(to, "%lld", (long long)span_of(class, field));
    case HF_CLASS_FIELD_PERIOD:
        ms = span_of(class, field);
        return hf_buf_add_str(to, ms ? hf_period_print(ms).text : "none");
    case HF_CLASS_FIELD_CHOICE:
        for (word = field->values; strchr(word, ' ') && *(const bool *)at; at++)
            word = strchr(word, ' ') + 1;
        return hf_buf_add(to, word, strcspn(word, " "));
    case HF_CLASS_FIELD_TEMPLATE:
        return hf_buf_add_str(to, at);
    case HF_CLASS_FIELD_TEXT:
    case HF_CLASS_FIELD_WHO:
        return hf_buf_add_str(to, *at ? at : "none");
    }
    return hf_buf_add_str(to, "none");
}
