/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes structs as JSON objects; see base/field.h. Reading is in
 * field_decode.c, so that programs which only write need not link the JSON
 * parser.
 */
#include "base/field.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/hex.h"
#include "base/utf8.h"

static bool size_is_right(const struct hf_field *field)
{
    switch (field->kind) {
    case HF_FIELD_TEXT:
    case HF_FIELD_HEX:
        return field->size > 0 && field->size <= HF_FIELD_BYTES_MAX;
    case HF_FIELD_U32:
        return field->size == sizeof(uint32_t);
    case HF_FIELD_U64:
    case HF_FIELD_DECIMAL:
        return field->size == sizeof(uint64_t);
    case HF_FIELD_I64:
        return field->size == sizeof(int64_t);
    case HF_FIELD_BOOL:
        return field->size == sizeof(bool);
    case HF_FIELD_ENUM:
        return field->size == sizeof(int) && field->names && field->names[0];
    case HF_FIELD_STRING:
        return field->size == sizeof(char *) && field->item_size;
    case HF_FIELD_LIST:
        return field->size == sizeof(void *) && field->of && field->item_size;
    }
    return false;
}

bool hf_field_is_sound(const struct hf_field *field)
{
    for (const char *c = field->name; *c; c++) {
        if (*c < ' ' || *c > '~' || *c == '"' || *c == '\\')
            return false;
    }
    return size_is_right(field);
}

void hf_field_free(const struct hf_field *fields, void *record, size_t from)
{
    for (const struct hf_field *field = fields; field->name; field++) {
        uint8_t *at = (uint8_t *)record + field->offset;
        void *memory;

        if (field->offset < from ||
            (field->kind != HF_FIELD_LIST && field->kind != HF_FIELD_STRING))
            continue;
        memcpy(&memory, at, sizeof(memory));
        free(memory);
        memset(at, 0, sizeof(memory));
        if (field->kind == HF_FIELD_LIST)
            memset((uint8_t *)record + field->count_offset, 0, sizeof(size_t));
    }
}

static enum hf_err add_hex(struct hf_buf *to, const uint8_t *bytes, size_t size)
{
    hf_buf_add(to, "\"", 1);
    for (size_t i = 0; i < size; i += 16) {
        size_t count = size - i < 16 ? size - i : 16;
        char digits[2 * 16 + 1];

        hf_hex(bytes + i, count, digits);
        hf_buf_add(to, digits, 2 * count);
    }
    return hf_buf_add(to, "\"", 1);
}

static enum hf_err add_enum(struct hf_buf *to, const char *const *names,
                            int value)
{
    int i = 0;

    while (i < value && names[i])
        i++;
    if (i != value || !names[i])
        return HF_ERR_INTERNAL;
    return hf_json_add_string(to, names[i], strlen(names[i]));
}

static enum hf_err add_decimal(struct hf_buf *to, uint64_t number)
{
    hf_buf_add(to, "\"", 1);
    hf_json_add_u64(to, number);
    return hf_buf_add(to, "\"", 1);
}

/*
 * Return how many bytes of `text` can be written as JSON so that the text still
 * fits into `room` bytes when it is decoded again. The decoded text can be
 * longer than the original, because a byte that is not valid UTF-8 is written
 * as an escape, which decodes to two bytes. The text is never cut within a
 * character.
 */
static size_t size_that_fits(const char *text, size_t size, size_t room)
{
    size_t at = 2 * size <= room ? size : 0;

    while (at < size) {
        uint32_t code;
        size_t length = hf_utf8_read(text + at, size - at, &code);
        /* An invalid byte is read back as U+0080 to U+00FF. */
        size_t read_back = length ? length : 2;

        if (read_back > room)
            break;
        room -= read_back;
        at += length ? length : 1;
    }
    return at;
}

static enum hf_err add_text(struct hf_buf *to, const char *text, size_t room)
{
    size_t size = strnlen(text, room);

    if (size == room)
        return HF_ERR_INTERNAL;
    return hf_json_add_string(to, text, size_that_fits(text, size, room - 1));
}

