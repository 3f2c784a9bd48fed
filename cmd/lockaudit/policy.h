/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The option --from-policy, with which the units of a server run lockaudit. The
 * arbiter says where to copy, and is told how that goes, for its checks.
 */
#ifndef HF_LOCKAUDIT_POLICY_H
#define HF_LOCKAUDIT_POLICY_H

#include "client/transport.h"
#include "cmd/lockaudit/lockaudit.h"

/* Send `report`, and get the policy's sinks. After an error, which is one of
 * hf_call, *sinks is unchanged. */
enum hf_err lockaudit_report(struct lockaudit *audit,
                             struct hf_transport *arbiter,
                             const struct hf_copier_in *report,
                             struct hf_audit_sinks *sinks,
                             struct hf_error *error);
/* Run lockaudit_archive, either for the operand or as the policy says. */
enum hf_err lockaudit_archive_command(struct lockaudit *audit,
                                      struct hf_error *error);

#endif
