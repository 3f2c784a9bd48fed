/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The owner id lets an arbiter recognize that a request comes from the same
 * user on the same machine as an earlier request. The arbiter needs this to
 * tell who may repeat a run of the class `batch` (core/job/job.h). The client's
 * identity is not enough for this, because root has the same identity on all
 * servers, and pods share a service account. The machine id is not enough
 * either, because cloned machines share it. So the owner id is a random value
 * in a file on a tmpfs, which is never part of a disk image.
 */
#ifndef HF_CLIENT_OWNER_ID_H
#define HF_CLIENT_OWNER_ID_H

#include "api/request.h"
#include "base/sys.h"

/* Read the owner id of the effective user, creating it if necessary. If there
 * is no safe place for its file, `id` is set to zeros, and the client is then
 * not recognized as the owner of any run. */
void hf_owner_id_read(struct hf_sys *sys, uint8_t id[HF_OWNER_ID_SIZE]);

#endif
