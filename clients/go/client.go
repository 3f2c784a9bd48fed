// SPDX-License-Identifier: Apache-2.0

// Package holdfast takes locks with leases and fencing tokens from Holdfast's servers,
// which are called arbiters.
//
// A library cannot stop its program. A lock's context ends before its lease can, but a
// program that is paused may wake up and write after somebody else has got the key. Only
// the resource can refuse that write. So send [Lock.Token] with each write, or use
// [Lock.Claim] and [Lock.Guard] for PostgreSQL.
//
// Each lock belongs to a session at the arbiters, which is a lease that this package renews
// in the background. A lock gives its program two signals. Doubt ([Lock.Doubt]) means that
// renewals are failing: start no new work. The fence signal ([Lock.Context]) means that the
// lock is lost, or about to be: stop.
//
// Labels such as S3 or L5 in the comments name the rules in docs/protocol.md.
package holdfast

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// A Client talks to the arbiters of one installation. It is safe for concurrent use, so a
// program needs only one Client.
type Client struct {
	transport *transport
	secret    string           // keeps other processes from renewing or releasing our sessions
	wallClock func() time.Time // only for periods
	host      string
	program   string
	logger    *slog.Logger // nil for the default logger
	leases    sync.Map     // its keys are the leases that are being renewed

	mu      sync.Mutex
	classes map[string]class
}

// New reads the configuration. It does not connect yet. On a host that was set up with
// "lockctl host enroll", the zero Config is enough.
func New(config Config) (*Client, error) {
	transport, err := newTransport(config)
	if err != nil {
		return nil, err
	}
	return newClient(transport, config.Logger), nil
}

func newClient(transport *transport, logger *slog.Logger) *Client {
	host, _ := os.Hostname()
	return &Client{
		transport: transport,
		secret:    randomID(),
		wallClock: time.Now,
		host:      cut(host, 64),
		program:   cut(filepath.Base(os.Args[0]), 128),
		classes:   map[string]class{},
		logger:    logger,
	}
}

// warn logs a warning. Code that has locked the mutex of a lease must call it in a new goroutine,
// because a slow handler must not delay the fence signal (S7).
func (c *Client) warn(message string, attributes ...any) {
	cmp.Or(c.logger, slog.Default()).Warn("holdfast: "+message, attributes...)
}

// Close closes the idle connections. It does not release any lock, so unlock them first.
func (c *Client) Close() {
	c.transport.arbiters.close()
}

// Lock acquires the key in a session that has no other keys. While others hold the key,
// Lock waits. It returns the error of ctx if ctx ends first, and [ErrBusy] after the
// longest wait that the lock's class (see [WithClass]) allows. It returns [ErrUnavailable]
// if no arbiter answers for 10 s before the wait has begun; during the wait it keeps
// trying. Once Lock has returned, the end of ctx has no effect on the lock.
//
// Locks are not reentrant. Lock returns [ErrDeadlock] if it would wait for a lock from whose
// context ctx is derived, or for the lockrun that has started this program.
func (c *Client) Lock(ctx context.Context, key string, options ...Option) (*Lock, error) {
	return c.newAcquisition(key, nil, options).run(ctx, true)
}

// TryLock is like Lock, but returns [ErrBusy] at once if others hold the key.
func (c *Client) TryLock(ctx context.Context, key string, options ...Option) (*Lock, error) {
	return c.newAcquisition(key, nil, options).run(ctx, false)
}

// An Option changes how a key is acquired.
type Option func(*settings)

type settings struct {
	class string
	ttl   time.Duration
	mode  string
	note  string

	isJob        bool
	period       time.Duration
	untilSuccess bool
}

// WithClass selects the lock's class, instead of the class "default". A class is a named
// set of rules for locks, such as the default TTL and the longest wait.
func WithClass(name string) Option { return func(s *settings) { s.class = name } }

// WithTTL sets how long the lease lasts without a renewal, instead of the class's default. A
// [Session] has one TTL for all its locks, so give this option to [Client.NewSession];
// [Session.Lock] ignores it.
func WithTTL(ttl time.Duration) Option { return func(s *settings) { s.ttl = ttl } }

// WithNote sets a text of up to 200 bytes that lockctl shows with the lock.
func WithNote(note string) Option { return func(s *settings) { s.note = cut(note, 200) } }

// Shared lets other shared holders have the key at the same time.
func Shared() Option { return func(s *settings) { s.mode = "shared" } }

func apply(options []Option) settings {
	s := settings{class: "default"}
	for _, option := range options {
		option(&s)
	}
	return s
}

// class has the settings of a lock class that are needed to wait for a key.
type class struct {
	TTLDefaultMs int64 `json:"ttl_default_ms"`
	WaitMaxMs    int64 `json:"wait_max_ms"`
	readAt       instant
}

// classLifetime is how long the settings of a class are cached. So a change of the class is
// noticed after this time at the latest.
const classLifetime = 10 * time.Second

// describe returns the settings of a class, from the cache or from an arbiter.
func (c *Client) describe(ctx context.Context, name string) (class, error) {
	c.mu.Lock()
	known, isKnown := c.classes[name]
	c.mu.Unlock()
	if isKnown && now().sub(known.readAt) < classLifetime {
		return known, nil
	}
	got, err := c.transport.call(ctx, request{
		method: http.MethodGet,
		path:   "classes/" + name,
		fits:   func(a *answer) bool { return a.status == http.StatusOK && a.TTLDefaultMs > 0 },
	})
	if err != nil {
		return class{}, err
	}
	got.class.readAt = now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.classes[name] = got.class
	return got.class, nil
}

func randomID() string {
	var id [16]byte
	rand.Read(id[:])
	return hex.EncodeToString(id[:])
}

// cut shortens the text to at most size bytes, and removes bytes that are not valid UTF-8.
func cut(text string, size int) string {
	return strings.ToValidUTF8(text[:min(len(text), size)], "")
}