static enum hf_err add_list(const struct hf_field *field, const uint8_t *at,
                            struct hf_buf *to)
{
    const uint8_t *items;
    size_t count;

    memcpy(&items, at, sizeof(items));
    memcpy(&count, at - field->offset + field->count_offset, sizeof(count));
    hf_buf_add(to, "[", 1);
    for (size_t i = 0; i < count; i++) {
        enum hf_err err;

        if (i)
            hf_buf_add(to, ",", 1);
        err = hf_field_encode(field->of, items + i * field->item_size, to);
        if (err)
            return err;
    }
    return hf_buf_add(to, "]", 1);
}

/*
 * Append the value of one member, which is at `at`. The value is copied first,
 * because it may not be aligned.
 */
static enum hf_err add_value(const struct hf_field *field, const uint8_t *at,
                             struct hf_buf *to)
{
    union {
        uint32_t u32;
        uint64_t u64;
        int64_t i64;
        bool is_true;
        int number;
        const char *text;
    } value;
    size_t size = field->size;

    if (size <= sizeof(value))
        memcpy(&value, at, size);
    switch (field->kind) {
    case HF_FIELD_TEXT:
        return add_text(to, (const char *)at, size);
    case HF_FIELD_STRING:
        return add_text(to, value.text ? value.text : "", field->item_size);
    case HF_FIELD_HEX:
        return add_hex(to, at, size);
    case HF_FIELD_U32:
        return hf_json_add_u64(to, value.u32);
    case HF_FIELD_U64:
        if (value.u64 > INT64_MAX)
            return HF_ERR_INTERNAL;
        return hf_json_add_u64(to, value.u64);
    case HF_FIELD_I64:
        return hf_json_add_i64(to, value.i64);
    case HF_FIELD_BOOL:
        return hf_buf_add_str(to, value.is_true ? "true" : "false");
    case HF_FIELD_ENUM:
        return add_enum(to, field->names, value.number);
    case HF_FIELD_DECIMAL:
        return add_decimal(to, value.u64);
    case HF_FIELD_LIST:
        return add_list(field, at, to);
    }
    return HF_ERR_INTERNAL;
}

/* Append the members that are present. `has_members` says whether the object
 * has any yet, and is updated. */
static enum hf_err add_members(const struct hf_field *fields,
                               const void *record, bool *has_members,
                               struct hf_buf *to)
{
    for (const struct hf_field *field = fields; field->name; field++) {
        const uint8_t *at = (const uint8_t *)record + field->offset;
        enum hf_err err;

        /* Skip an optional member that is zero. For a text only the first byte
         * counts, since anything may follow its NUL. */
        if (field->need == HF_FIELD_OPTIONAL &&
            hf_is_zero(at, field->kind == HF_FIELD_TEXT ? 1 : field->size))
            continue;
        hf_assert(hf_field_is_sound(field));
        hf_buf_add_str(to, *has_members ? ",\"" : "\"");
        hf_buf_add_str(to, field->name);
        hf_buf_add(to, "\":", 2);
        err = add_value(field, at, to);
        if (err)
            return err;
        *has_members = true;
    }
    return HF_ERR_OK;
}

enum hf_err hf_field_encode(const struct hf_field *fields, const void *record,
                            struct hf_buf *to)
{
    bool has_members = false;
    enum hf_err err;

    hf_buf_add(to, "{", 1);
    err = add_members(fields, record, &has_members, to);
    return err ? err : hf_buf_add(to, "}", 1);
}

void hf_json_fields(struct hf_json *json, const struct hf_field *fields,
                    const void *record)
{
    enum hf_err err;

    hf_assert(json->depth && !json->is_array[json->depth]);
    err = add_members(fields, record, &json->has_value[json->depth], json->to);
    if (err)
        json->to->failed = err;
}

void hf_json_record(struct hf_json *json, const char *name,
                    const struct hf_field *fields, const void *record)
{
    hf_json_object(json, name);
    hf_json_fields(json, fields, record);
    hf_json_object_end(json);
}
