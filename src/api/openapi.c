/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Generates the OpenAPI description from the same tables that encode and decode
 * the messages.
 */
#include "api/openapi.h"

#include <stdio.h>
#include <string.h>

#include "api/fields.h"
#include "base/json.h"
#include "base/words.h"

/*
 * Regular expressions for a segment of a key: 1 to 128 bytes, but neither "."
 * nor "..".
 */
#define NO_DOT "[A-Za-z0-9_@:+=%-]"
#define ANY "[A-Za-z0-9._@:+=%-]"
#define SEGMENT "(" ANY "{3,128}|" NO_DOT ANY "?|[.]" NO_DOT ")"

/* The syntax of some string members, which the field tables do not describe. */
static const struct format {
    const char *name;
    const char *pattern; /* without ^ and $ */
} formats[] = {
    /* This is the rule of hf_key_check, except for its limit on the total
     * length. */
    {"key", SEGMENT "(/" SEGMENT ")+"},
    {"session", "[0-9a-f]{32}"},
    {"class", "[a-z][a-z0-9-]{0,63}"},
};

/*
 * If `formats` has a pattern for `name`, add that pattern. `is_member` is true
 * for a JSON member or a query parameter, and false for a part of the URL's
 * path. With `is_member`, the pattern also allows the empty string, which
 * counts as a missing value.
 */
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

/* ---- names and meanings ------------------------------------------------- */

enum { NAME_SIZE = 96 };

static const struct meaning {
    const char *schema; /* a prefix of the schema's name */
    const char *member;
    const char *text;
} meanings[] = {
#define HF_MEMBER(member, text) {"", member, text},
#define HF_MEMBER_OF(schema, member, text) {schema, member, text},
#include "api/members.def"
#undef HF_MEMBER
#undef HF_MEMBER_OF
};

static void add_meaning(struct hf_json *json, const char *schema,
                        const char *member)
{
    for (size_t i = 0; i < sizeof(meanings) / sizeof(meanings[0]); i++) {
        if (strcmp(meanings[i].member, member) == 0 &&
            hf_begins_with(schema, meanings[i].schema)) {
            hf_json_text(json, "description", meanings[i].text);
            return;
        }
    }
}

/*
 * Build the name of a schema in CamelCase. For example, SESSION_OPEN, "" and
 * "Request" give SessionOpenRequest.
 */
static void name_schema(int kind, const char *member, const char *role,
                        char to[NAME_SIZE])
{
    char words[NAME_SIZE];
    size_t size = 0;

    (void)snprintf(words, sizeof(words), "_%s_%s_%s",
                   hf_request_name((enum hf_request_kind)kind), member, role);
    for (size_t i = 1; words[i]; i++) {
        char lower = (char)(words[i] | 0x20);

        if (words[i] != '_')
            to[size++] = words[i - 1] == '_' ? (char)(lower & ~0x20) : lower;
    }
    to[size] = '\0';
}

/* Name `items` after their list in `fields`. Returns false if there is none. */
static bool name_list_in(int kind, const struct hf_field *fields,
                         const struct hf_field *items, char to[NAME_SIZE])
{
    for (const struct hf_field *field = fields; field->name; field++) {
        if (field->of == items) {
            name_schema(kind, field->name, "Item", to);
            return true;
        }
    }
    return false;
}

/*
 * Get the name of the schema for the items of a list. Several answers may have
 * lists of the same items; those lists share one schema, which is named after
 * the first of them. Items that are in no answer are named after a request.
 */
static void name_items(const struct hf_field *items, char to[NAME_SIZE])
{
    for (int kind = 0; kind < HF_REQUEST_COUNT; kind++) {
        if (name_list_in(kind, hf_wire_rows[kind].out, items, to))
            return;
    }
    for (int kind = 0;; kind++) {
        hf_assert(kind < HF_REQUEST_COUNT);
        if (name_list_in(kind, hf_wire_rows[kind].in, items, to))
            return;
    }
}

static void add_reference(struct hf_json *json, const char *name,
                          const char *schema)
{
    char path[NAME_SIZE + 32];

    (void)snprintf(path, sizeof(path), "#/components/schemas/%s", schema);
    hf_json_object(json, name);
    hf_json_text(json, "$ref", path);
    hf_json_object_end(json);
}

/* ---- schemas ------------------------------------------------------------ */

