/* SPDX-License-Identifier: Apache-2.0 */
/* Prints protobuf messages as text; see print.h. */
#include "tests/etcd/model/print.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

static void print_fields(const ProtobufCMessage *message, bool is_nested,
                         struct hf_buf *to);

static void print_number(const char *name, int64_t number, struct hf_buf *to)
{
    if (number)
        (void)hf_buf_printf(to, " %s=%" PRId64, name, number);
}

static void print_text(const char *name, const void *text, size_t size,
                       struct hf_buf *to)
{
    if (size)
        (void)hf_buf_printf(to, " %s=\"%.*s\"", name, (int)size,
                            (const char *)text);
}

static void print_child(const char *name, const ProtobufCMessage *child,
                        struct hf_buf *to)
{
    if (!child)
        return;
    (void)hf_buf_printf(to, " %s{", name);
    print_fields(child, true, to);
    (void)hf_buf_add_str(to, " }");
}

static void print_value(const ProtobufCFieldDescriptor *field,
                        const void *value, struct hf_buf *to)
{
    const ProtobufCBinaryData *bytes = value;
    const char *const *text = value;

    switch (field->type) {
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_UINT64:
        print_number(field->name, *(const int64_t *)value, to);
        break;
    case PROTOBUF_C_TYPE_BOOL:
    case PROTOBUF_C_TYPE_ENUM:
        print_number(field->name, *(const int *)value, to);
        break;
    case PROTOBUF_C_TYPE_BYTES:
        print_text(field->name, bytes->data, bytes->len, to);
        break;
    case PROTOBUF_C_TYPE_STRING:
        print_text(field->name, *text, strlen(*text), to);
        break;
    case PROTOBUF_C_TYPE_MESSAGE:
        print_child(field->name, *(const ProtobufCMessage *const *)value, to);
        break;
    default:
        abort();
    }
}

static void print_fields(const ProtobufCMessage *message, bool is_nested,
                         struct hf_buf *to)
{
    for (unsigned int i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *value = (const char *)message + field->offset;
        /*
         * In protobuf-c, the quantifier is a list's length, or the case of a
         * oneof.
         */
        const void *quantifier =
            (const char *)message + field->quantifier_offset;

        if (is_nested && strcmp(field->name, "header") == 0)
            continue;
        if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) &&
            *(const uint32_t *)quantifier != field->id)
            continue;
        if (field->label != PROTOBUF_C_LABEL_REPEATED) {
            print_value(field, value, to);
            continue;
        }
        if (field->type != PROTOBUF_C_TYPE_MESSAGE)
            abort();
        for (size_t j = 0; j < *(const size_t *)quantifier; j++)
            print_child(field->name, (*(ProtobufCMessage * *const *)value)[j],
                        to);
    }
}

void print_message(const ProtobufCMessage *message, struct hf_buf *to)
{
    (void)hf_buf_add_str(to, message->descriptor->short_name);
    print_fields(message, false, to);
    (void)hf_buf_add_str(to, "\n");
}
