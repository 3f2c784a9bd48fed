/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the state file up to date; see state_writer.h. */
#include "cmd/lockrun/process/state_writer.h"

static enum hf_state state_of(const struct hf_session *session)
{
    if (hf_session_is_lost(session))
        return HF_STATE_LOST;
    return hf_session_in_doubt(session) ? HF_STATE_DOUBT : HF_STATE_HELD;
}

void state_writer_update(struct state_writer *state_writer,
                         const struct hf_session *session, struct hf_sys *sys,
                         const struct say *say_)
{
    const struct hf_deadline *deadline = hf_session_deadline(session);
    struct hf_time kill_at = hf_deadline_kill_at(deadline);
    enum hf_state state = state_of(session);
    int fd = hf_session_state_fd(session);
    struct hf_error error;
    enum hf_err err;

    if (fd < 0 ||
        (!state_writer->is_new && state_writer->written.state == state &&
         state_writer->written.deadline.ns == kill_at.ns))
        return;
    /* If there is no boot id, the file matches no boot and readers treat the
     * lease as not held. */
    if (state_writer->is_new)
        (void)sys->boot_id(sys, state_writer->written.boot_id);
    state_writer->is_new = false;
    state_writer->written.state = state;
    state_writer->written.counts_suspension = sys->counts_suspension;
    state_writer->written.deadline = kill_at;
    state_writer->written.token = hf_session_token(session);
    err = hf_state_file_write(sys, fd, &state_writer->written, &error);
    if (err && !state_writer->has_failed)
        say(say_, "%s; LOCK_STATE does not show the deadline", error.text);
    state_writer->has_failed = err != HF_ERR_OK;
}

void state_writer_close(struct state_writer *state_writer,
                        const struct hf_session *session, struct hf_sys *sys)
{
    int fd = hf_session_state_fd(session);

    if (fd < 0 || state_writer->is_new)
        return;
    state_writer->written.state = HF_STATE_OVER;
    (void)hf_state_file_write(sys, fd, &state_writer->written, NULL);
}
