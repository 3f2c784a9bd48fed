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

var errPanicked = errors.New("the work has panicked")

// Do waits for the key, runs work, and releases the key with [Lock.Finish]. The context of work
// ends when ctx ends or the lock is lost. Do returns the error of work joined with that of the
// release, which is [ErrLost] if the lock was lost meanwhile.
func (c *Client) Do(ctx context.Context, key string, work func(context.Context, *Lock) error, options ...Option) error {
	lock, err := c.Lock(ctx, key, options...)
	if err != nil {
		return err
	}
	return errors.Join(lock.run(ctx, work))
}

// Lead takes part in the election of a leader. Whenever this program gets the key, Lead calls
// lead, which must return soon after its context has ended. If the lock was lost, Lead ignores
// the result of lead and waits for the key again. It also keeps trying while no arbiter answers
// or the key is frozen.
//
// Lead returns when ctx ends, when lead returns while the key is still held, or after an error
// that trying again cannot fix: [ErrDenied], [ErrInvalid] or [ErrConfig]. It releases the key
// before it returns.
func (c *Client) Lead(ctx context.Context, key string, lead func(context.Context, *Lock) error, options ...Option) error {
	for {
		lock, err := c.Lock(ctx, key, options...)
		if err == nil {
			leadErr, releaseErr := lock.run(ctx, lead)
			if !errors.Is(releaseErr, ErrLost) {
				return cmp.Or(leadErr, ctx.Err())
			}
		} else if errors.Is(err, ErrDenied) || errors.Is(err, ErrInvalid) || errors.Is(err, ErrConfig) {
			return err
		}
		if !sleep(ctx, electionPause) {
			return ctx.Err()
		}
	}
}

// run calls work, and then releases the key, even if work panics.
func (k *Lock) run(ctx context.Context, work func(context.Context, *Lock) error) (workErr, releaseErr error) {
	workCtx, cancel := context.WithCancelCause(k.ctx)
	defer cancel(nil)
	defer context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })()
	workErr = errPanicked
	defer func() { releaseErr = k.Finish(workErr) }()
	return work(clockedContext{workCtx, k}, k), nil
}
