// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"
)

const (
	holdsMax        = 500 // in one session (L8)
	holdBytes       = 100
	renewalBytesMax = 64*1024 - 100
	slowAnswersMax  = 5 // slow renewals after which a new grant is given up (S5)
	// Go's timers stand still while the machine is suspended, so the method keep reads the
	// clock at least this often (S6).
	longestSleep = 500 * time.Millisecond
	// How long a caller waits for the answer to a withdrawal, or to the closing of a session.
	cleanUpLimit = 2 * time.Second
)

var errSessionOver = newError(ErrLost, "the session is closed")

// A lease is one session at the arbiters (the lock servers). Its users are the locks in the
// session, and the acquisitions that are in progress in it. The lease is renewed while it
// has users, and closed when the last user leaves.
type lease struct {
	client *Client
	id     string
	ttl    time.Duration
	ctx    context.Context // ends when the renewals stop for good
	cancel context.CancelCauseFunc
	wake   chan struct{} // makes keep look at the lease again

	mu         sync.Mutex
	sentAt     instant       // when the last successful request was sent (S3)
	verifyBy   instant       // delays the fence while the first grant awaits its check (S5)
	retryAt    instant       // after a failed renewal, the next one waits until then
	doubtAt    instant       // when the renewal in progress becomes overdue; 0 without one
	answered   chan struct{} // closed when the last renewal that was started has been handled
	doubt      chan struct{} // closed while there is doubt
	sure       chan struct{} // closed while there is no doubt
	unsure     bool          // a grant had the member "unsure", so releases must send it
	locks      map[*Lock]struct{}
	users      int
	bytes      int  // the estimated size of a renewal that lists all users
	isReleased bool // the last release has already closed the session
}

type holdRef struct {
	Key    string `json:"key"`
	Token  int64  `json:"token,string"`
	Grant  string `json:"grant"`
	Mode   string `json:"mode,omitempty"`
	Stands bool   `json:"stands,omitempty"`
}

// newLease returns a lease whose only user is the acquisition of this key. The caller must
// run the lease's method keep in a goroutine.
func (c *Client) newLease(id string, ttl time.Duration, sentAt instant, key string) *lease {
	l := &lease{client: c, id: id, ttl: ttl, sentAt: sentAt, wake: make(chan struct{}, 1),
		doubt: make(chan struct{}), sure: make(chan struct{}), locks: map[*Lock]struct{}{},
		users: 1, bytes: holdBytes + len(key)}
	close(l.sure)
	l.ctx, l.cancel = context.WithCancelCause(context.Background())
	c.leases.Store(l, nil)
	return l
}

// ---- These methods must be called with l.mu locked.

func (l *lease) deadline() instant    { return l.sentAt.add(l.ttl - l.ttl/128) }
func (l *lease) grace() time.Duration { return min(l.ttl/4, 10*time.Second) }
func (l *lease) fenceAt() instant     { return max(l.deadline().add(-l.grace()), l.verifyBy) }
func (l *lease) renewAt() instant     { return l.sentAt.add(l.ttl / 3) }
func (l *lease) isOld() bool          { return now() >= l.renewAt() }

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

func (l *lease) setDoubt(inDoubt bool) {
	if inDoubt && !isClosed(l.doubt) {
		close(l.doubt)
		l.sure = make(chan struct{})
	} else if !inDoubt && !isClosed(l.sure) {
		close(l.sure)
		l.doubt = make(chan struct{})
	}
}

func (l *lease) beginDoubt(cause error) {
	if !isClosed(l.doubt) {
		go l.client.warn("cannot renew a session", "session", l.id, "error", cause)
	}
	l.setDoubt(true)
}

// end stops the renewals for good (S10). It cancels the contexts of all locks of the lease,
// which tells their work to stop by the time stopBy. It does not release any key (S11).
func (l *lease) end(cause error, stopBy instant) {
	l.cancel(cause)
	l.client.leases.Delete(l)
	l.setDoubt(true)
	for lock := range l.locks {
		lock.fence(cause, stopBy)
	}
}

// isAlive reports whether the lease is still being renewed. It first reads the clock, and
// ends the lease if the lease was not renewed in time, that is, by fenceAt (S7).
func (l *lease) isAlive() bool {
	if l.ctx.Err() == nil && now() >= l.fenceAt() {
		l.end(newError(ErrLost, "the lease could not be renewed in time"), l.deadline())
	}
	return l.ctx.Err() == nil
}

func (l *lease) notify() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// nextRenewal returns when the next renewal is due. Normally that is after a third of the
// TTL. If a new lock is waiting for a renewal to confirm its hold, the renewal is due at
// once. In both cases, the pause after a failed renewal must be over first.
func (l *lease) nextRenewal() instant {
	for lock := range l.locks {
		if lock.isVerifying() {
			return l.retryAt
		}
	}
	return max(l.renewAt(), l.retryAt)
}

// locksToList returns the locks for the next renewal. The locks are always in the same
// order, and lost locks are left out unless there are no others. That lets the arbiter
// recognize the list from the previous renewal, so that it need not read every lock from
// etcd again (L8).
func (l *lease) locksToList() []*Lock {
	locks := slices.SortedFunc(maps.Keys(l.locks), func(a, b *Lock) int {
		return cmp.Compare(a.hold.Grant, b.hold.Grant)
	})
	held := slices.DeleteFunc(slices.Clone(locks), func(k *Lock) bool { return k.ctx.Err() != nil })
	if len(held) == 0 {
		return locks
	}
	return held
}

