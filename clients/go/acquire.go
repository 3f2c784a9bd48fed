// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"strings"
	"time"
)

const (
	lostSessionsMax = 5 // sessions that may be lost after the wait has ended
	giveUpLimit     = time.Second
	longestPoll     = 30 * time.Second
)

// An acquisition is the state of one call of Lock or TryLock, from the first request until the
// work may start or the call has failed.
type acquisition struct {
	settings
	client    *Client
	session   *Session // if nil, the arbiter opens a session together with the grant
	key       string
	askedAt   instant
	waitUntil instant
	job       jobRun // zero unless the lock is a job

	// The grant id is a random id by which the arbiters recognize copies of one request.
	// Each attempt has a new grant id, and may use another lease.
	grantID string
	lease   *lease
}

func completeKey(name string) string {
	if strings.Contains(name, "/") {
		return name
	}
	return "local/default/" + name
}

func (c *Client) newAcquisition(key string, session *Session, options []Option) *acquisition {
	return &acquisition{settings: apply(options), client: c, session: session, key: completeKey(key), askedAt: now()}
}

// run makes attempts until the key is granted or refused. If waits is false, it does not wait
// for a key that others hold.
func (a *acquisition) run(ctx context.Context, waits bool) (*Lock, error) {
	if err := cmp.Or(ctx.Err(), a.startJob()); err != nil {
		return nil, err
	}
	if waits {
		if err := a.checkNesting(ctx); err != nil {
			return nil, err
		}
		rules, err := a.client.describe(ctx, a.class)
		if err != nil {
			return nil, err
		}
		a.ttl = cmp.Or(a.ttl, milliseconds(rules.TTLDefaultMs))
		a.waitUntil = a.askedAt.add(milliseconds(rules.WaitMaxMs))
	}
	otherClusters := map[*lease]bool{}
	for lostSessions := 0; lostSessions < lostSessionsMax; {
		lock, isNewLease, err := a.attempt(ctx, otherClusters)
		switch {
		case err == nil:
			return lock, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case statusOf(err) == http.StatusMisdirectedRequest && !isNewLease: // L8
			otherClusters[a.lease] = true
		case errors.Is(err, ErrLost): // L4
			if !a.isWaiting() {
				lostSessions++
			}
		case !a.retriesAfter(err):
			return nil, err
		}
	}
	return nil, newError(ErrUnavailable, "sessions keep ending before %s is granted; use a longer TTL", a.key)
}

func (a *acquisition) isWaiting() bool { return now() < a.waitUntil }

// isFailure reports whether the error means that no arbiter has granted or refused the request,
// so that asking again may help. It does not help if all arbiters were asked and a clock is wrong.
func isFailure(err error) bool {
	failure, ok := errors.AsType[*Error](err)
	return ok && failure.Kind == ErrUnavailable && failure.status == 0 && failure.Code != "clock"
}

// retriesAfter reports whether the wait goes on. If so, the program does not get the error, so
// it is logged.
func (a *acquisition) retriesAfter(err error) bool {
	goesOn := isFailure(err) && a.isWaiting()
	if goesOn {
		a.client.warn("still asking for a key", "key", a.key, "error", err)
	}
	return goesOn
}

// attempt requests the key once, under a new grant id. If the key is for a Session, attempt
// adds the key to one of the Session's leases that is not in avoid. isNewLease reports
// whether a new lease had to be opened for that. After an error, attempt stops using the
// lease. It also withdraws the request, unless an arbiter has definitely refused the
// request and no copy of it is unanswered.
func (a *acquisition) attempt(ctx context.Context, avoid map[*lease]bool) (lock *Lock, isNewLease bool, err error) {
	a.grantID = randomID() // S2
	a.lease = nil
	if a.session != nil {
		if a.lease, isNewLease, err = a.session.join(ctx, a.key, avoid); err != nil {
			return nil, false, err
		}
		a.ttl = a.lease.ttl
	}
	firstSentAt := now() // S4
	got, strays, err := a.ask(ctx)
	if err == nil {
		if strays {
			a.withdraw(got.Token) // L6
		}
		if lock, err = a.verify(ctx, got, firstSentAt); err == nil {
			return lock, isNewLease, nil
		}
	}
	// Withdraw the request, because it may have got the key (L5). That is unnecessary only
	// if an arbiter has definitely refused the request and no copy of it is unanswered.
	a.giveUp(ctx, got, strays || got == nil || got.Unsettled || got.Token != 0)
	return nil, isNewLease, err
}

// giveUp withdraws the request if it may have got the key, and leaves the lease. If ctx has ended,
// giveUp returns after giveUpLimit at the latest, and the rest is done in the background.
func (a *acquisition) giveUp(ctx context.Context, got *answer, mayHaveKey bool) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if a.isJob && got != nil && got.status == http.StatusCreated {
			a.givePeriodBack(got)
		}
		if mayHaveKey {
			a.withdraw(0)
		}
		if a.lease != nil {
			a.lease.leave(a.key)
		}
	}()
	var limit <-chan time.Time
	if ctx.Err() != nil {
		limit = time.After(giveUpLimit)
	}
	select {
	case <-done:
	case <-limit:
	}
}

