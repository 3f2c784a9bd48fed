/* SPDX-License-Identifier: Apache-2.0 */
/* Messages of etcd as text, so that they can be compared and shown. */
#ifndef TESTS_ETCD_MODEL_PRINT_H
#define TESTS_ETCD_MODEL_PRINT_H

#include <protobuf-c/protobuf-c.h>

#include "base/buf.h"

/*
 * Append, on one line, each field of etcd.proto that is set. The headers of
 * the answers inside a transaction are left out: the store reads none of them,
 * so the model does not write them.
 */
void print_message(const ProtobufCMessage *message, struct hf_buf *to);

#endif
