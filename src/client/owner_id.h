/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The owner id tells an arbiter that a request comes from the same user on the
 * same machine as an earlier one (core/min_hold.h). An identity is not enough
 * for that: root has the same on all servers, and pods share an account. Nor is
 * a machine id, which clones share. So it is a random value in a file on a
 * tmpfs, which no image contains.
 */
#ifndef HF_CLIENT_OWNER_ID_H
#define HF_CLIENT_OWNER_ID_H

#include "api/request.h"
#include "base/sys.h"

/* Read the owner id of the effective user, or create it. `id` becomes all zeros
 * if there is no safe place for the file; the client then owns nothing. */
void hf_owner_id_read(struct hf_sys *sys, uint8_t id[HF_OWNER_ID_SIZE]);

#endif
