/* SPDX-License-Identifier: Apache-2.0 */
/* The OpenAPI description, from the same tables that read and write messages.
 */
#include <stdio.h>
#include <string.h>

#include "api/fields.h"
#include "base/json.h"

/* 1 to 128 bytes, but neither "." nor "..". */
#define NO_DOT "[A-Za-z0-9_@:+=%-]"
#define ANY "[A-Za-z0-9._@:+=%-]"
#define SEGMENT "(" ANY "{3,128}|" NO_DOT ANY "?|[.]" NO_DOT ")"

/* What the tables do not say about a text: how it must look. */
static const struct format {
    const char *name;
    const char *pattern; /* without ^ and $ */
} formats[] = {
    /* The rule of hf_key_check, except for its limit on the whole length. */
    {"key", SEGMENT "(/" SEGMENT ")+"},
    {"session", "[0-9a-f]{32}"},
    {"class", "[a-z][a-z0-9-]{0,63}"},
};

/* Add the pattern of a text with this name, if there is one. A member may also
 * be empty, as if it were missing. */
static void add_pattern(struct hf_json *json, const char *name, bool is_member)
{
    char pattern[256];

    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++)
        if (strcmp(formats[i].name, name) == 0) {
            (void)snprintf(pattern, sizeof(pattern),
                           is_member ? "^(%s)?$" : "^%s$", formats[i].pattern);
            hf_json_text(json, "pattern", pattern);
        }
}

/* ---- schemas ------------------------------------------------------------- */

static void add_object(struct hf_json *json, const char *name,
                       const struct hf_field *fields);

static void add_text(struct hf_json *json, const struct hf_field *field,
                     bool is_input)
{
    hf_json_text(json, "type", "string");
    hf_json_u64(json, "maxLength", field->size - 1);
    if (is_input)
        add_pattern(json, field->name, true);
}

static void add_number(struct hf_json *json, const char *format, int64_t least,
                       int64_t most)
{
    hf_json_text(json, "type", "integer");
    hf_json_text(json, "format", format);
    hf_json_i64(json, "minimum", least);
    hf_json_i64(json, "maximum", most);
}

static void add_names(struct hf_json *json, const char *const *names)
{
    hf_json_text(json, "type", "string");
    hf_json_array(json, "enum");
    for (; *names; names++)
        hf_json_text(json, NULL, *names);
    hf_json_array_end(json);
}

static void add_schema(struct hf_json *json, const char *name,
                       const struct hf_field *field, bool is_input)
{
    char pattern[32];

    hf_json_object(json, name);
    switch (field->kind) {
    case HF_FIELD_TEXT:
        add_text(json, field, is_input);
        break;
    case HF_FIELD_HEX:
        (void)snprintf(pattern, sizeof(pattern), "^[0-9a-f]{%zu}$",
                       2 * field->size);
        hf_json_text(json, "type", "string");
        hf_json_text(json, "pattern", pattern);
        break;
    case HF_FIELD_DECIMAL:
        hf_json_text(json, "type", "string");
        hf_json_text(json, "pattern", "^(0|[1-9][0-9]{0,18})$");
        break;
    case HF_FIELD_U32:
        add_number(json, "int64", 0, UINT32_MAX);
        break;
    case HF_FIELD_U64:
        add_number(json, "int64", 0, INT64_MAX);
        break;
    case HF_FIELD_I64:
        add_number(json, "int64", is_input ? 0 : INT64_MIN, INT64_MAX);
        break;
    case HF_FIELD_BOOL:
        hf_json_text(json, "type", "boolean");
        break;
    case HF_FIELD_ENUM:
        add_names(json, field->names);
        break;
    case HF_FIELD_LIST:
        hf_json_text(json, "type", "array");
        add_object(json, "items", field->of);
        break;
    }
    hf_json_object_end(json);
}

/* A table that ignores unknown members is one that clients read, or both
 * sides: then the members of a newer program are no error. */
static void add_object(struct hf_json *json, const char *name,
                       const struct hf_field *fields)
{
    const struct hf_field *field = fields;
    bool has_need = false;
    bool is_input;

    while (field->name)
        field++;
    is_input = !field->ignores;
    hf_json_object(json, name);
    hf_json_text(json, "type", "object");
    hf_json_object(json, "properties");
    for (field = fields; field->name; field++) {
        add_schema(json, field->name, field, is_input);
        has_need = has_need || field->need == HF_FIELD_ALWAYS;
    }
    hf_json_object_end(json);
    if (is_input)
        hf_json_bool(json, "additionalProperties", false);
    if (has_need) {
        hf_json_array(json, "required");
        for (field = fields; field->name; field++)
            if (field->need == HF_FIELD_ALWAYS)
                hf_json_text(json, NULL, field->name);
        hf_json_array_end(json);
    }
    hf_json_object_end(json);
}

/* ---- requests ------------------------------------------------------------ */

/* "locks/KEY" has the word "key"; false: it has none. */
static bool word_of(const struct hf_wire_row *row, char to[16])
{
    const char *slash = strchr(row->path, '/');
    size_t i = 0;

    if (!slash)
        return false;
    for (; i < 15 && slash[i + 1]; i++)
        to[i] = (char)(slash[i + 1] | 0x20); /* to lower case */
    to[i] = '\0';
    return true;
}

