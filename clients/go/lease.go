// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"sync"
	"time"
)

const (
	holdsMax        = 500 // L8
	holdBytes       = 100
	renewalBytesMax = 64*1024 - 100
	slowAnswersMax  = 5 // S5
	// Timers stand still during a suspension, so the clock is read at least this often (S6).
	longestSleep = 500 * time.Millisecond
	// For how long a caller waits for a request that only cleans up.
	cleanUpLimit = 2 * time.Second
)

var errSessionOver = newError(ErrLost, "the session is closed")

// A lease is one session at the arbiters. It is renewed while it has users, which are locks
// and acquisitions, and closed after the last one.
type lease struct {
	client *Client
	id     string
	ttl    time.Duration
	ctx    context.Context // ends when it is no longer renewed
	cancel context.CancelCauseFunc
	wake   chan struct{} // for keep

	mu         sync.Mutex
	sentAt     instant       // the deadline counts from here
	verifyBy   instant       // an old grant may be verified until then, whatever the deadline
	retryAt    instant       // after a failed renewal
	doubtAt    instant       // while a renewal is under way; otherwise 0
	doubt      chan struct{} // closed while there is doubt
	sure       chan struct{} // closed while there is none
	unsure     bool          // the protocol's member of that name
	locks      map[*Lock]struct{}
	users      int
	bytes      int  // that its users need in a renewal
	isReleased bool // a release has closed it
}

type holdRef struct {
	Key    string `json:"key"`
	Token  int64  `json:"token,string"`
	Grant  string `json:"grant"`
	Mode   string `json:"mode,omitempty"`
	Stands bool   `json:"stands,omitempty"`
}

// newLease returns a lease with one user, for this key. The caller must start keep.
func (c *Client) newLease(id string, ttl time.Duration, sentAt instant, key string) *lease {
	l := &lease{client: c, id: id, ttl: ttl, sentAt: sentAt, wake: make(chan struct{}, 1),
		doubt: make(chan struct{}), sure: make(chan struct{}), locks: map[*Lock]struct{}{},
		users: 1, bytes: holdBytes + len(key)}
	close(l.sure)
	l.ctx, l.cancel = context.WithCancelCause(context.Background())
	return l
}

// ---- with the mutex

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

// end stops the renewals for good (S10), and fences all locks. It releases nothing (S11).
func (l *lease) end(cause error, stopBy instant) {
	l.cancel(cause)
	l.setDoubt(true)
	for lock := range l.locks {
		lock.fence(cause, stopBy)
	}
}

// isAlive reads the clock (S7), and ends the lease if its time has come.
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

// nextRenewal is at once if a lock waits for the check of its hold.
func (l *lease) nextRenewal() instant {
	for lock := range l.locks {
		if lock.isVerifying() {
			return l.retryAt
		}
	}
	return max(l.renewAt(), l.retryAt)
}

// ---- without the mutex

// keep starts the renewals and signals the fence. It never waits for the network (S7).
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

// tick does what is due, and returns the time until more is.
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
		l.setDoubt(true)
	}
	return next.sub(t), true
}

// startRenewal needs the mutex. `left` is the time until the fence.
func (l *lease) startRenewal(left time.Duration) {
	var listed []*Lock
	var holds []holdRef
	for lock := range l.locks {
		listed = append(listed, lock)
		holds = append(holds, lock.hold)
	}
	l.doubtAt = now().add(left / 2)
	go func() {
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
			hedgeAfter: min(max(left/8, 100*time.Millisecond), hedgeAfter),
			isOneRound: true,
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
		l.setDoubt(true)
	case refusal.revoked: // S9
		l.end(err, now().add(l.grace()))
	default:
		l.end(newError(ErrLost, "the session has ended"), now())
	}
}

// join adds a user, unless the lease is full or has ended.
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

// leave removes a user. The last one closes the session, as far as an arbiter answers soon;
// otherwise the session expires.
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

// cleanUp sends a request that gives something up, and waits for up to `limit`. After an
// error it goes on in the background for as long as the lease, if any, is renewed (L7).
func (c *Client) cleanUp(l *lease, limit time.Duration, r request) (*answer, error) {
	r.hedgeAfter = min(limit/4, hedgeAfter)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	got, err := c.transport.call(ctx, r)
	if err != nil && l != nil {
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
