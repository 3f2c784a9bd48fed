// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// electionPause is the pause before Lead asks for the key again. It prevents a busy loop when
// requests are refused immediately.
const electionPause = time.Second

// Do waits for the key, runs work, and releases the key. The context of work has the deadline
// of ctx, and ends when ctx ends or the lock is lost.
//
// ran reports whether work was called. If not, err is the error of [Client.Lock]. Otherwise it
// is the error of work, joined with [ErrLost] if the lock was lost meanwhile. Any other failure
// of the release is only logged: the work was still done under the lock, and the key will expire.
func (c *Client) Do(ctx context.Context, key string, work func(context.Context, *Lock) error, options ...Option) (ran bool, err error) {
	lock, err := c.Lock(ctx, key, options...)
	if err != nil {
		return false, err
	}
	workErr, lost := lock.run(ctx, work)
	if lost != nil {
		return true, errors.Join(workErr, lost)
	}
	return true, workErr
}

// Lead takes part in the election of a leader. Whenever this program gets the key, Lead calls
// lead, which must return soon after its context has ended. If the lock was lost, Lead ignores
// the result of lead and waits for the key again. It also keeps trying while no arbiter answers
// or the key is frozen.
//
// Lead returns when ctx ends, when lead returns while the key is still held, or after an error
// that trying again cannot fix: [ErrDenied], [ErrInvalid], [ErrConfig], [ErrDeadlock] or
// [ErrDuplicate]. It releases the key before it returns.
func (c *Client) Lead(ctx context.Context, key string, lead func(context.Context, *Lock) error, options ...Option) error {
	for {
		lock, err := c.Lock(ctx, key, options...)
		if err == nil {
			var leadErr error
			if leadErr, err = lock.run(ctx, lead); err == nil {
				return cmp.Or(leadErr, ctx.Err())
			}
		} else if isLasting(err) {
			return err
		}
		if !sleep(ctx, electionPause) {
			return ctx.Err()
		}
		c.warn("not the leader, trying again", "key", key, "error", err)
	}
}

func isLasting(err error) bool {
	return errors.Is(err, ErrDenied) || errors.Is(err, ErrInvalid) || errors.Is(err, ErrConfig) ||
		errors.Is(err, ErrDeadlock) || errors.Is(err, ErrDuplicate)
}

// run calls work, and then releases the key, even if work panics. lost is nil unless the lock was
// lost.
func (k *Lock) run(ctx context.Context, work func(context.Context, *Lock) error) (workErr, lost error) {
	workCtx, cancel := context.WithCancelCause(k.ctx)
	defer cancel(nil)
	deadline, hasDeadline := ctx.Deadline()
	if hasDeadline {
		var stop context.CancelFunc
		workCtx, stop = context.WithDeadline(workCtx, deadline)
		defer stop()
	}
	defer context.AfterFunc(ctx, func() {
		// At the deadline, workCtx ends by itself, with the right error.
		if !hasDeadline || time.Now().Before(deadline) {
			cancel(context.Cause(ctx))
		}
	})()
	defer func() {
		if err := k.endRun(workErr); errors.Is(err, ErrLost) {
			lost = err
		} else if err != nil {
			k.lease.client.warn("cannot release a key", "key", k.Key(), "error", err)
		}
	}()
	workErr = errors.New("the work has not returned") // the outcome after a panic
	return work(clockedContext{workCtx, k}, k), nil
}

// endRun releases the key. Only a job records the outcome.
func (k *Lock) endRun(workErr error) error {
	if k.isJob {
		return k.Finish(workErr)
	}
	return k.Unlock()
}
