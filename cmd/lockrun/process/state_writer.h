/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the state file (client/session/state_file.h) up to date, from which the
 * job can read the state and the deadline of its lease. The file is written
 * only when its content has changed.
 */
#ifndef LOCKRUN_STATE_WRITER_H
#define LOCKRUN_STATE_WRITER_H

#include <stdbool.h>

#include "base/sys.h"
#include "client/session/session.h"
#include "client/session/state_file.h"
#include "cmd/lockrun/messages/say.h"

struct state_writer {
    bool is_new; /* Nothing has been written yet. Initialise this to true. */
    bool has_failed; /* the last write failed, which was reported */
    struct hf_state_file written;
};

/* Brings the file up to date with the session. If that fails, the job cannot
 * read its deadline but continues; a series of failures is reported only
 * once. */
void state_writer_update(struct state_writer *state_writer,
                         const struct hf_session *session, struct hf_sys *sys,
                         const struct say *say);
/* Records in the file that the job has ended, for any process that still reads
 * it. */
void state_writer_close(struct state_writer *state_writer,
                        const struct hf_session *session, struct hf_sys *sys);

#endif
