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
	hedgeAfterMin = 600 * time.Millisecond // longer than a first 202 takes
	retryFor      = 10 * time.Second       // how long failures are retried; longer than a restart
	timeLimit     = 25 * time.Second       // how long to wait if no arbiter answers at all
	backoffFirst  = 50 * time.Millisecond
	backoffMax    = 2 * time.Second
	retryAfterMax = 4 * time.Second

	// How many attempts at least must fit into the time limit of a request.
	attemptsMin        = 3
	renewalAttemptsMin = 8
)

// A request describes an HTTP request to the arbiters. It may be sent several times, also
// concurrently; each copy is called an attempt.
type request struct {
	method string
	path   string // below /v1/, unless it begins with a slash
	query  url.Values
	epochs string     // the header Holdfast-Epochs, which is set for each attempt
	body   func() any // called for each attempt, because the remaining wait shrinks
	// fits reports whether an answer has a form that the sender of this request handles itself.
	// Any other answer without an error code may be from a proxy, and counts as a failure (S1).
	fits func(*answer) bool

	poll       time.Duration // how long the arbiter may delay its answer to a waiter
	hedgeAfter time.Duration // unless 0, replaces the constant hedgeAfter
	limit      time.Duration // unless 0, replaces the constant timeLimit
	isRenewal  bool          // hedge more often, and give up when each address has failed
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
	StoreID   string    `json:"store_id"`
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
	arbiters   *arbiterList
	failedAt   time.Time         // the time of the first failure
	quietUntil time.Time         // an arbiter has asked us not to begin a round before this time
	previous   *endpoint         // where the last attempt was sent
	open       int               // the number of attempts in progress
	openAt     map[*endpoint]int // the number of attempts in progress at each endpoint
	asked      int               // the number of attempts in this round
	backoff    time.Duration     // the last pause between two rounds, without its jitter
	has401     bool
	refusers   map[*endpoint]bool // the endpoints that have sent a refusal that needs a majority (L11)
	causes     map[string]string  // the last failure at each address
	code       string             // the error code of the last failure that an arbiter has reported
}

// call sends the request until an arbiter answers. It returns an answer that r.fits accepts, or
// an error: the arbiter's refusal, ErrUnavailable, or the error of ctx.
func (t *transport) call(ctx context.Context, r request) (*answer, error) {
	c := call{request: r, arbiters: t.arbiters,
		causes: map[string]string{}, openAt: map[*endpoint]int{}, refusers: map[*endpoint]bool{}}
	c.limit = cmp.Or(r.limit, timeLimit)
	attemptCtx, cancel := context.WithTimeout(ctx, r.poll+c.limit)
	defer cancel()
	defer func() { c.noteStray(c.open > 0) }()
	results := make(chan attempt)
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		c.limit = min(c.limit, time.Until(deadline))
	}

	for nextAt, poll := time.Now(), r.poll; ; {
		select {
		case <-time.After(time.Until(nextAt)):
			c.start(attemptCtx, results)
			nextAt = time.Now().Add(poll + c.hedgeDelay())
			poll = 0 // an arbiter to which the waiter is new answers at once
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
			pause, goesOn := c.pauseAfter(result, time.Until(nextAt))
			if !goesOn {
				return nil, c.unavailable()
			}
			nextAt = time.Now().Add(pause)
		case <-attemptCtx.Done():
			t.arbiters.noteUnanswered()
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			return nil, c.unavailable()
		}
	}
}

// longestDelay returns the longest delay between attempts that lets the request reach every
// address within its time limit.
func (c *call) longestDelay() time.Duration {
	count := len(c.arbiters.all())
	if c.isRenewal {
		return c.limit / time.Duration(max(count, renewalAttemptsMin))
	}
	return max(c.limit/time.Duration(max(count, attemptsMin)), hedgeAfterMin)
}

// hedgeDelay returns how long the open attempts may stay unanswered before the next one begins.
// The more arbiters are silent, the likelier it is that they are busy, so the delay grows (L2).
func (c *call) hedgeDelay() time.Duration {
	silent := 0
	for _, open := range c.openAt {
		if open > 0 {
			silent++
		}
	}
	delay := shorten(time.Duration(silent)*cmp.Or(c.hedgeAfter, hedgeAfter), 0.25)
	delay = min(delay, c.longestDelay())
	if len(c.openAt) >= len(c.arbiters.all()) {
		return max(delay, c.limit/8)
	}
	return delay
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
	c.asked = c.asked%len(c.arbiters.all()) + 1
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
		c.asked-- // not counted, so that new credentials always get an attempt (L9)
		cause = errors.New(got.Detail)
		c.arbiters.reconnect()
	case got.status != http.StatusServiceUnavailable || got.Code == "sealed":
		return true, problemOf(got)
	default:
		c.code = got.Code
		cause = errors.New(got.Detail)
	}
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
// false if the call has failed. untilHedge is the time until the next attempt is due anyway.
func (c *call) pauseAfter(failure attempt, untilHedge time.Duration) (pause time.Duration, goesOn bool) {
	if c.failedAt.IsZero() {
		c.failedAt = time.Now()
	}
	quiet := max(time.Until(c.quietUntil), 0)
	if failure.answer != nil {
		quiet = max(quiet, min(failure.answer.retryAfter, retryAfterMax))
		c.quietUntil = time.Now().Add(quiet)
	}
	if c.asked < len(c.arbiters.all()) {
		return 0, true
	}
	if c.open > 0 {
		return min(untilHedge, c.hedgeDelay()), true // the failed address is no longer silent
	}
	c.backoff = min(max(2*c.backoff, backoffFirst), backoffMax)
	pause = quiet + shorten(c.backoff, 0.5)
	left := retryFor - time.Since(c.failedAt)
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
