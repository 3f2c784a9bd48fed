/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads JSON objects into structs; see base/field.h. It uses the jansson
 * parser.
 */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/field.h"
#include "base/hex.h"
#include "base/json_parse.h"

/* ---- one member --------------------------------------------------------- */

static enum hf_err wrong(const struct hf_field *field, struct hf_error *error,
                         const char *what)
{
    return hf_error_set(error, HF_ERR_USAGE, "\"%s\": %s", field->name, what);
}

static enum hf_err read_text(const struct hf_field *field, const json_t *json,
                             uint8_t *to, struct hf_error *error)
{
    size_t room = field->kind == HF_FIELD_TEXT ? field->size : field->item_size;
    size_t size = json_string_length(json);

    if (!json_is_string(json))
        return wrong(field, error, "must be a string");
    if (size >= room)
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%s\": too long: %zu bytes, at most %zu are "
                            "allowed",
                            field->name, size, room - 1);
    if (field->kind == HF_FIELD_STRING) {
        uint8_t *text = calloc(1, size + 1);

        if (!text)
            return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
        memcpy(to, &text, sizeof(text));
        to = text;
    }
    memcpy(to, json_string_value(json), size);
    return HF_ERR_OK;
}

static enum hf_err read_hex(const struct hf_field *field, const json_t *json,
                            uint8_t *to, struct hf_error *error)
{
    const char *text = json_string_value(json);

    if (!text || json_string_length(json) != 2 * field->size ||
        !hf_unhex(text, field->size, to))
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%s\": must be %zu lower-case hex digits",
                            field->name, 2 * field->size);
    return HF_ERR_OK;
}

static enum hf_err read_number(const struct hf_field *field, const json_t *json,
                               uint8_t *to, struct hf_error *error)
{
    int64_t number = json_integer_value(json);
    uint32_t number32 = (uint32_t)number;

    if (!json_is_integer(json))
        return wrong(field, error, "must be a whole number");
    if (field->kind != HF_FIELD_I64 && number < 0)
        return wrong(field, error, "must not be negative");
    if (field->kind != HF_FIELD_U32) {
        memcpy(to, &number, sizeof(number));
        return HF_ERR_OK;
    }
    if (number > UINT32_MAX)
        return wrong(field, error, "is larger than 4294967295");
    memcpy(to, &number32, sizeof(number32));
    return HF_ERR_OK;
}

/*
 * Read a number that is given as a string. A sign or a leading zero is refused,
 * so that each number has only one spelling.
 */
static enum hf_err read_decimal(const struct hf_field *field,
                                const json_t *json, uint8_t *to,
                                struct hf_error *error)
{
    const char *text = json_string_value(json);
    uint64_t number = 0;
    size_t size = json_string_length(json);
    bool is_right = text && size > 0 && (size == 1 || text[0] != '0');

    for (size_t i = 0; is_right && i < size; i++) {
        uint64_t digit = (uint64_t)text[i] - '0';

        is_right = digit <= 9 && !__builtin_mul_overflow(number, 10, &number) &&
                   !__builtin_add_overflow(number, digit, &number);
    }
    if (!is_right)
        return wrong(field, error,
                     "must be a string of decimal digits, at most "
                     "\"18446744073709551615\"");
    memcpy(to, &number, sizeof(number));
    return HF_ERR_OK;
}

static enum hf_err read_enum(const struct hf_field *field, const json_t *json,
                             uint8_t *to, struct hf_error *error)
{
    const char *text = json_string_value(json);

    if (!text)
        return wrong(field, error, "must be a string");
    for (int i = 0; field->names[i]; i++) {
        if (strcmp(field->names[i], text) == 0) {
            memcpy(to, &i, sizeof(i));
            return HF_ERR_OK;
        }
    }
    return hf_error_set(error, HF_ERR_USAGE,
                        "\"%s\": \"%.64s\" is not a known value", field->name,
                        text);
}

static enum hf_err read_object(const struct hf_field *fields, json_t *root,
                               uint8_t *record, struct hf_error *error);

/*
 * Read an array of objects. Its items cannot contain lists of objects
 * themselves, because HF_FIELD_DEPTH_MAX does not allow that much nesting.
 */
