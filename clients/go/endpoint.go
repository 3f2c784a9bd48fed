// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	answerBytesMax = 1 << 20
	lookupLimit    = 500 * time.Millisecond // how long to wait for DNS if lastIP is known
)

// An endpoint sends HTTP requests to one arbiter's address. It does not retry; the transport
// does.
type endpoint struct {
	address    string
	configPath string
	fake       *FakeArbiter  // unless nil, answers in place of the address
	resolver   *net.Resolver // nil, except in tests

	lastIP atomic.Pointer[string] // the IP address and port of the last connection by name

	mu        sync.Mutex
	pool      *http.Transport // if nil, the next attempt creates a pool
	tokenFile string          // the setting token_file, as read when the pool was created
}

// connections returns the connection pool, and creates it if there is none. Creating a pool
// reads the credentials from their files again (L9).
func (e *endpoint) connections() (*http.Transport, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.pool != nil {
		return e.pool, nil
	}
	pool := &http.Transport{
		MaxIdleConnsPerHost: 256,
		IdleConnTimeout:     time.Minute,
		TLSHandshakeTimeout: timeLimit,
		DisableCompression:  true,
	}
	if path, isSocket := strings.CutPrefix(e.address, "unix:"); isSocket {
		pool.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}
	} else if err := e.configureTLS(pool); err != nil {
		return nil, err
	}
	e.pool = pool
	return pool, nil
}

func (e *endpoint) configureTLS(pool *http.Transport) error {
	file, err := readConfigFile(e.configPath)
	if err != nil {
		return err
	}
	if file.Proxy != "" {
		proxy, err := url.Parse(file.Proxy)
		if err != nil {
			return newError(ErrConfig, "the proxy in %s: %v", e.configPath, err)
		}
		pool.Proxy = http.ProxyURL(proxy)
	} else {
		pool.DialContext = e.dial
	}
	e.tokenFile = file.TokenFile
	pool.TLSClientConfig, err = file.tlsConfig()
	return err
}

// dial makes a new connection. If DNS fails or is slow, it connects to the IP address that the name
// had before, so that a lock survives an outage of the name servers. A late answer of DNS is kept
// for the next call. The certificate is still checked against the name.
func (e *endpoint) dial(ctx context.Context, network, address string) (net.Conn, error) {
	var isResolved atomic.Bool
	var connection net.Conn
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		// Control is called as soon as the name is resolved, before the connection is made.
		dialer := net.Dialer{Resolver: e.resolver, Control: func(string, string, syscall.RawConn) error {
			isResolved.Store(true)
			return nil
		}}
		if connection, err = dialer.DialContext(ctx, network, address); err == nil {
			e.lastIP.Store(new(connection.RemoteAddr().String()))
		}
	}()
	select {
	case <-done:
	case <-time.After(lookupLimit):
	}
	lastIP := e.lastIP.Load()
	if lastIP == nil || isResolved.Load() {
		<-done
		return connection, err
	}
	go func() {
		if <-done; err == nil {
			connection.Close()
		}
	}()
	return new(net.Dialer).DialContext(ctx, network, *lastIP)
}

// reconnect makes later attempts use new connections. Attempts in progress are not interrupted.
func (e *endpoint) reconnect() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.pool != nil {
		e.pool.CloseIdleConnections()
		e.pool = nil
	}
}

func (e *endpoint) url(r request) string {
	target := url.URL{Path: r.path, RawQuery: r.query.Encode()}
	if !strings.HasPrefix(r.path, "/") {
		target.Path = "/v1/" + r.path
	}
	if strings.HasPrefix(e.address, "unix:") {
		return "http://arbiter" + target.RequestURI()
	}
	return e.address + target.RequestURI()
}

// authorize adds the pod's bearer token to the message, if token_file is set. It reads the file
// for each attempt, because Kubernetes replaces the token regularly.
func (e *endpoint) authorize(message *http.Request) error {
	e.mu.Lock()
	path := e.tokenFile
	e.mu.Unlock()
	if path == "" {
		return nil
	}
	token, err := os.ReadFile(path)
	message.Header.Set("Authorization", "Bearer "+string(bytes.TrimSpace(token)))
	return err
}

// send makes one attempt, and returns the answer without checking it for errors. If the
// body is not JSON, the answer has only its status.
//
// isHedge means that an earlier attempt of the same request is still waiting for an answer
// from this address. The new attempt then gets a separate connection pool. In the shared
// pool, the new attempt would take over the earlier attempt's connection as soon as the
// earlier attempt is answered. The new attempt would then be cancelled, which would close
// that connection. The next renewal would need a new connection, and on a slow link that
// takes too long.
func (e *endpoint) send(ctx context.Context, r request, isHedge bool) (*answer, error) {
	if e.fake != nil {
		return e.fake.send(ctx, r)
	}
	pool, err := e.connections()
	if err != nil {
		return nil, err
	}
	if !isHedge {
		return e.roundTrip(ctx, pool, r)
	}
	own := pool.Clone()
	got, err := e.roundTrip(ctx, own, r)
	e.mu.Lock()
	defer e.mu.Unlock()
	if err == nil && ctx.Err() == nil && e.pool == pool {
		e.pool, own = own, pool // the hedge was answered first, so the old pool may be dead
	}
	own.CloseIdleConnections()
	return got, err
}

func (e *endpoint) roundTrip(ctx context.Context, pool *http.Transport, r request) (*answer, error) {
	var body []byte
	var err error
	if r.body != nil {
		if body, err = json.Marshal(r.body()); err != nil {
			return nil, err
		}
	}
	message, err := http.NewRequestWithContext(ctx, r.method, e.url(r), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if body != nil {
		message.Header.Set("Content-Type", "application/json")
	}
	if r.epochs != "" {
		message.Header.Set("Holdfast-Epochs", r.epochs)
	}
	if err := e.authorize(message); err != nil {
		return nil, err
	}
	sentAt := now() // S3
	response, err := pool.RoundTrip(message)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(response.Body, answerBytesMax)); err != nil {
		return nil, err
	}
	got := &answer{}
	if len(body) > 0 && json.Unmarshal(body, got) != nil {
		got = &answer{}
	}
	got.arbiters = response.Header.Values("Holdfast-Arbiters")
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	got.status, got.sentAt, got.retryAfter = response.StatusCode, sentAt, time.Duration(seconds)*time.Second
	return got, nil
}
