/* SPDX-License-Identifier: Apache-2.0 */
/* Prints etcd's messages as text, so that they can be compared and shown. */
#ifndef TESTS_ETCD_MODEL_PRINT_H
#define TESTS_ETCD_MODEL_PRINT_H

#include <protobuf-c/protobuf-c.h>

#include "base/buf.h"

/*
 * Append one line with all fields of `message` that are set. The headers of the
 * answers inside a transaction are omitted, because Holdfast's etcd store never
 * reads them, and so the simulator's model of etcd does not fill them in.
 */
void print_message(const ProtobufCMessage *message, struct hf_buf *to);

#endif
