// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// The configured addresses are asked for the list after unansweredMax attempts in a row without
// an answer, but not more often than every lookEvery.
const (
	unansweredMax = 2
	lookEvery     = 5 * time.Second
)

// An arbiterList has the endpoints that a client uses, and replaces them when an arbiter announces
// others (L1). It is safe for concurrent use.
type arbiterList struct {
	configPath string
	configured []string // the addresses of the setting store; nil if the list is fixed
	epochs     epochMemory

	mu         sync.Mutex
	endpoints  []*endpoint // never empty; replaced as a whole, so a reader may keep the slice
	current    int         // the index of the endpoint that has answered last
	unanswered int         // the attempts since the last answer with the status 2xx or 409
	lookAt     time.Time   // the earliest time for the next lookups
	endLookups func()      // nil before the first lookups
}

func newArbiterList(config Config) (*arbiterList, error) {
	found, err := config.startingPoint()
	if err != nil {
		return nil, err
	}
	l := &arbiterList{configPath: config.path(), configured: found.fallback}
	l.epochs.files.hostPath = l.configPath + ".epochs"
	for _, address := range found.addresses {
		l.endpoints = append(l.endpoints, l.newEndpoint(address))
	}
	if found.isRandom {
		l.current = rand.N(len(l.endpoints))
	}
	return l, nil
}

func (l *arbiterList) newEndpoint(address string) *endpoint {
	return &endpoint{address: address, configPath: l.configPath}
}

// all returns the endpoints that are in use now. The caller must not change the slice.
func (l *arbiterList) all() []*endpoint {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.endpoints
}

// after returns the endpoint to ask after previous. If previous is nil or has been dropped, that
// is the endpoint that has answered last.
func (l *arbiterList) after(previous *endpoint) *endpoint {
	l.mu.Lock()
	defer l.mu.Unlock()
	if index := slices.Index(l.endpoints, previous); index >= 0 {
		return l.endpoints[(index+1)%len(l.endpoints)]
	}
	return l.endpoints[l.current]
}

// prefer makes new requests begin at e, unless it has been dropped.
func (l *arbiterList) prefer(e *endpoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if index := slices.Index(l.endpoints, e); index >= 0 {
		l.current = index
	}
}

// isMajority reports whether the set has more than half of the endpoints that are in use now.
func (l *arbiterList) isMajority(set map[*endpoint]bool) bool {
	endpoints, count := l.all(), 0
	for _, e := range endpoints {
		if set[e] {
			count++
		}
	}
	return 2*count > len(endpoints)
}

// send makes one attempt. The attempt goes on if e is dropped meanwhile, but its connection is
// not kept.
func (l *arbiterList) send(ctx context.Context, e *endpoint, r request, isHedge bool) (*answer, error) {
	if r.method == http.MethodPost && strings.HasPrefix(e.address, "https:") {
		r.epochs = l.epochs.header() // S13
	} else if r.method == http.MethodPut && strings.HasPrefix(e.address, "https:") {
		r.epochs = strings.Join(l.epochs.entries(), ",") // a renewal must not wait for a disk
	}
	got, err := e.send(ctx, r, isHedge)
	if err == nil && got.status == http.StatusCreated {
		l.epochs.learn(got)
	}
	if !slices.Contains(l.all(), e) {
		e.reconnect()
	}
	return got, err
}

// learn follows the list in the result of an attempt. got is nil if the attempt has failed.
func (l *arbiterList) learn(got *answer) {
	if got == nil || (got.status/100 != 2 && got.status != http.StatusConflict) {
		l.noteUnanswered()
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unanswered = 0
	if l.configured != nil && len(got.arbiters) > 0 {
		l.replace(parseArbiters(got.arbiters[0]))
	}
}

// replace uses these addresses from now on, unless there are none. The endpoints that stay keep
// their connections. The caller has locked mu.
func (l *arbiterList) replace(addresses []string) {
	if len(addresses) == 0 {
		return
	}
	var wanted []*endpoint
	for _, e := range l.endpoints {
		if slices.Contains(addresses, e.address) && !hasAddress(wanted, e.address) {
			wanted = append(wanted, e)
		} else {
			go e.reconnect() // closing a TLS connection can block, and renewals need mu
		}
	}
	for _, address := range addresses {
		if !hasAddress(wanted, address) {
			wanted = append(wanted, l.newEndpoint(address))
		}
	}
	l.current = slices.Index(wanted, l.endpoints[l.current])
	if l.current < 0 {
		l.current = rand.N(len(wanted)) // all hosts get the same list
	}
	l.endpoints = wanted
}

func hasAddress(endpoints []*endpoint, address string) bool {
	return slices.ContainsFunc(endpoints, func(e *endpoint) bool { return e.address == address })
}

// noteUnanswered counts an attempt that has failed or is overdue, and begins the lookups if they
// are due. No request waits for them, because those addresses are probably dead.
func (l *arbiterList) noteUnanswered() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unanswered++
	if l.configured == nil || l.unanswered < unansweredMax || time.Now().Before(l.lookAt) {
		return
	}
	l.lookAt = time.Now().Add(lookEvery)
	ctx, cancel := context.WithDeadline(context.Background(), l.lookAt)
	l.endLookups = cancel
	for _, address := range l.configured {
		if !hasAddress(l.endpoints, address) {
			go l.lookUp(ctx, address)
		}
	}
}

// lookUp asks a configured address for the list. If it is ready but has no list, it is the service
// again, such as a proxy that has taken over the name.
func (l *arbiterList) lookUp(ctx context.Context, address string) {
	got, err := l.send(ctx, l.newEndpoint(address), request{method: http.MethodGet, path: "/readyz"}, false)
	if err != nil || got.status != http.StatusOK {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(got.arbiters) > 0 {
		l.replace(parseArbiters(got.arbiters[0]))
	} else if l.unanswered > 0 {
		l.replace(l.configured)
	}
	l.unanswered = 0
}

// reconnect makes all later attempts use new connections.
func (l *arbiterList) reconnect() {
	for _, e := range l.all() {
		e.reconnect()
	}
}

// close closes the idle connections, and ends the lookups that are in progress.
func (l *arbiterList) close() {
	l.reconnect()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.endLookups != nil {
		l.endLookups()
	}
}
