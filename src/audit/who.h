/* SPDX-License-Identifier: Apache-2.0 */
/* Was a key held at some time? The answer is right, or it is "not known". */
#ifndef HF_AUDIT_WHO_H
#define HF_AUDIT_WHO_H

#include "audit/source.h"

/* Also the exit status of `lockaudit who`. */
enum hf_verdict { HF_VERDICT_HELD, HF_VERDICT_FREE, HF_VERDICT_UNKNOWN };

/* For a source that has been read into its spans, with `needs_certainty`. */
enum hf_verdict hf_who_verdict(const struct hf_source *source);
/* May this span have ended before the time in question? */
bool hf_who_may_be_over(const struct hf_spans *spans,
                        const struct hf_audit_span *span);

#endif
