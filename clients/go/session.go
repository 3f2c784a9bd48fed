// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
)

// parallelReleases is how many keys Close releases at a time. Each release needs a connection.
const parallelReleases = 8

// A Session holds many keys, and renews up to 500 of them with one request. It opens as
// many sessions at the arbiters as it needs, at least one for each etcd cluster. It is safe
// for concurrent use, and can acquire keys again after locks were lost.
//
// If operators force the release of a key whose class has "enforcement: fenced", only that
// lock is lost. If the class lacks that setting, all locks that are renewed in the same
// request as that key are lost too.
type Session struct {
	client  *Client
	options []Option
	opening chan struct{} // a mutex for join, for which a caller can stop waiting
	leases  []*lease      // protected by opening

	mu    sync.Mutex
	locks map[*Lock]struct{}
}

// NewSession returns a Session without contacting an arbiter. The options apply to all locks of
// the Session.
func (c *Client) NewSession(options ...Option) *Session {
	return &Session{client: c, options: options, opening: make(chan struct{}, 1), locks: map[*Lock]struct{}{}}
}

// Lock is like [Client.Lock]. If the session already holds the key, Lock returns [ErrBusy]
// without waiting.
func (s *Session) Lock(ctx context.Context, key string, options ...Option) (*Lock, error) {
	return s.acquire(ctx, key, options, true)
}

// TryLock is like [Client.TryLock].
func (s *Session) TryLock(ctx context.Context, key string, options ...Option) (*Lock, error) {
	return s.acquire(ctx, key, options, false)
}

// Close unlocks all locks that the session has now; their work must have stopped. It returns the
// errors of these releases, joined. Calls of Lock that are still waiting are not affected.
func (s *Session) Close() error {
	s.mu.Lock()
	locks := slices.Collect(maps.Keys(s.locks))
	s.mu.Unlock()
	errs := make([]error, len(locks))
	turns := make(chan struct{}, parallelReleases)
	outage, noteOutage := context.WithCancel(context.Background())
	defer noteOutage()
	var all sync.WaitGroup
	for i, lock := range locks {
		all.Go(func() {
			select {
			case turns <- struct{}{}:
				defer func() { <-turns }()
			case <-outage.Done(): // send the rest at once, or each would wait for its timeout in turn
			}
			if errs[i] = lock.Unlock(); errors.Is(errs[i], ErrUnavailable) {
				noteOutage()
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

func (s *Session) acquire(ctx context.Context, key string, options []Option, waits bool) (*Lock, error) {
	lock, err := s.client.newAcquisition(key, s, slices.Concat(s.options, options)).run(ctx, waits)
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.locks[lock] = struct{}{}
	}
	return lock, err
}

// forget removes a released lock from the session. It does nothing if s is nil.
func (s *Session) forget(lock *Lock) {
	if s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.locks, lock)
	}
}

// join adds the key to one of the session's leases that has room for it and is not in
// avoid. If there is no such lease, join opens one and sets isNew (L8).
func (s *Session) join(ctx context.Context, key string, avoid map[*lease]bool) (l *lease, isNew bool, err error) {
	select {
	case s.opening <- struct{}{}:
		defer func() { <-s.opening }()
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}
	s.leases = slices.DeleteFunc(s.leases, func(l *lease) bool { return l.ctx.Err() != nil })
	for _, l := range s.leases {
		if !avoid[l] && l.join(key) {
			return l, false, nil
		}
	}
	wanted := apply(s.options)
	got, err := s.client.transport.call(ctx, request{
		method: http.MethodPost,
		path:   "sessions",
		body: func() any {
			return map[string]any{"secret": s.client.secret, "class": wanted.class,
				"ttl_ms": wanted.ttl.Milliseconds(), "for_key": key}
		},
		fits: func(a *answer) bool { return a.status == http.StatusOK && a.Session != "" && a.TTLMs > 0 },
	})
	if err != nil {
		return nil, false, err
	}
	l = s.client.newLease(got.Session, milliseconds(got.TTLMs), got.sentAt, key)
	s.leases = append(s.leases, l)
	go l.keep()
	return l, true, nil
}
