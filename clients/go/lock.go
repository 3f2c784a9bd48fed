// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"
)

// A Lock is a key that was granted. It is renewed in the background until it is unlocked or
// lost. It must be unlocked in either case. Its methods are safe for concurrent use.
type Lock struct {
	lease     *lease
	session   *Session // nil for a lock from Client.Lock or Client.TryLock
	hold      holdRef
	ctx       context.Context // ends with the fence or the release
	cancel    context.CancelCauseFunc
	verified  chan struct{} // closed when the work may start
	askedAt   instant
	grantedAt instant
	isJob     bool

	// These fields are protected by the mutex of the lease.
	stopBy      instant // when the work must have stopped; set when ctx ends
	slowAnswers int

	release    sync.Once
	releaseErr error
}

// Key returns the full key, with "local/default/" in front of a name that had no slash.
func (k *Lock) Key() string { return k.hold.Key }

// Token returns the fencing token, which rises with each grant of the key.
func (k *Lock) Token() int64 { return k.hold.Token }

// SessionID returns the id of the lock's session, which a fenced resource needs together with
// the token. lockrun passes the same value in LOCK_SESSION.
func (k *Lock) SessionID() string { return k.lease.id }

// Context returns the fence signal: a context that ends when the work must stop. If the lease
// cannot be renewed, the context ends a quarter of the TTL before the lease's deadline, but at
// most 10 s before it. [context.Cause] is then [ErrLost]; after Unlock it is [ErrReleased]. The
// context has the values of the context that was passed to Lock or TryLock.
//
// Its Err and Done methods read the clock, so they are right immediately after the process was
// paused. A context that is derived from it may end a moment later.
func (k *Lock) Context() context.Context { return clockedContext{k.ctx, k} }

// A clockedContext checks the deadline of the lease in each call of Done and Err. That is
// needed after the process was paused, because the program's work may resume before the
// goroutine that would cancel the context (S7).
type clockedContext struct {
	context.Context
	lock *Lock
}

func (c clockedContext) Done() <-chan struct{} {
	c.lock.Err()
	return c.Context.Done()
}

func (c clockedContext) Err() error {
	c.lock.Err()
	return c.Context.Err()
}

// Err returns nil while the key is held, and otherwise the reason why the lock's context has
// ended. It reads the clock, so it is right even immediately after the process was paused.
func (k *Lock) Err() error {
	k.lease.mu.Lock()
	defer k.lease.mu.Unlock()
	k.lease.isAlive()
	return context.Cause(k.ctx)
}

// Remaining returns how long it is certain that nobody else can get the key, unless
// operators force its release. Once [Lock.Context] has ended, this is the time that the
// work has left to stop.
func (k *Lock) Remaining() time.Duration {
	k.lease.mu.Lock()
	defer k.lease.mu.Unlock()
	if k.lease.isAlive() && k.ctx.Err() == nil {
		return k.lease.deadline().sub(now())
	}
	return max(k.stopBy.sub(now()), 0)
}

// Doubt returns the doubt signal: a channel that is closed when a renewal has failed or is
// overdue. Start no new work then. If a renewal succeeds in time, the doubt ends, and Doubt
// returns a new channel.
func (k *Lock) Doubt() <-chan struct{} {
	k.lease.mu.Lock()
	defer k.lease.mu.Unlock()
	k.lease.isAlive()
	return k.lease.doubt
}

// Ready waits while renewals are failing or overdue (see [Lock.Doubt]). It returns nil if
// new work may start. Otherwise it returns the error of [Lock.Err], or that of ctx.
func (k *Lock) Ready(ctx context.Context) error {
	k.lease.mu.Lock()
	sure := k.lease.sure
	k.lease.mu.Unlock()
	select {
	case <-sure:
	case <-k.ctx.Done():
	case <-ctx.Done():
	}
	if err := k.Err(); err != nil {
		return err
	}
	return ctx.Err()
}

// Unlock releases the key; the work must have stopped. It returns [ErrLost] if the lock was lost
// before this call. It returns [ErrUnavailable] if no arbiter has answered within 10 s; the key
// may then stay taken for a while. Later calls return the same result.
func (k *Lock) Unlock() error { return k.unlock(url.Values{}) }

