/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests in HTTP, which clients write and the arbiter reads; see api/wire.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/fields.h"
#include "base/array.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/words.h"

#define ROOT "/v1/"
enum { LIST_LIMIT = 100 };

const char *hf_wire_method(enum hf_request_kind kind)
{
    return hf_wire_rows[kind].method;
}

void hf_wire_clear(struct hf_request *request)
{
    hf_field_free(hf_wire_rows[request->kind].in, request, 0);
    hf_request_clear(request);
}

/*
 * Return the member of the request that holds the KEY, SESSION or CLASS part of
 * the path, and set *size to its size. Returns NULL if the path has no such
 * part.
 */
static char *path_member(const struct hf_wire_row *row,
                         struct hf_request *request, size_t *size)
{
    const char *slash = strchr(row->path, '/');

    if (!slash)
        return NULL;
    if (strcmp(slash, "/SESSION") == 0) {
        *size = sizeof(request->session.id);
        return request->session.id;
    }
    if (strcmp(slash, "/CLASS") == 0) {
        *size = sizeof(request->class_name);
        return request->class_name;
    }
    hf_assert(strcmp(slash, "/KEY") == 0);
    *size = sizeof(request->key);
    return request->key;
}

/* ---- writing ------------------------------------------------------------ */

/*
 * Append the request's input as a URL query. To format a value, this encodes
 * the field as a JSON object and extracts the value from that text.
 */
static enum hf_err add_query(const struct hf_field *fields,
                             const struct hf_request *request,
                             struct hf_buf *to)
{
    const char *before = "?";

    for (const struct hf_field *field = fields; field->name; field++) {
        struct hf_field one[2] = {*field, HF_FIELD_END};
        struct hf_buf json;
        char *value;

        hf_buf_init(&json, HF_WIRE_REQUEST_MAX);
        if (hf_field_encode(one, request, &json)) {
            enum hf_err err = json.failed ? json.failed : HF_ERR_USAGE;

            hf_buf_clear(&json);
            return err;
        }
        /* The JSON is {"NAME":VALUE}, or {} for an optional field that is
         * empty. No text that goes into a query has a character that JSON
         * escapes. */
        if (json.size > 2) {
            json.data[json.size - 1] = '\0';
            value = json.data + strlen("{\"\":") + strlen(field->name);
            if (*value == '"') {
                value++;
                value[strlen(value) - 1] = '\0';
            }
            hf_buf_add_str(to, before);
            hf_buf_add_str(to, field->name);
            hf_buf_add_str(to, "=");
            (void)hf_http_add_encoded(to, value);
            before = "&";
        }
        hf_buf_clear(&json);
    }
    return to->failed;
}

enum hf_err hf_wire_add_request(const struct hf_request *request,
                                struct hf_buf *target, struct hf_buf *body)
{
    const struct hf_wire_row *row = &hf_wire_rows[request->kind];
    const char *name;
    size_t size;
    enum hf_err err;

    hf_buf_add_str(target, ROOT);
    hf_buf_add(target, row->path, strcspn(row->path, "/"));
    name = path_member(row, (struct hf_request *)request, &size);
    if (name) {
        hf_buf_add_str(target, "/");
        (void)hf_http_add_encoded(target, name);
    }
    if (hf_wire_has_query(row))
        err = add_query(row->in, request, target);
    else
        err = hf_field_encode(row->in, request, body);
    return target->failed ? target->failed : err;
}

/* ---- reading ------------------------------------------------------------ */

/*
 * Return whether `path`, without ROOT, matches the row's path. If so, *rest is
 * what follows its fixed part.
 */
static bool matches_path(const struct hf_wire_row *row, const char *path,
                         const char **rest)
{
    size_t fixed = 0;

    while (path[fixed] && path[fixed] != '/' && path[fixed] == row->path[fixed])
        fixed++;
    if (!row->method[0] || (row->path[fixed] && row->path[fixed] != '/'))
        return false;
    *rest = path + fixed;
    if (!row->path[fixed])
        return !**rest;
    return *(*rest)++ == '/' && **rest;
}

/*
 * Return whether a value from the query is a number or a boolean, and so goes
 * into JSON without quotes.
 */
static bool is_plain(const struct hf_field *field, const char *value)
{
    switch (field->kind) {
    case HF_FIELD_BOOL:
        return strcmp(value, "true") == 0 || strcmp(value, "false") == 0;
    case HF_FIELD_U32:
    case HF_FIELD_U64:
    case HF_FIELD_I64:
        return *value && strspn(value, "0123456789") == strlen(value) &&
               (value[0] != '0' || !value[1]);
    case HF_FIELD_TEXT:
    case HF_FIELD_HEX:
    case HF_FIELD_ENUM:
    case HF_FIELD_DECIMAL:
    case HF_FIELD_STRING:
    case HF_FIELD_LIST:
        break;
    }
    return false;
}

/*
 * Convert the query to a JSON object, so that the same decoder handles queries
 * and bodies.
 */
static enum hf_err query_to_json(const struct hf_field *fields,
                                 const char *query, struct hf_buf *json)
{
    const char *before = "{";
    const char *name;
    const char *value;

    while (hf_http_next_pair(&query, &name, &value)) {
        const struct hf_field *field = fields;

        while (field->name && strcmp(field->name, name) != 0)
            field++;
        hf_buf_add_str(json, before);
        hf_json_add_string(json, name, strlen(name));
        hf_buf_add_str(json, ":");
        if (field->name && is_plain(field, value))
            hf_buf_add_str(json, value);
        else
            hf_json_add_string(json, value, strlen(value));
        before = ",";
    }
    return hf_buf_add_str(json, before[0] == '{' ? "{}" : "}");
}

