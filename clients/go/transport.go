// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	hedgeAfter    = 4 * time.Second        // without an answer by then, the next arbiter is asked too
	hedgeAfterMin = 750 * time.Millisecond // even with jitter, longer than a first 202 takes
	retryFor      = 10 * time.Second       // how long failures are retried; longer than a restart
	timeLimit     = 25 * time.Second       // how long to wait if no arbiter answers at all
	backoffFirst  = 50 * time.Millisecond
	backoffMax    = 2 * time.Second
	retryAfterMax = 4 * time.Second

	// Once this many arbiters are silent, the remaining ones are asked at short intervals. With
	// growing delays, the request would time out before that.
	silentMany     = 3
	remainingEvery = 500 * time.Millisecond
)

// A request describes an HTTP request to the arbiters. It may be sent several times, also
// concurrently; each copy is called an attempt.
type request struct {
	method string
	path   string // below /v1/, unless it begins with a slash
	query  url.Values
	body   func() any // called for each attempt, because the remaining wait shrinks
	// fits reports whether an answer has a form that the sender of this request handles itself.
	// Any other answer without an error code may be from a proxy, and counts as a failure (S1).
	fits func(*answer) bool

	poll       time.Duration // how long the arbiter may delay its answer to a waiter
	hedgeAfter time.Duration // unless 0, replaces the constant hedgeAfter
	isRenewal  bool          // hedge at regular intervals, and give up when each address has failed
	strays     *bool         // set if an unanswered attempt may have been, or may yet be, executed
}

// An answer is an HTTP response. It has the JSON members of all kinds of responses that this
// client reads.
type answer struct {
	status     int
	sentAt     instant // when the answered attempt was sent
	retryAfter time.Duration
	arbiters   []string // the values of the header Holdfast-Arbiters

	class
	earlierRun
	Session   string    `json:"session"`
	TTLMs     int64     `json:"ttl_ms"`
	Token     int64     `json:"token,string"`
	Grant     string    `json:"grant"`
	Unsure    bool      `json:"unsure"`
	Holds     []holdRef `json:"holds"`
	Holders   []record  `json:"holders"`
	Code      string    `json:"code"`
	Detail    string    `json:"detail"`
	Revoked   bool      `json:"revoked"`
	Unsettled bool      `json:"unsettled"`
	Foreign   bool      `json:"foreign"`
}

func isDone(a *answer) bool { return a.status == http.StatusNoContent }

func answersRelease(a *answer) bool { return isDone(a) || a.status == http.StatusPreconditionFailed }

// A transport sends a request to one arbiter after the other until an arbiter answers (L1, L2).
type transport struct {
	arbiters *arbiterList
}

func newTransport(config Config) (*transport, error) {
	arbiters, err := newArbiterList(config)
	if err != nil {
		return nil, err
	}
	// Load the credentials now, so that New reports bad ones. Later they would look like an
	// outage.
	_, err = arbiters.all()[0].connections()
	return &transport{arbiters}, err
}

type attempt struct {
	endpoint *endpoint
	answer   *answer
	err      error
}

// A call is the state of one request with all its attempts.
type call struct {
	request
	arbiters *arbiterList
	began    time.Time
	previous *endpoint         // where the last attempt was sent
	open     int               // the number of attempts in progress
	openAt   map[*endpoint]int // the number of attempts in progress at each endpoint
	failures int               // in this round
	backoff  time.Duration     // the last pause between two rounds, without its jitter
	has401   bool
	refusers map[*endpoint]bool // the endpoints that have sent a refusal that needs a majority (L11)
	causes   map[string]string  // the last failure at each address
	code     string             // the error code of the last failure that an arbiter has reported
}

// call sends the request until an arbiter answers. It returns an answer that r.fits accepts, or
// an error: the arbiter's refusal, ErrUnavailable, or the error of ctx.
func (t *transport) call(ctx context.Context, r request) (*answer, error) {
	c := call{request: r, arbiters: t.arbiters, began: time.Now(),
		causes: map[string]string{}, openAt: map[*endpoint]int{}, refusers: map[*endpoint]bool{}}
	attemptCtx, cancel := context.WithTimeout(ctx, r.poll+timeLimit)
	defer cancel()
	defer func() { c.noteStray(c.open > 0) }()
	results := make(chan attempt)
	c.hedgeAfter = cmp.Or(r.hedgeAfter, hedgeWithin(ctx))

	for start := time.After(0); ; {
		select {
		case <-start:
			c.start(attemptCtx, results)
			start = time.After(r.poll + c.hedgeDelay())
		case result := <-results:
			c.open--
			c.openAt[result.endpoint]--
			if attemptCtx.Err() != nil && result.err != nil {
				c.noteStray(true)
				continue
			}
			t.arbiters.learn(result.answer)
			if isFinal, err := c.judge(result); isFinal {
				t.arbiters.prefer(result.endpoint)
				return result.answer, err
			}
			pause, goesOn := c.pauseAfter(result)
			if goesOn {
				start = time.After(pause)
			} else if c.open == 0 {
				return nil, c.unavailable()
			}
		case <-attemptCtx.Done():
			t.arbiters.noteUnanswered()
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			return nil, c.unavailable()
		}
	}
}