static void add_text(struct hf_json *json, const struct hf_field *field,
                     bool is_input)
{
    hf_json_text(json, "type", "string");
    hf_json_u64(
        json, "maxLength",
        (field->kind == HF_FIELD_TEXT ? field->size : field->item_size) - 1);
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

static void add_type(struct hf_json *json, const struct hf_field *field,
                     bool is_input)
{
    char pattern[32];
    char items[NAME_SIZE];

    switch (field->kind) {
    case HF_FIELD_TEXT:
    case HF_FIELD_STRING:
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
        name_items(field->of, items);
        add_reference(json, "items", items);
        break;
    }
}

/*
 * Add the schema of an object. If the table `fields` refuses unknown members,
 * it describes the input of a request, and the schema forbids additional
 * properties. The schema of an answer allows them, because a newer arbiter may
 * add members.
 */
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
        hf_json_object(json, field->name);
        add_meaning(json, name, field->name);
        add_type(json, field, is_input);
        hf_json_object_end(json);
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

static bool has_body(const struct hf_wire_row *row)
{
    return !hf_wire_has_query(row) && row->in->name;
}

static void add_items_of(struct hf_json *json, int kind,
                         const struct hf_field *fields)
{
    for (const struct hf_field *field = fields; field->name; field++) {
        char name[NAME_SIZE];
        char own_name[NAME_SIZE];

        if (!field->of)
            continue;
        name_schema(kind, field->name, "Item", own_name);
        name_items(field->of, name);
        if (strcmp(name, own_name) == 0)
            add_object(json, name, field->of);
    }
}

static void add_schemas_of(struct hf_json *json, int kind)
{
    const struct hf_wire_row *row = &hf_wire_rows[kind];
    char name[NAME_SIZE];

    name_schema(kind, "", "Request", name);
    if (has_body(row))
        add_object(json, name, row->in);
    name_schema(kind, "", "Answer", name);
    if (row->out->name)
        add_object(json, name, row->out);
    add_items_of(json, kind, row->in);
    add_items_of(json, kind, row->out);
}

static void add_components(struct hf_json *json)
{
    hf_json_object(json, "components");
    hf_json_object(json, "schemas");
    add_object(json, "Problem", hf_wire_problem_fields);
    for (int kind = 0; kind < HF_REQUEST_COUNT; kind++)
        if (hf_wire_rows[kind].method[0])
            add_schemas_of(json, kind);
    hf_json_object_end(json);
    hf_json_object(json, "securitySchemes");
    hf_json_object(json, "certificate");
    hf_json_text(json, "type", "mutualTLS");
    hf_json_text(json, "description",
                 "The certificate of an enrolled host, or one with a SPIFFE "
                 "name. A proxy that the arbiter trusts may forward it in "
                 "X-Forwarded-Client-Cert.");
    hf_json_object_end(json);
    hf_json_object(json, "token");
    hf_json_text(json, "type", "http");
    hf_json_text(json, "scheme", "bearer");
    hf_json_text(json, "bearerFormat", "JWT");
    hf_json_text(json, "description",
                 "A token of an issuer that the arbiter trusts. That of "
                 "lockctl login names a person for force-releases and "
                 "freezes.");
    hf_json_object_end(json);
    hf_json_object_end(json);
    hf_json_object_end(json);
}

/*
 * List the ways to authenticate; any one is enough. The empty entry stands for
 * the Unix socket, for which OpenAPI has no scheme.
 */
static void add_security(struct hf_json *json)
{
    static const char *const schemes[] = {"certificate", "token"};

    hf_json_array(json, "security");
    for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++) {
        hf_json_object(json, NULL);
        hf_json_array(json, schemes[i]);
        hf_json_array_end(json);
        hf_json_object_end(json);
    }
    hf_json_object(json, NULL);
    hf_json_object_end(json);
    hf_json_array_end(json);
}

/* ---- requests ----------------------------------------------------------- */

/*
 * Get the name of the path's parameter, such as "key" for "locks/KEY". Returns
 * false if the path has none.
 */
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

static void add_parameters(struct hf_json *json, enum hf_request_kind kind)
{
    const struct hf_wire_row *row = &hf_wire_rows[kind];
    char schema[NAME_SIZE];
    char word[16];

    name_schema(kind, "", "Request", schema);
    hf_json_array(json, "parameters");
    if (word_of(row, word)) {
        hf_json_object(json, NULL);
        hf_json_text(json, "name", word);
        hf_json_text(json, "in", "path");
        add_meaning(json, schema, word);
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
        add_meaning(json, schema, field->name);
        hf_json_object(json, "schema");
        add_type(json, field, true);
        hf_json_object_end(json);
        hf_json_object_end(json);
    }
    hf_json_array_end(json);
}

