// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	fakeTTLMs     = 60_000
	fakeWaitMaxMs = 86_400_000
	fakePoll      = 10 * time.Millisecond // after this time a waiter asks again
)

// A FakeArbiter is an arbiter in this process's memory, for the unit tests of programs that take
// locks. Its clients are real, and exclude each other. Every class exists and allows everything,
// keys are not checked, and waiters get a key in no particular order.
//
// The zero value is ready to use, and its methods are safe for concurrent use.
type FakeArbiter struct {
	mu        sync.Mutex
	clients   []*Client
	isDown    bool
	lastToken int64
	sessions  map[string]*fakeSession
	runs      []fakeRun
}

type fakeSession struct {
	ttlMs     int64
	renewedAt instant
	holds     map[string]fakeHold // by grant id
}

type fakeHold struct {
	ref    holdRef
	record record
}

// A fakeRun is a run with a period whose key was granted.
type fakeRun struct {
	fakeRequest
	key          string
	hasSucceeded bool
}

// excludes reports whether this run makes the one that is asked for a duplicate.
func (r fakeRun) excludes(key string, asked jobRun) bool {
	sinceMs := asked.PeriodStartMs
	if asked.UntilSuccess && !r.hasSucceeded {
		sinceMs = max(sinceMs, time.UnixMilli(asked.StartedMs).Truncate(time.Minute).UnixMilli())
	}
	return asked.PeriodMs != 0 && r.key == key && r.RunID != asked.RunID && r.StartedMs >= sinceMs
}

// fakeRequest has the members of all request bodies that the fake reads.
type fakeRequest struct {
	record
	jobRun
	Grant  string    `json:"grant"`
	Token  string    `json:"token"`
	TTLMs  int64     `json:"ttl_ms"`
	WaitMs int64     `json:"wait_ms"`
	Holds  []holdRef `json:"holds"`
}

// Client returns a new client of this arbiter. If logger is nil, it logs to [slog.Default].
func (f *FakeArbiter) Client(logger *slog.Logger) *Client {
	arbiters := &arbiterList{endpoints: []*endpoint{{address: "the fake arbiter", fake: f}}}
	client := newClient(&transport{arbiters}, logger)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.clients = append(f.clients, client)
	return client
}

// Lose takes the key from its holders, whose contexts have ended when Lose returns. During an
// outage they learn of it only afterwards.
func (f *FakeArbiter) Lose(key string) {
	f.change(func() {
		for _, session := range f.sessions {
			maps.DeleteFunc(session.holds, func(_ string, hold fakeHold) bool { return hold.ref.Key == completeKey(key) })
		}
	})
}

// Outage makes all requests fail until end is called. Locks are in doubt when Outage returns, and
// no longer when end returns. If the outage lasts for most of a lock's TTL, that lock is lost.
func (f *FakeArbiter) Outage() (end func()) {
	f.change(func() { f.isDown = true })
	return func() { f.change(func() { f.isDown = false }) }
}

// change applies a change, and makes all clients renew, so that they notice it.
func (f *FakeArbiter) change(apply func()) {
	f.mu.Lock()
	apply()
	clients := slices.Clone(f.clients)
	f.mu.Unlock()
	for _, client := range clients {
		for each := range client.leases.Range {
			each.(*lease).renewNow()
		}
	}
}

func (f *FakeArbiter) send(ctx context.Context, r request) (*answer, error) {
	var asked fakeRequest
	if r.body != nil {
		body, err := json.Marshal(r.body())
		if err = cmp.Or(err, json.Unmarshal(body, &asked)); err != nil {
			return nil, err
		}
	}
	sentAt := now()
	f.mu.Lock()
	// A cancelled attempt must not get the key after its withdrawal.
	if err := ctx.Err(); err != nil {
		f.mu.Unlock()
		return nil, err
	}
	got := f.serve(r, asked)
	f.mu.Unlock()
	if got.status == http.StatusAccepted {
		sleep(ctx, fakePoll)
	}
	got.sentAt = sentAt
	return &got, nil
}

// ---- These methods must be called with f.mu locked.

