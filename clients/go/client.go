// SPDX-License-Identifier: Apache-2.0

// Package holdfast takes locks with leases and fencing tokens from Holdfast's arbiters.
//
// A library cannot stop its program. A lock's context ends before its lease can, but a
// program that is paused may wake up and write after somebody else has got the key. Only
// the resource can refuse that write. So send [Lock.Token] with each write, or use
// [Lock.Claim] and [Lock.Guard] for PostgreSQL.
//
// The numbers in the comments of this package are those of the rules in docs/protocol.md.
package holdfast

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// A Client talks to the arbiters of one installation. It is safe for concurrent use, and
// a program needs only one.
type Client struct {
	transport *transport
	secret    string // of all its sessions
	ownerID   string // lets it pass its own duplicate windows
	host      string
	program   string

	mu      sync.Mutex
	classes map[string]class
}

// New reads the configuration. It does not connect yet. On an enrolled host the zero
// Config is enough.
func New(config Config) (*Client, error) {
	transport, err := newTransport(config)
	if err != nil {
		return nil, err
	}
	host, _ := os.Hostname()
	return &Client{
		transport: transport,
		secret:    randomID(),
		ownerID:   randomID(),
		host:      cut(host, 64),
		program:   cut(filepath.Base(os.Args[0]), 128),
		classes:   map[string]class{},
	}, nil
}

// Close closes the idle connections. It releases nothing: unlock first.
func (c *Client) Close() {
	for _, endpoint := range c.transport.endpoints {
		endpoint.reconnect()
	}
}

// Lock acquires the key in a session of its own. While others hold the key it waits, until
// ctx ends or for as long as the class allows; then the error is that of ctx, or [ErrBusy].
// Once the key is granted, ctx no longer matters.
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
	class   string
	ttl     time.Duration
	mode    string
	note    string
	minHold time.Duration
}

// WithClass names the class whose rules apply, instead of "default".
func WithClass(name string) Option { return func(s *settings) { s.class = name } }

// WithTTL sets how long the lease lasts without a renewal, instead of the class's default.
// A [Session] has one TTL for all its locks.
func WithTTL(ttl time.Duration) Option { return func(s *settings) { s.ttl = ttl } }

// WithNote sets a text of up to 200 bytes that lockctl shows with the lock.
func WithNote(note string) Option { return func(s *settings) { s.note = cut(note, 200) } }

// WithMinHold keeps the key taken for this long after the grant, even if it is released.
func WithMinHold(d time.Duration) Option { return func(s *settings) { s.minHold = d } }

// Shared lets other shared holders have the key at the same time.
func Shared() Option { return func(s *settings) { s.mode = "shared" } }

func apply(options []Option) settings {
	s := settings{class: "default"}
	for _, option := range options {
		option(&s)
	}
	return s
}

// class has the rules that a waiter needs.
type class struct {
	TTLDefaultMs int64 `json:"ttl_default_ms"`
	WaitMaxMs    int64 `json:"wait_max_ms"`
	readAt       instant
}

// classLifetime bounds how long a change of the policy goes unnoticed.
const classLifetime = 10 * time.Second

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

// cut returns valid UTF-8 of at most so many bytes.
func cut(text string, size int) string {
	return strings.ToValidUTF8(text[:min(len(text), size)], "")
}