static enum hf_err read_members(const struct hf_wire_row *row,
                                const struct hf_http_message *message,
                                struct hf_request *request,
                                struct hf_error *error)
{
    const char *query = message->query;
    const char *name;
    const char *value;
    struct hf_buf json = HF_BUF_INIT(HF_WIRE_REQUEST_MAX);
    enum hf_err err;

    if (!hf_wire_has_query(row)) {
        if (hf_http_next_pair(&query, &name, &value))
            return hf_error_set(error, HF_ERR_USAGE,
                                "\"%.64s\": the members of this request belong "
                                "into its body, as JSON",
                                name);
        if (!message->body_size)
            return hf_field_decode(row->in, "{}", 2, request, error);
        return hf_field_decode(row->in, message->body, message->body_size,
                               request, error);
    }
    if (message->body_size)
        return hf_error_set(error, HF_ERR_USAGE,
                            "this request has no body; put its members into "
                            "the query");
    err = query_to_json(row->in, message->query, &json);
    if (err)
        (void)hf_error_set(error, err, "cannot read the query");
    else
        err = hf_field_decode(row->in, json.data, json.size, request, error);
    hf_buf_clear(&json);
    return err;
}

/*
 * Fill in defaults and derived members, and check the rules that the field
 * tables cannot express.
 */
static enum hf_err complete(struct hf_request *request, struct hf_error *error)
{
    if (!request->class_name[0])
        memcpy(request->class_name, hf_class_default.name,
               sizeof(request->class_name));
    if (request->kind == HF_REQUEST_LIST && !request->in.list.limit)
        request->in.list.limit = LIST_LIMIT;
    if (request->kind == HF_REQUEST_RELEASE && !request->in.hold.token &&
        hf_is_zero(request->in.hold.grant, HF_GRANT_ID_SIZE))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "\"token\" is missing: which grant do you release?");
    if (request->kind == HF_REQUEST_SESSION_OPEN && request->key[0] &&
        hf_key_check(request->key, error))
        return HF_ERR_USAGE;
    if (request->session.id[0] &&
        (strlen(request->session.id) != HF_SESSION_ID_SIZE - 1 ||
         !hf_hex_u64(request->session.id, &request->session.lease)))
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%s\" is not the id of a session",
                            request->session.id);
    return HF_ERR_OK;
}

/*
 * Find the kind of request for a message. *rest is what follows the fixed part
 * of its path.
 */
static enum hf_wire_found find(const struct hf_http_message *message,
                               enum hf_request_kind *kind, const char **rest)
{
    enum hf_wire_found found = HF_WIRE_NO_PATH;

    if (strncmp(message->path, ROOT, strlen(ROOT)) != 0)
        return found;
    for (int i = 0; i < HF_REQUEST_COUNT; i++) {
        if (!matches_path(&hf_wire_rows[i], message->path + strlen(ROOT), rest))
            continue;
        if (strcmp(hf_wire_rows[i].method, message->method) == 0) {
            *kind = (enum hf_request_kind)i;
            return HF_WIRE_REQUEST;
        }
        found = HF_WIRE_NO_METHOD;
    }
    return found;
}

enum hf_request_kind hf_wire_kind(const struct hf_http_message *message)
{
    enum hf_request_kind kind = HF_REQUEST_COUNT;
    const char *rest;

    (void)find(message, &kind, &rest);
    return kind;
}

const char *hf_wire_name(const struct hf_http_message *message)
{
    enum hf_request_kind kind;
    const char *rest = "";

    return find(message, &kind, &rest) == HF_WIRE_REQUEST ? rest : "";
}

void hf_wire_methods(const struct hf_http_message *message,
                     char to[HF_WIRE_METHODS_SIZE])
{
    const char *rest;
    size_t used = 0;

    *to = '\0';
    if (strncmp(message->path, ROOT, strlen(ROOT)) != 0)
        return;
    for (int i = 0; i < HF_REQUEST_COUNT; i++)
        if (matches_path(&hf_wire_rows[i], message->path + strlen(ROOT), &rest))
            used +=
                (size_t)snprintf(to + used, HF_WIRE_METHODS_SIZE - used, "%s%s",
                                 used ? ", " : "", hf_wire_rows[i].method);
}

enum hf_wire_found hf_wire_read_request(const struct hf_http_message *message,
                                        struct hf_request *request,
                                        struct hf_error *error)
{
    enum hf_request_kind kind = HF_REQUEST_COUNT;
    const char *rest = "";
    enum hf_wire_found found = find(message, &kind, &rest);
    const struct hf_wire_row *row;
    char *name;
    size_t size;

    if (found != HF_WIRE_REQUEST)
        return found;
    row = &hf_wire_rows[kind];
    request->kind = kind;
    if (read_members(row, message, request, error))
        return HF_WIRE_BAD;
    name = path_member(row, request, &size);
    if (name && strlen(rest) >= size) {
        (void)hf_error_set(error, HF_ERR_USAGE,
                           "\"%.64s...\" is too long: at most %zu bytes are "
                           "allowed",
                           rest, size - 1);
        return HF_WIRE_BAD;
    }
    if (name)
        memcpy(name, rest, strlen(rest) + 1);
    return complete(request, error) ? HF_WIRE_BAD : HF_WIRE_REQUEST;
}