// ---- These methods lock l.mu themselves, except for startRenewal.

// keep runs until the lease ends. It starts the renewals, and gives the locks their two
// signals: doubt (renewals are failing) and the fence signal (the work must stop). It never
// waits for the network, so the fence signal is always on time (S7).
func (l *lease) keep() {
	for {
		pause, goesOn := l.tick()
		if !goesOn {
			return
		}
		select {
		case <-time.After(min(pause, longestSleep)):
		case <-l.wake:
		case <-l.ctx.Done():
		}
	}
}

// tick starts a renewal if one is due, and tells the locks if a renewal is overdue. It
// returns how long keep may sleep, and false once the lease has ended.
func (l *lease) tick() (pause time.Duration, goesOn bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isAlive() {
		return 0, false
	}
	t, next := now(), l.fenceAt()
	switch {
	case l.doubtAt == 0 && t < l.nextRenewal():
		next = min(next, l.nextRenewal())
	case l.doubtAt == 0:
		l.startRenewal(next.sub(t))
		next = l.doubtAt
	case t < l.doubtAt:
		next = l.doubtAt
	default:
		l.beginDoubt(errors.New("no arbiter has answered yet"))
	}
	return next.sub(t), true
}

// renewNow renews ahead of time, and returns when the locks have got the resulting signals.
func (l *lease) renewNow() {
	for isOurs := false; !isOurs; {
		l.mu.Lock()
		if isOurs = l.doubtAt == 0; isOurs {
			l.startRenewal(l.fenceAt().sub(now()))
		}
		answered := l.answered
		l.mu.Unlock()
		<-answered
	}
}

// startRenewal sends a renewal in a new goroutine. It must be called with l.mu locked. left
// is the time until the locks' work must be told to stop, unless a renewal succeeds first.
func (l *lease) startRenewal(left time.Duration) {
	listed := l.locksToList()
	var holds []holdRef
	for _, lock := range listed {
		holds = append(holds, lock.hold)
	}
	l.doubtAt = now().add(left / 2)
	answered := make(chan struct{})
	l.answered = answered
	go func() {
		defer close(answered)
		got, err := l.client.transport.call(l.ctx, request{
			method: http.MethodPut,
			path:   "sessions/" + l.id,
			body: func() any {
				return struct {
					Secret string    `json:"secret"`
					Holds  []holdRef `json:"holds,omitempty"`
				}{l.client.secret, holds}
			},
			fits: func(a *answer) bool {
				return a.status == http.StatusOK && a.TTLMs > 0 && len(a.Holds) == len(holds)
			},
			hedgeAfter: min(l.ttl/6, hedgeAfter),
			limit:      max(left, time.Second),
			isRenewal:  true,
		})
		l.renewalAnswered(listed, got, err)
	}()
}

func (l *lease) renewalAnswered(listed []*Lock, got *answer, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.notify()
	l.doubtAt = 0
	if !l.isAlive() {
		return
	}
	refusal, _ := errors.AsType[*Error](err)
	switch {
	case err == nil:
		l.sentAt = got.sentAt
		l.setDoubt(false)
		for i, lock := range listed {
			lock.checked(got.Holds[i].Stands && got.Holds[i].Token == lock.hold.Token)
		}
	case statusOf(err) != http.StatusGone:
		l.retryAt = now().add(min(l.ttl/12, time.Second))
		l.beginDoubt(err)
	case refusal.revoked: // S9
		l.end(err, now().add(l.grace()))
	default:
		l.end(newError(ErrLost, "the session has ended"), now())
	}
}

// join adds a user for this key. It returns false if the lease is full or has ended.
func (l *lease) join(key string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isAlive() || l.users == holdsMax || l.bytes+holdBytes+len(key) > renewalBytesMax {
		return false
	}
	l.users++
	l.bytes += holdBytes + len(key)
	return true
}

// leave removes a user. When the last user leaves, leave closes the session at the arbiters. If
// no arbiter answers within cleanUpLimit, the session is left to expire.
func (l *lease) leave(key string) {
	l.mu.Lock()
	l.users--
	l.bytes -= holdBytes + len(key)
	mustClose := l.users == 0 && !l.isReleased
	if l.users == 0 {
		l.end(errSessionOver, now())
	}
	l.mu.Unlock()
	if mustClose {
		l.client.cleanUp(nil, cleanUpLimit, request{method: http.MethodDelete, path: "sessions/" + l.id,
			query: url.Values{"secret": {l.client.secret}}, fits: isDone})
	}
}

// cleanUp sends a release, the withdrawal of a request for a key, or the closing of a
// session, and waits up to limit for the answer. If that fails and l is not nil, the
// request is repeated in the background for as long as l is renewed, because the renewals
// would keep the key taken (L7).
func (c *Client) cleanUp(l *lease, limit time.Duration, r request) (*answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	got, err := c.transport.call(ctx, r)
	if err != nil && l != nil {
		r.strays = nil // the caller reads it while the goroutine runs
		go func() {
			for sleep(l.ctx, time.Second) {
				if _, err := c.transport.call(l.ctx, r); err == nil {
					return
				}
			}
		}()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = newError(ErrUnavailable, "no arbiter has answered within %v", limit)
	}
	return got, err
}
