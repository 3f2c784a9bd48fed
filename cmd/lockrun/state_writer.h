/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the state file (client/state_file.h) up to date: writes it only when
 * its content has changed.
 */
#ifndef LOCKRUN_STATE_WRITER_H
#define LOCKRUN_STATE_WRITER_H

#include "base/sys.h"
#include "client/session.h"
#include "client/state_file.h"
#include "cmd/lockrun/say.h"

struct keeper {
    bool is_new;     /* true initially: nothing was written yet */
    bool has_failed; /* the last write failed, which was reported */
    struct hf_state_file written;
};

/* Brings the file up to date with the session. If that fails, the job cannot
 * read its deadline but continues; the failure is reported once. */
void keeper_write(struct keeper *keeper, const struct hf_session *session,
                  struct hf_sys *sys, const struct say *say);
/* The job has ended: records that for anybody who still reads the file. */
void keeper_close(struct keeper *keeper, const struct hf_session *session,
                  struct hf_sys *sys);

#endif
