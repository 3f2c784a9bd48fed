/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Generates the OpenAPI description of the arbiter's protocol from the tables
 * of fields.h.
 */
#ifndef HF_API_OPENAPI_H
#define HF_API_OPENAPI_H

#include "base/buf.h"

/* Append the OpenAPI description of all requests, for an arbiter of this
 * version. Errors: those of the buffer. */
enum hf_err hf_wire_add_openapi(const char *version, struct hf_buf *to);

#endif
