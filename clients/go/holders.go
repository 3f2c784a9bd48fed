// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"context"
	"net/http"
	"slices"
)

// A record is a hold or a waiter, as an arbiter lists it.
type record struct {
	Holder
	Kind    string `json:"kind"`
	Mode    string `json:"mode"`
	Session string `json:"session"`
}

func holdersOf(records []record) (holders []Holder) {
	for _, each := range records {
		holders = append(holders, each.Holder)
	}
	return holders
}

// Holders returns who holds the key. That may change at any time, so it is only for display.
func (c *Client) Holders(ctx context.Context, key string) ([]Holder, error) {
	holds, err := c.holds(ctx, completeKey(key))
	return holdersOf(holds), err
}

func (c *Client) holds(ctx context.Context, key string) ([]record, error) {
	got, err := c.transport.call(ctx, request{
		method: http.MethodGet,
		path:   "locks/" + key,
		fits:   func(a *answer) bool { return a.status == http.StatusOK },
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(got.Holders, func(r record) bool { return r.Kind != "hold" && r.Kind != "share" }), nil
}

// A lock's context has the id of the lock's session as the value for sessionOf(key).
type sessionOf string

// checkNesting returns ErrDeadlock if the wait would be for the lock from which ctx is derived,
// or for the lockrun that has started this program. It asks an arbiter, because that holder may
// have released the key.
func (a *acquisition) checkNesting(ctx context.Context) error {
	outer, _ := ctx.Value(sessionOf(a.key)).(string)
	if outer == "" {
		outer = lockrunSession(a.key)
	}
	if outer == "" {
		return nil
	}
	holds, err := a.client.holds(ctx, a.key)
	for _, hold := range holds {
		if hold.Session == outer && (hold.Mode != "shared" || a.mode != "shared") {
			return newError(ErrDeadlock, "%s is held by the caller, or by the lockrun that started it, "+
				"and locks are not reentrant; use the outer lock", a.key)
		}
	}
	return err
}