static void add_content(struct hf_json *json, const char *type,
                        const char *schema)
{
    hf_json_object(json, "content");
    hf_json_object(json, type);
    add_reference(json, "schema", schema);
    hf_json_object_end(json);
    hf_json_object_end(json);
}

/*
 * Add a response that is not an error. Its body is the request's answer, unless
 * the status is 204 or the answer has no fields.
 */
static void add_answer(struct hf_json *json, enum hf_request_kind kind,
                       const char *status, const char *meaning)
{
    char schema[NAME_SIZE];

    name_schema(kind, "", "Answer", schema);
    hf_json_object(json, status);
    hf_json_text(json, "description", meaning);
    if (hf_wire_rows[kind].out->name && strcmp(status, "204") != 0)
        add_content(json, "application/json", schema);
    hf_json_object_end(json);
}

static void add_problem(struct hf_json *json, const char *status,
                        const char *meaning)
{
    hf_json_object(json, status);
    hf_json_text(json, "description", meaning);
    add_content(json, "application/problem+json", "Problem");
    hf_json_object_end(json);
}

static void add_problems(struct hf_json *json, enum hf_request_kind kind)
{
    const struct hf_request_row *row = &hf_request_rows[kind];

    add_problem(json, "400", "The request is invalid.");
    add_problem(json, "401", "The client is not authenticated.");
    add_problem(json, "403", "The client may not do this.");
    add_problem(json, "404",
                "The class, or what is to be changed, is unknown.");
    if (row->sender == HF_SENDER_OWNER)
        add_problem(json, "410", "The session has ended, or is revoked.");
    add_problem(json, "413", "The body is too large.");
    if (kind == HF_REQUEST_ACQUIRE)
        add_problem(json, "421", "The session is in another cluster.");
    if (row->effect == HF_EFFECT_WRITES) {
        add_problem(json, "422", "A class has changed, or is in use.");
        add_problem(json, "423", "An operator has frozen the key.");
        add_problem(json, "429", "The namespace has reached its quota.");
    }
    add_problem(json, "500", "A bug in the arbiter.");
    add_problem(json, "503",
                "Ask another arbiter, or again after Retry-After; unless the "
                "code is sealed.");
}

static void add_responses(struct hf_json *json, enum hf_request_kind kind)
{
    hf_json_object(json, "responses");
    if (kind == HF_REQUEST_ACQUIRE) {
        add_answer(json, kind, "201", "The key is granted.");
        add_answer(json, kind, "202",
                   "Still waiting: ask again with the same grant id.");
        add_answer(json, kind, "409",
                   "Others have the key. The answer "
                   "also has the code busy.");
    } else if (kind == HF_REQUEST_RELEASE || !hf_wire_rows[kind].out->name) {
        add_answer(json, kind, "204", "Done.");
    } else {
        add_answer(json, kind, "200", "Done.");
    }
    if (kind == HF_REQUEST_RELEASE)
        add_answer(json, kind, "412",
                   "There is no such hold. The answer "
                   "also has the code not-held, and may have the member "
                   "foreign of a Problem.");
    if (kind == HF_REQUEST_MAP_MOVE || kind == HF_REQUEST_EPOCH_ADVANCE)
        add_answer(json, kind, "412", "The record has changed meanwhile.");
    add_problems(json, kind);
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
    add_parameters(json, kind);
    if (has_body(row)) {
        char schema[NAME_SIZE];

        name_schema(kind, "", "Request", schema);
        hf_json_object(json, "requestBody");
        add_content(json, "application/json", schema);
        hf_json_object_end(json);
    }
    add_responses(json, kind);
    hf_json_object_end(json);
}

/*
 * Add the path of the request `first`, with all requests that share it. Does
 * nothing if an earlier request has the same path.
 */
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
    hf_json_text(&json, "openapi", "3.1.0");
    hf_json_object(&json, "info");
    hf_json_text(&json, "title", "Holdfast arbiter");
    hf_json_text(&json, "version", version);
    hf_json_text(&json, "description",
                 "Locks with leases and fencing tokens. A client that takes "
                 "locks must keep the numbered rules of docs/protocol.md. On "
                 "the Unix socket a client is known by its user id, and needs "
                 "no credentials.");
    hf_json_object_end(&json);
    add_security(&json);
    add_components(&json);
    hf_json_object(&json, "paths");
    for (int kind = 0; kind < HF_REQUEST_COUNT; kind++)
        if (hf_wire_rows[kind].method[0])
            add_path(&json, kind);
    hf_json_object_end(&json);
    hf_json_object_end(&json);
    return hf_json_end(&json);
}