// hedgeWithin returns how long to wait for an answer before the next arbiter is asked too. A
// near deadline must leave time to get past an arbiter that is silent.
func hedgeWithin(ctx context.Context) time.Duration {
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		return min(max(time.Until(deadline)/3, hedgeAfterMin), hedgeAfter)
	}
	return hedgeAfter
}

// hedgeDelay returns how long the open attempts may stay unanswered before the next one begins.
// The more arbiters are silent, the likelier it is that they are busy, so the delay grows (L2).
func (c *call) hedgeDelay() time.Duration {
	if c.isRenewal {
		return c.hedgeAfter
	}
	silent := 0
	for _, open := range c.openAt {
		if open > 0 {
			silent++
		}
	}
	if silent >= silentMany && len(c.openAt) < len(c.arbiters.all()) {
		return remainingEvery
	}
	return shorten(time.Duration(silent)*c.hedgeAfter, 0.25)
}

// shorten takes a random part off d, which is at most the given fraction of it.
func shorten(d time.Duration, fraction float64) time.Duration {
	return d - time.Duration(float64(d)*fraction*rand.Float64())
}

func (c *call) noteStray(isStray bool) {
	if isStray && c.strays != nil {
		*c.strays = true
	}
}

func (c *call) start(ctx context.Context, results chan<- attempt) {
	if c.open > 0 {
		c.arbiters.noteUnanswered()
	}
	endpoint := c.arbiters.after(c.previous)
	c.previous = endpoint
	isHedge := c.openAt[endpoint] > 0
	c.open++
	c.openAt[endpoint]++
	c.causes[endpoint.address] = cmp.Or(c.causes[endpoint.address], endpoint.address+": no answer")
	go func() {
		got, err := c.arbiters.send(ctx, endpoint, c.request, isHedge)
		select {
		case results <- attempt{endpoint, got, err}:
		case <-ctx.Done():
		}
	}()
}

// judge reports whether the result of an attempt ends the call. If the arbiter has refused the
// request, judge also returns that error. A result that does not end the call is counted as a
// failure.
func (c *call) judge(result attempt) (isFinal bool, refusal error) {
	endpoint, got, cause := result.endpoint, result.answer, result.err
	isUnconfirmed := cause == nil && c.lacksMajority(result)
	switch {
	case cause != nil:
	case isUnconfirmed:
		cause = errors.New(got.Detail)
	case c.fits(got):
		return true, nil
	case got.Code == "" || got.status < http.StatusBadRequest:
		cause = fmt.Errorf("an answer with status %d is not from an arbiter", got.status)
	case got.status == http.StatusUnauthorized && !c.has401:
		c.has401 = true
		c.failures-- // not counted, so that new credentials always get an attempt (L9)
		cause = errors.New(got.Detail)
		c.arbiters.reconnect()
	case got.status != http.StatusServiceUnavailable || got.Code == "sealed":
		return true, problemOf(got)
	default:
		c.code = got.Code
		cause = errors.New(got.Detail)
	}
	c.failures++
	c.causes[endpoint.address] = fmt.Sprintf("%s: %v", endpoint.address, cause)
	c.noteStray(!isUnconfirmed && !errors.Is(cause, syscall.ECONNREFUSED))
	// Behind a load balancer, a new connection may reach another arbiter. But keep the
	// connections to an overloaded arbiter, because handshakes would add to its load.
	if got == nil || got.Code != "overloaded" {
		endpoint.reconnect()
	}
	return false, nil
}

// lacksMajority counts a refusal that may come from a wrong setting of that one arbiter, and
// reports whether too few arbiters have sent one (L11). It returns false for any other answer.
func (c *call) lacksMajority(result attempt) bool {
	got := result.answer
	isRepeated401 := got.status == http.StatusUnauthorized && got.Code != "" && c.has401
	if !got.Foreign && !isRepeated401 {
		return false
	}
	c.refusers[result.endpoint] = true
	return !c.arbiters.isMajority(c.refusers)
}

// pauseAfter returns how long to wait after this failure before the next attempt. goesOn is
// false if the call should start no more attempts.
func (c *call) pauseAfter(failure attempt) (pause time.Duration, goesOn bool) {
	if c.failures < len(c.arbiters.all()) {
		return 0, true
	}
	c.failures = 0
	c.backoff = min(max(2*c.backoff, backoffFirst), backoffMax)
	pause = shorten(c.backoff, 0.5)
	if failure.answer != nil {
		pause += min(max(failure.answer.retryAfter, 0), retryAfterMax)
	}
	left := retryFor - time.Since(c.began)
	return min(pause, left), !c.isRenewal && left > 0
}

func (c *call) unavailable() error {
	causes := slices.Sorted(maps.Values(c.causes))
	return &Error{Kind: ErrUnavailable, Code: c.code, Detail: strings.Join(causes, "; ")}
}

// sleep waits for d, and returns false if ctx ends before that.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