static void add_parameters(struct hf_json *json, const struct hf_wire_row *row)
{
    char word[16];

    hf_json_array(json, "parameters");
    if (word_of(row, word)) {
        hf_json_object(json, NULL);
        hf_json_text(json, "name", word);
        hf_json_text(json, "in", "path");
        hf_json_bool(json, "required", true);
        hf_json_object(json, "schema");
        hf_json_text(json, "type", "string");
        add_pattern(json, word, false);
        hf_json_object_end(json);
        hf_json_object_end(json);
    }
    for (const struct hf_field *field = row->in;
         hf_wire_has_query(row) && field->name; field++) {
        hf_json_object(json, NULL);
        hf_json_text(json, "name", field->name);
        hf_json_text(json, "in", "query");
        hf_json_bool(json, "required", field->need == HF_FIELD_ALWAYS);
        add_schema(json, "schema", field, true);
        hf_json_object_end(json);
    }
    hf_json_array_end(json);
}

static void add_response(struct hf_json *json, const char *status,
                         const char *meaning, const char *type,
                         const struct hf_field *fields)
{
    hf_json_object(json, status);
    hf_json_text(json, "description", meaning);
    if (fields && fields->name) {
        hf_json_object(json, "content");
        hf_json_object(json, type);
        add_object(json, "schema", fields);
        hf_json_object_end(json);
        hf_json_object_end(json);
    }
    hf_json_object_end(json);
}

static void add_responses(struct hf_json *json, enum hf_request_kind kind)
{
    static const char type[] = "application/json";
    const struct hf_field *out = hf_wire_rows[kind].out;

    hf_json_object(json, "responses");
    if (kind == HF_REQUEST_ACQUIRE) {
        add_response(json, "201", "granted", type, out);
        add_response(json, "202",
                     "still waiting: ask again with the same grant", type, out);
        add_response(json, "409", "taken", type, out);
        add_response(json, "423", "frozen", "application/problem+json",
                     hf_wire_problem_fields);
        add_response(json, "429", "the namespace has reached its quota",
                     "application/problem+json", hf_wire_problem_fields);
    } else if (kind == HF_REQUEST_RELEASE || !out->name) {
        add_response(json, "204", "done", type, NULL);
    } else {
        add_response(json, "200", "done", type, out);
    }
    if (kind == HF_REQUEST_RELEASE)
        add_response(json, "412", "somebody else holds the key", type, out);
    if (kind == HF_REQUEST_END_MIN_HOLD)
        add_response(json, "412", "there is no such minimum hold", type, out);
    add_response(json, "default", "refused or failed; detail says why",
                 "application/problem+json", hf_wire_problem_fields);
    hf_json_object_end(json);
}

static void add_operation(struct hf_json *json, enum hf_request_kind kind)
{
    const struct hf_wire_row *row = &hf_wire_rows[kind];
    char method[8];
    size_t i = 0;

    for (; i < 7 && row->method[i]; i++)
        method[i] = (char)(row->method[i] | 0x20);
    method[i] = '\0';
    hf_json_object(json, method);
    hf_json_text(json, "operationId", hf_request_name(kind));
    hf_json_text(json, "summary", hf_request_rows[kind].meaning);
    add_parameters(json, row);
    if (!hf_wire_has_query(row) && row->in->name) {
        hf_json_object(json, "requestBody");
        hf_json_object(json, "content");
        hf_json_object(json, "application/json");
        add_object(json, "schema", row->in);
        hf_json_object_end(json);
        hf_json_object_end(json);
        hf_json_object_end(json);
    }
    add_responses(json, kind);
    hf_json_object_end(json);
}

/* All requests with this path, if `first` is the first of them. */
static void add_path(struct hf_json *json, int first)
{
    const char *path = hf_wire_rows[first].path;
    char name[64];
    char word[16];

    for (int i = 0; i < first; i++)
        if (strcmp(hf_wire_rows[i].path, path) == 0)
            return;
    (void)snprintf(name, sizeof(name), "/v1/%s", path);
    if (word_of(&hf_wire_rows[first], word))
        (void)snprintf(name, sizeof(name), "/v1/%.*s/{%s}",
                       (int)strcspn(path, "/"), path, word);
    hf_json_object(json, name);
    for (int i = first; i < HF_REQUEST_COUNT; i++)
        if (strcmp(hf_wire_rows[i].path, path) == 0)
            add_operation(json, (enum hf_request_kind)i);
    hf_json_object_end(json);
}

enum hf_err hf_wire_add_openapi(const char *version, struct hf_buf *to)
{
    struct hf_json json;

    hf_json_begin(&json, to);
    hf_json_object(&json, NULL);
    hf_json_text(&json, "openapi", "3.0.3");
    hf_json_object(&json, "info");
    hf_json_text(&json, "title", "Holdfast arbiter");
    hf_json_text(&json, "version", version);
    hf_json_object_end(&json);
    hf_json_object(&json, "paths");
    for (int kind = 0; kind < HF_REQUEST_COUNT; kind++)
        if (hf_wire_rows[kind].method[0])
            add_path(&json, kind);
    hf_json_object_end(&json);
    hf_json_object_end(&json);
    return hf_json_end(&json);
}