func (a *acquisition) body() any {
	uid := max(os.Geteuid(), 0) // Windows has none, and returns -1
	var session string
	if a.lease != nil {
		session = a.lease.id
	}
	job := a.job
	if a.isJob {
		job.ClockMs = a.client.wallClock().UnixMilli()
	}
	return struct {
		jobRun
		Secret  string `json:"secret"`
		Grant   string `json:"grant"`
		Class   string `json:"class"`
		Session string `json:"session,omitempty"`
		Mode    string `json:"mode,omitempty"`
		TTLMs   int64  `json:"ttl_ms,omitempty"`
		WaitMs  int64  `json:"wait_ms,omitempty"`
		Host    string `json:"host"`
		PID     int    `json:"pid"`
		UID     int    `json:"uid"`
		Program string `json:"program"`
		Note    string `json:"note,omitempty"`
	}{job, a.client.secret, a.grantID, a.class, session, a.mode, a.ttl.Milliseconds(),
		max(a.waitUntil.sub(now()), 0).Milliseconds(),
		a.client.host, os.Getpid(), uid, a.client.program, a.note}
}

func (a *acquisition) fits(got *answer) bool {
	if got.status == http.StatusCreated {
		return got.Token > 0 && got.Grant != "" && got.Session != "" && (a.lease != nil || got.TTLMs > 0)
	}
	return got.status == http.StatusAccepted || got.status == http.StatusConflict
}

// ask repeats the request until the key is granted or refused, or the lease ends. strays reports
// whether a copy of the request is unanswered, and so may still get the key.
func (a *acquisition) ask(ctx context.Context) (got *answer, strays bool, err error) {
	if a.lease != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(a.lease.ctx, cancel)()
	}
	// The goroutines that send the request may outlive this call. They get a copy of the
	// acquisition, because the next attempt changes its grant id and lease.
	asked := *a
	r := request{method: http.MethodPost, path: "locks/" + a.key, body: asked.body, fits: asked.fits,
		strays: &strays}
	for {
		got, err = a.client.transport.call(ctx, r)
		switch {
		case err == nil && got.status == http.StatusCreated:
			return got, strays, nil
		case err == nil && got.Duplicate:
			return got, strays, a.refuseDuplicate(got.earlierRun)
		case err == nil && got.status == http.StatusConflict:
			return got, strays, busyError(a.key, holdersOf(got.Holders))
		case err == nil:
			r.poll = min(cmp.Or(a.ttl/6, longestPoll), longestPoll)
		case a.lease != nil && a.lease.ctx.Err() != nil:
			return got, strays, errSessionOver
		case a.lease != nil && statusOf(err) == http.StatusGone:
			a.lease.mu.Lock()
			a.lease.end(newError(ErrLost, "the session has ended"), now())
			a.lease.mu.Unlock()
			return got, strays, errSessionOver
		case !a.retriesAfter(err):
			return got, strays, err
		}
	}
}

func busyError(key string, holders []Holder) error {
	err := newError(ErrBusy, "%s is taken", key)
	if len(holders) > 0 {
		first := holders[0]
		err = newError(ErrBusy, "%s is taken by %s (pid %d) on %s", key, first.Program, first.PID, first.Host)
	}
	err.Code, err.Holders = "busy", holders
	return err
}

// verify creates the Lock for a grant. If the lease is already due for renewal, verify waits
// until a renewal has confirmed the hold, because the grant may have expired on its way (S5).
func (a *acquisition) verify(ctx context.Context, got *answer, firstSentAt instant) (*Lock, error) {
	isOwnLease := a.lease == nil
	if isOwnLease {
		a.lease = a.client.newLease(got.Session, milliseconds(got.TTLMs), firstSentAt, a.key)
	}
	l := a.lease
	lock := &Lock{lease: l, session: a.session, verified: make(chan struct{}), askedAt: a.askedAt,
		grantedAt: now(), isJob: a.isJob,
		hold: holdRef{Key: a.key, Token: got.Token, Grant: got.Grant, Mode: a.mode}}
	values := context.WithValue(context.WithoutCancel(ctx), sessionOf(a.key), l.id)
	lock.ctx, lock.cancel = context.WithCancelCause(values)

	l.mu.Lock()
	l.unsure = l.unsure || got.Unsure
	l.locks[lock] = struct{}{}
	isOld := l.isOld()
	if isOwnLease && isOld {
		l.verifyBy = now().add(timeLimit)
	}
	if !l.isAlive() {
		lock.fence(context.Cause(l.ctx), now())
	} else if isOld {
		l.notify()
	} else {
		close(lock.verified)
	}
	l.mu.Unlock()
	if isOwnLease {
		go l.keep()
	}

	select {
	case <-lock.verified:
	case <-lock.ctx.Done():
	case <-ctx.Done():
	}
	err := cmp.Or(lock.Err(), ctx.Err())
	if err != nil {
		l.mu.Lock()
		lock.drop()
		l.mu.Unlock()
	}
	return lock, err
}

// withdraw tells the arbiters to refuse all copies of the request from now on. If the
// request has already got the key, the key is released, unless token is the fencing token
// of that grant. Pass 0 to release the key in any case.
func (a *acquisition) withdraw(token int64) {
	body := struct {
		Secret string `json:"secret"`
		Grant  string `json:"grant"`
		Mode   string `json:"mode,omitempty"`
		Token  int64  `json:"token,string,omitempty"`
	}{a.client.secret, a.grantID, a.mode, token}
	a.client.cleanUp(a.lease, cleanUpLimit, request{method: http.MethodPut, path: "withdrawn/" + a.key,
		body: func() any { return body }, fits: isDone})
}
