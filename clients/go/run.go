// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// electionPause keeps a candidate that is refused at once from asking without pause.
const electionPause = time.Second

var errPanicked = errors.New("the work has panicked")

// Do waits for the key, runs the work, and releases the key with the outcome. The context of
// the work ends with ctx, or with the fence. Do returns [ErrLost] if the lock has not lasted,
// together with the error of the work.
func (c *Client) Do(ctx context.Context, key string, work func(context.Context, *Lock) error, options ...Option) error {
	lock, err := c.Lock(ctx, key, options...)
	if err != nil {
		return err
	}
	return errors.Join(lock.run(ctx, work))
}

// Lead takes part in the election of a leader. Whenever this program gets the key, it runs
// lead, which must return soon after its context has ended. If the lock was lost, Lead stands
// for election again; it also outlasts outages and freezes.
//
// Lead returns when ctx ends, when lead returns while it is still the leader, or after an error
// that waiting does not mend, such as [ErrDenied]. The key is released by then.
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

func (k *Lock) run(ctx context.Context, work func(context.Context, *Lock) error) (workErr, releaseErr error) {
	workCtx, cancel := context.WithCancelCause(k.ctx)
	defer cancel(nil)
	defer context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })()
	workErr = errPanicked
	defer func() { releaseErr = k.Finish(workErr) }()
	return work(clockedContext{workCtx, k}, k), nil
}
