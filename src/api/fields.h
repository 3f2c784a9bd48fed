/* SPDX-License-Identifier: Apache-2.0 */
/* The members of requests and answers. Private to src/api. */
#ifndef HF_API_FIELDS_H
#define HF_API_FIELDS_H

#include "api/wire.h"
#include "base/field.h"

struct hf_wire_row {
    const char *method; /* "": not on the wire */
    const char *path;   /* "locks/KEY" */
    const struct hf_field *in;
    const struct hf_field *out;
};

extern const struct hf_wire_row hf_wire_rows[HF_REQUEST_COUNT];

/* Is the input in the query? Otherwise it is in the body. */
bool hf_wire_has_query(const struct hf_wire_row *row);

/* The body of an error. */
struct hf_wire_problem {
    char title[64];
    uint32_t status;
    char detail[HF_ERROR_TEXT_MAX];
    int code; /* enum hf_err */
    bool revoked;
    char version[32]; /* of the arbiter; only with the code "usage" */
    bool unsettled;   /* see hf_request */
};

extern const struct hf_field hf_wire_problem_fields[];

#endif
