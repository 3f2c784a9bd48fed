/* SPDX-License-Identifier: Apache-2.0 */
/* Describes spans (audit/spans.h) in words. */
#ifndef LOCKAUDIT_DESCRIBE_H
#define LOCKAUDIT_DESCRIBE_H

#include "audit/spans.h"
#include "cli/phrase.h"

/*
 * Escape control characters, so that the phrase is safe for a terminal. All
 * phrases that the functions below return are escaped in this way.
 */
struct phrase words_escape(struct phrase raw);
/* Format a phrase as printf does, and escape it. */
#define words_of(...) words_escape(phrase_of(__VA_ARGS__))
/* Describe a span's holder, as in "alice's backup (pid 7 on db1)". */
struct phrase words_of_holder(const struct hf_audit_span *span);
/* Describe how a span ended, as in "released, exit 3". */
struct phrase words_of_end(const struct hf_audit_span *span);
/* Describe a gap, as in "the history has a gap between ... and ...". */
struct phrase words_of_gap(const struct hf_audit_span *gap);

#endif