static enum hf_err read_list(const struct hf_field *field, const json_t *json,
                             uint8_t *to, struct hf_error *error)
{
    size_t count = json_array_size(json);
    uint8_t *items;

    if (!json_is_array(json))
        return wrong(field, error, "must be an array");
    if (count == 0)
        return HF_ERR_OK;
    items = calloc(count, field->item_size);
    if (!items)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    memcpy(to, &items, sizeof(items));
    memcpy(to - field->offset + field->count_offset, &count, sizeof(count));
    for (size_t i = 0; i < count; i++) {
        json_t *item = json_array_get(json, i);
        enum hf_err err;

        if (!json_is_object(item))
            return wrong(field, error, "must have objects only");
        err = read_object(field->of, item, items + i * field->item_size, error);
        if (err)
            return err;
    }
    return HF_ERR_OK;
}

static enum hf_err read_member(const struct hf_field *field, const json_t *json,
                               uint8_t *to, struct hf_error *error)
{
    bool is_true = json_is_true(json);

    switch (field->kind) {
    case HF_FIELD_TEXT:
    case HF_FIELD_STRING:
        return read_text(field, json, to, error);
    case HF_FIELD_HEX:
        return read_hex(field, json, to, error);
    case HF_FIELD_U32:
    case HF_FIELD_U64:
    case HF_FIELD_I64:
        return read_number(field, json, to, error);
    case HF_FIELD_BOOL:
        if (!json_is_boolean(json))
            return wrong(field, error, "must be true or false");
        memcpy(to, &is_true, sizeof(is_true));
        return HF_ERR_OK;
    case HF_FIELD_ENUM:
        return read_enum(field, json, to, error);
    case HF_FIELD_DECIMAL:
        return read_decimal(field, json, to, error);
    case HF_FIELD_LIST:
        return read_list(field, json, to, error);
    }
    return HF_ERR_INTERNAL;
}

/* ---- the object --------------------------------------------------------- */

static void zero(const struct hf_field *fields, uint8_t *record)
{
    for (const struct hf_field *field = fields; field->name; field++) {
        memset(record + field->offset, 0, field->size);
        if (field->kind == HF_FIELD_LIST)
            memset(record + field->count_offset, 0, sizeof(size_t));
    }
}

/*
 * Return the row with this name, or else the table's last row, whose name is
 * NULL.
 */
static const struct hf_field *find(const struct hf_field *fields,
                                   const char *name)
{
    const struct hf_field *field = fields;

    /* The first letter rules out most rows without a call. */
    while (field->name &&
           (field->name[0] != name[0] || strcmp(field->name, name) != 0))
        field++;
    return field;
}

static enum hf_err read_object(const struct hf_field *fields, json_t *root,
                               uint8_t *record, struct hf_error *error)
{
    const char *name;
    json_t *value;

    json_object_foreach(root, name, value)
    {
        const struct hf_field *field = find(fields, name);
        enum hf_err err;

        if (!field->name && field->ignores)
            continue;
        if (!field->name)
            return hf_error_set(error, HF_ERR_USAGE,
                                "\"%.64s\": no such member", name);
        hf_assert(hf_field_is_sound(field));
        err = read_member(field, value, record + field->offset, error);
        if (err)
            return err;
    }
    for (const struct hf_field *field = fields; field->name; field++) {
        if (field->need == HF_FIELD_ALWAYS &&
            !json_object_get(root, field->name))
            return wrong(field, error, "is missing");
    }
    return HF_ERR_OK;
}

enum hf_err hf_field_decode(const struct hf_field *fields, const char *text,
                            size_t size, void *record, struct hf_error *error)
{
    json_t *root;
    enum hf_err err;

    zero(fields, record);
    if (size > HF_FIELD_BYTES_MAX)
        return hf_error_set(error, HF_ERR_USAGE,
                            "too long: %zu bytes, at most %d are allowed", size,
                            HF_FIELD_BYTES_MAX);
    err = hf_json_parse(text, size, HF_FIELD_DEPTH_MAX, &root, error);
    if (err)
        return err;
    err = read_object(fields, root, record, error);
    json_decref(root);
    if (err) {
        hf_field_free(fields, record, 0);
        zero(fields, record);
    }
    return err;
}
