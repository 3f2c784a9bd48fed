// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	hedgeAfter    = 4 * time.Second  // of silence, before the next arbiter is asked too
	retryFor      = 10 * time.Second // outlasts the restart of an arbiter
	timeLimit     = 25 * time.Second // for a request that no arbiter answers
	retryPause    = 500 * time.Millisecond
	retryAfterMax = 4 * time.Second
)

// A request may be sent several times, also at once.
type request struct {
	method string
	path   string // below /v1/
	query  url.Values
	body   func() any // called for each attempt, since a wait gets shorter
	// fits says whether an arbiter can have given this answer, which is no error (S1).
	fits func(*answer) bool

	poll       time.Duration // for how long the arbiter may keep its answer
	hedgeAfter time.Duration // if not the usual time
	isOneRound bool          // give up when as many attempts have failed as there are addresses
	strays     *bool         // set if an attempt may arrive later, or has without an answer
}

// An answer has the members of all answers that this client reads.
type answer struct {
	status     int
	sentAt     instant // of its attempt
	retryAfter time.Duration

	class
	Session   string    `json:"session"`
	TTLMs     int64     `json:"ttl_ms"`
	Token     int64     `json:"token,string"`
	Grant     string    `json:"grant"`
	Unsure    bool      `json:"unsure"`
	Holds     []holdRef `json:"holds"`
	Holders   []Holder  `json:"holders"`
	Code      string    `json:"code"`
	Detail    string    `json:"detail"`
	Revoked   bool      `json:"revoked"`
	Unsettled bool      `json:"unsettled"`
}

func isDone(a *answer) bool { return a.status == http.StatusNoContent }

// A transport finds an arbiter that answers (L1, L2).
type transport struct {
	endpoints []*endpoint
	current   atomic.Int64 // the index of the endpoint that has answered last
}

func newTransport(config Config) (*transport, error) {
	addresses, err := config.addresses()
	if err != nil {
		return nil, err
	}
	t := &transport{}
	for _, address := range addresses {
		t.endpoints = append(t.endpoints, &endpoint{address: address, configPath: config.path()})
	}
	// Report bad credentials now, and not as an outage.
	_, err = t.endpoints[0].connections()
	return t, err
}

type attempt struct {
	index  int // of its endpoint
	answer *answer
	err    error
}

// A call is the state of one request with all its attempts.
type call struct {
	request
	transport *transport
	began     time.Time
	next      int   // the index of the next endpoint
	open      int   // attempts
	openAt    []int // the same for each endpoint
	failures  int
	has401    bool
	causes    []string // for each endpoint, its last failure
	code      string   // of the last failure that an arbiter has reported
}

// call returns an answer that fits, an arbiter's refusal, ErrUnavailable, or the error of ctx.
func (t *transport) call(ctx context.Context, r request) (*answer, error) {
	c := call{request: r, transport: t, began: time.Now(), next: int(t.current.Load()),
		causes: make([]string, len(t.endpoints)), openAt: make([]int, len(t.endpoints))}
	attemptCtx, cancel := context.WithTimeout(ctx, r.poll+timeLimit)
	defer cancel()
	defer func() { c.noteStray(c.open > 0) }()
	results := make(chan attempt)
	hedge := r.poll + cmp.Or(r.hedgeAfter, hedgeAfter)

	for start := time.After(0); ; {
		select {
		case <-start:
			c.start(attemptCtx, results)
			start = time.After(hedge)
		case result := <-results:
			c.open--
			c.openAt[result.index]--
			if attemptCtx.Err() != nil && result.err != nil {
				c.noteStray(true)
				continue
			}
			if isFinal, err := c.judge(result); isFinal {
				t.current.Store(int64(result.index))
				return result.answer, err
			}
			pause, goesOn := c.pauseAfter(result)
			if goesOn {
				start = time.After(pause)
			} else if c.open == 0 {
				return nil, c.unavailable()
			}
		case <-attemptCtx.Done():
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			return nil, c.unavailable()
		}
	}
}

func (c *call) noteStray(isStray bool) {
	if isStray && c.strays != nil {
		*c.strays = true
	}
}

func (c *call) start(ctx context.Context, results chan<- attempt) {
	index := c.next
	c.next = (index + 1) % len(c.transport.endpoints)
	isHedge := c.openAt[index] > 0
	c.open++
	c.openAt[index]++
	c.causes[index] = cmp.Or(c.causes[index], c.transport.endpoints[index].address+": no answer")
	go func() {
		got, err := c.transport.endpoints[index].send(ctx, c.request, isHedge)
		select {
		case results <- attempt{index, got, err}:
		case <-ctx.Done():
		}
	}()
}

// judge says whether the attempt ends the call, and with which refusal.
func (c *call) judge(result attempt) (isFinal bool, refusal error) {
	endpoint, got, cause := c.transport.endpoints[result.index], result.answer, result.err
	switch {
	case cause != nil:
	case got.Code == "" && c.fits(got):
		return true, nil
	case got.Code == "" || got.status < http.StatusBadRequest:
		cause = fmt.Errorf("an answer with status %d is not from an arbiter", got.status)
	case got.status == http.StatusUnauthorized && !c.has401:
		c.has401 = true
		c.failures-- // it is worth one more attempt, however few there are
		cause = errors.New(got.Detail)
		for _, other := range c.transport.endpoints {
			other.reconnect()
		}
	case got.status != http.StatusServiceUnavailable || got.Code == "sealed":
		return true, problemOf(got)
	default:
		c.code = got.Code
		cause = errors.New(got.Detail)
	}
	c.failures++
	c.causes[result.index] = fmt.Sprintf("%s: %v", endpoint.address, cause)
	c.noteStray(!errors.Is(cause, syscall.ECONNREFUSED))
	// A new connection may reach another arbiter. One that is overloaded is spared that.
	if got == nil || got.Code != "overloaded" {
		endpoint.reconnect()
	}
	return false, nil
}

// pauseAfter returns the time from this failure to the next attempt, if there is to be one.
func (c *call) pauseAfter(failure attempt) (pause time.Duration, goesOn bool) {
	if c.failures == 0 || c.failures%len(c.transport.endpoints) != 0 {
		return 0, true
	}
	pause = retryPause
	if failure.answer != nil {
		pause = min(max(pause, failure.answer.retryAfter), retryAfterMax)
	}
	return pause, !c.isOneRound && time.Since(c.began) < retryFor
}

func (c *call) unavailable() error {
	causes := slices.DeleteFunc(c.causes, func(cause string) bool { return cause == "" })
	return &Error{Kind: ErrUnavailable, Code: c.code, Detail: strings.Join(causes, "; ")}
}

// sleep returns false if ctx has ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