func (f *FakeArbiter) serve(r request, asked fakeRequest) answer {
	if f.isDown {
		return answer{status: http.StatusServiceUnavailable, Code: "unavailable", Detail: "the test has caused an outage"}
	}
	for id, session := range f.sessions {
		if now().sub(session.renewedAt) > milliseconds(session.ttlMs) {
			delete(f.sessions, id)
		}
	}
	resource, name, _ := strings.Cut(r.path, "/")
	switch r.method + " " + resource {
	case "GET classes":
		return answer{status: http.StatusOK, class: class{TTLDefaultMs: fakeTTLMs, WaitMaxMs: fakeWaitMaxMs}}
	case "GET locks":
		return answer{status: http.StatusOK, Holders: f.holders(name)}
	case "POST locks":
		return f.acquire(name, asked)
	case "DELETE locks":
		if !f.remove(r.query.Get("grant")) {
			return answer{status: http.StatusPreconditionFailed}
		}
		f.recordOutcome(r.query)
		if r.query.Has("last") {
			delete(f.sessions, r.query.Get("session"))
		}
		return answer{status: http.StatusNoContent}
	case "PUT withdrawn":
		if asked.Token == "" {
			f.remove(asked.Grant)
		}
		return answer{status: http.StatusNoContent}
	case "POST sessions":
		return f.open(asked)
	case "PUT sessions":
		return f.renew(name, asked.Holds)
	case "DELETE sessions":
		delete(f.sessions, name)
		return answer{status: http.StatusNoContent}
	}
	return answer{status: http.StatusBadRequest, Code: "usage", Detail: "the fake arbiter has no " + r.path}
}

func sessionEnded() answer {
	return answer{status: http.StatusGone, Code: "lost", Detail: "the session has ended"}
}

func (f *FakeArbiter) holders(key string) (records []record) {
	for _, session := range f.sessions {
		for _, hold := range session.holds {
			if hold.ref.Key == key {
				records = append(records, hold.record)
			}
		}
	}
	return records
}

func (f *FakeArbiter) remove(grant string) (wasHeld bool) {
	for _, session := range f.sessions {
		if _, isHeld := session.holds[grant]; isHeld {
			delete(session.holds, grant)
			return true
		}
	}
	return false
}

func (f *FakeArbiter) recordOutcome(release url.Values) {
	i := slices.IndexFunc(f.runs, func(r fakeRun) bool { return r.Grant == release.Get("grant") })
	if i < 0 {
		return
	}
	switch release.Get("outcome") {
	case "not-started":
		f.runs = slices.Delete(f.runs, i, i+1)
	case "exit":
		f.runs[i].hasSucceeded = !release.Has("status")
	}
}

func (f *FakeArbiter) open(asked fakeRequest) answer {
	if f.sessions == nil {
		f.sessions = map[string]*fakeSession{}
	}
	id, ttlMs := randomID(), cmp.Or(asked.TTLMs, fakeTTLMs)
	f.sessions[id] = &fakeSession{ttlMs: ttlMs, renewedAt: now(), holds: map[string]fakeHold{}}
	return answer{status: http.StatusOK, Session: id, TTLMs: ttlMs}
}

func (f *FakeArbiter) renew(id string, holds []holdRef) answer {
	session := f.sessions[id]
	if session == nil {
		return sessionEnded()
	}
	session.renewedAt = now()
	for i, hold := range holds {
		holds[i].Stands = session.holds[hold.Grant].ref == hold
	}
	return answer{status: http.StatusOK, TTLMs: session.ttlMs, Holds: holds}
}

func (f *FakeArbiter) acquire(key string, asked fakeRequest) answer {
	if asked.Session != "" && f.sessions[asked.Session] == nil {
		return sessionEnded()
	}
	for _, run := range f.runs {
		if run.excludes(key, asked.jobRun) {
			earlier := earlierRun{Duplicate: true, EarlierProgram: run.Program, EarlierHost: run.Host}
			return answer{status: http.StatusConflict, earlierRun: earlier}
		}
	}
	holders := f.holders(key)
	isOwn := slices.ContainsFunc(holders, func(r record) bool { return r.Session == asked.Session })
	isTaken := len(holders) > 0 && (holders[0].Mode != "shared" || asked.Mode != "shared")
	if isTaken && (isOwn || asked.WaitMs == 0) {
		return answer{status: http.StatusConflict, Holders: holders}
	}
	if isTaken {
		return answer{status: http.StatusAccepted, Holders: holders}
	}
	if asked.Session == "" {
		asked.Session = f.open(asked).Session
	}
	if asked.PeriodMs != 0 {
		f.runs = append(f.runs, fakeRun{fakeRequest: asked, key: key})
	}
	f.lastToken++
	asked.Kind, asked.Identity = "hold", "fake"
	session := f.sessions[asked.Session]
	session.holds[asked.Grant] = fakeHold{holdRef{Key: key, Token: f.lastToken, Grant: asked.Grant, Mode: asked.Mode}, asked.record}
	return answer{status: http.StatusCreated, Token: f.lastToken, Grant: asked.Grant, Session: asked.Session,
		TTLMs: session.ttlMs}
}