// Finish is like Unlock, and records the outcome for lockctl jobs: a success if workErr is
// nil, and otherwise a failure.
func (k *Lock) Finish(workErr error) error {
	outcome := url.Values{
		"outcome":   {"exit"},
		"ran_ms":    {strconv.FormatInt(now().sub(k.grantedAt).Milliseconds(), 10)},
		"waited_ms": {strconv.FormatInt(k.grantedAt.sub(k.askedAt).Milliseconds(), 10)},
	}
	if k.Err() != nil {
		outcome.Set("outcome", "lost")
	} else if workErr != nil {
		outcome.Set("status", "1")
	}
	return k.unlock(outcome)
}

func (k *Lock) unlock(query url.Values) error {
	k.release.Do(func() {
		lost := k.Err()
		k.releaseErr = k.sendRelease(query)
		if lost != nil {
			k.releaseErr = lost
		}
		k.session.forget(k)
	})
	return k.releaseErr
}

func (k *Lock) sendRelease(query url.Values) error {
	l := k.lease
	query.Set("secret", l.client.secret)
	query.Set("session", l.id)
	query.Set("token", strconv.FormatInt(k.hold.Token, 10))
	query.Set("grant", k.hold.Grant)
	if k.hold.Mode != "" {
		query.Set("mode", k.hold.Mode)
	}

	l.mu.Lock()
	k.drop()
	isLast := l.users == 1
	if isLast { // the release closes the session, so nobody may join it now (S12)
		l.end(errSessionOver, now())
		query.Set("last", "true")
	}
	if l.unsure {
		query.Set("unsure", "true")
	}
	l.mu.Unlock()

	var strays bool
	got, err := l.client.cleanUp(l, retryFor, request{
		method: http.MethodDelete,
		path:   "locks/" + k.hold.Key,
		query:  query,
		strays: &strays,
		fits:   answersRelease,
	})
	if isLast && err == nil && isDone(got) {
		l.mu.Lock()
		l.isReleased = true
		l.mu.Unlock()
	}
	l.leave(k.hold.Key)
	// After an unanswered attempt, a 412 may only mean that this attempt has succeeded.
	if err == nil && !isDone(got) && !strays {
		return newError(ErrLost, "the lock on %s was gone before its release", k.hold.Key)
	}
	return err
}

// ---- These methods must be called with the mutex of the lease locked.

func (k *Lock) isVerifying() bool { return !isClosed(k.verified) && k.ctx.Err() == nil }

// fence ends the lock's context. The work must stop by stopBy, or by the lease's deadline if
// that is earlier. A later call can only shorten that time.
func (k *Lock) fence(cause error, stopBy instant) {
	if k.ctx.Err() == nil {
		k.stopBy = k.lease.deadline()
		if cause != ErrReleased && isClosed(k.verified) {
			go k.lease.client.warn("lost a lock", "key", k.hold.Key, "error", cause)
		}
	}
	k.stopBy = min(k.stopBy, stopBy)
	k.cancel(cause)
}

// drop ends the lock's context, and removes the lock from the renewals of its lease.
func (k *Lock) drop() {
	k.fence(ErrReleased, now())
	delete(k.lease.locks, k)
}

// checked handles the answer to a renewal; stands says whether the key is still held. If it
// is not, the lock's context ends (S8). If a new lock is waiting for confirmation, and the
// answer came before the next renewal was due, the lock is now confirmed (S5).
func (k *Lock) checked(stands bool) {
	switch {
	case !stands:
		k.fence(newError(ErrLost, "the lock on %s is gone: it was forced, or released by somebody else",
			k.hold.Key), now())
	case !k.isVerifying():
	case !k.lease.isOld():
		k.lease.verifyBy = 0
		close(k.verified)
	default:
		if k.slowAnswers++; k.slowAnswers == slowAnswersMax {
			k.fence(newError(ErrUnavailable, "answers of the arbiter take more than a third of "+
				"the TTL (%v); use a longer TTL", k.lease.ttl), now())
		}
	}
}
