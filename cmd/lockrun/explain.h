/* SPDX-License-Identifier: Apache-2.0 */
/* Implements --explain, which describes an exit status of lockrun. */
#ifndef LOCKRUN_EXPLAIN_H
#define LOCKRUN_EXPLAIN_H

#include "base/buf.h"
#include "base/err.h"

/* Appends to `out` what the exit status `code` (0 to 255) means. Errors: those
 * of appending to `out`. */
enum hf_err explain(int code, struct hf_buf *out);

#endif
