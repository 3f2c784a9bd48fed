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
	"time"
)

const answerBytesMax = 1 << 20

// An endpoint makes single attempts at one address.
type endpoint struct {
	address    string
	configPath string

	mu        sync.Mutex
	pool      *http.Transport // nil until the next attempt
	tokenFile string          // as of the last new pool
}

// connections returns the pool. A new one gets the credentials that the files have now (L9).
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
	}
	e.tokenFile = file.TokenFile
	pool.TLSClientConfig, err = file.tlsConfig()
	return err
}

// reconnect makes later attempts use new connections. Open attempts go on.
func (e *endpoint) reconnect() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.pool != nil {
		e.pool.CloseIdleConnections()
		e.pool = nil
	}
}

func (e *endpoint) url(r request) string {
	target := url.URL{Path: "/v1/" + r.path, RawQuery: r.query.Encode()}
	if strings.HasPrefix(e.address, "unix:") {
		return "http://arbiter" + target.RequestURI()
	}
	return e.address + target.RequestURI()
}

// authorize reads the token for each attempt, since Kubernetes keeps replacing it.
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

// send returns whatever has come back. An answer whose body is not JSON has only a status.
//
// A hedge is an attempt beside an open one at the same address. It gets a pool of its own.
// Otherwise it would take the first attempt's connection as soon as that has its answer, and
// close that connection when it is cancelled. On a slow link a new one comes too late.
func (e *endpoint) send(ctx context.Context, r request, isHedge bool) (*answer, error) {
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
		e.pool, own = own, pool // it has won, so the older connections may be dead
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
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	got.status, got.sentAt, got.retryAfter = response.StatusCode, sentAt, time.Duration(seconds)*time.Second
	return got, nil
}
