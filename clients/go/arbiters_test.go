// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"
)

// An announcer answers every request with 204 and a list of arbiters. A request for "slow" is
// answered only after two receives from gate.
type announcer struct {
	*httptest.Server
	list        atomic.Value
	connections atomic.Int64 // those that are open
	gate        chan struct{}
}

func newAnnouncer(t *testing.T) *announcer {
	a := &announcer{gate: make(chan struct{})}
	a.list.Store("")
	a.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/slow" {
			a.gate <- struct{}{}
			a.gate <- struct{}{}
		}
		w.Header().Set("Holdfast-Arbiters", a.list.Load().(string))
		w.WriteHeader(http.StatusNoContent)
	}))
	a.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			a.connections.Add(1)
		case http.StateClosed:
			a.connections.Add(-1)
		}
	}
	a.StartTLS()
	t.Cleanup(a.Close)
	return a
}

// follower returns a client that trusts the announcers, and whose settings name this store.
func (a *announcer) follower(t *testing.T, store string) *Client {
	path := filepath.Join(t.TempDir(), "holdfast.yaml")
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Certificate().Raw})
	if err := os.WriteFile(path, fmt.Appendf(nil, "store: %s\nca: %q\n", store, ca), 0o600); err != nil {
		t.Fatal(err)
	}
	client, err := New(Config{File: path, Store: store})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func TestConnectionsToADroppedArbiterAreClosedAfterTheirAnswers(t *testing.T) {
	old, next := newAnnouncer(t), newAnnouncer(t)
	client := old.follower(t, old.URL)
	get := func(path string) {
		r := request{method: http.MethodGet, path: path, fits: isDone, poll: time.Hour}
		if _, err := client.transport.call(t.Context(), r); err != nil {
			t.Error(err)
		}
	}
	awaitConnections := func(count int64) {
		for began := time.Now(); old.connections.Load() != count; time.Sleep(10 * time.Millisecond) {
			if time.Since(began) > 20*time.Second {
				t.Errorf("%d connections are open instead of %d", old.connections.Load(), count)
				return
			}
		}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		get("slow")
	}()
	<-old.gate
	old.list.Store(next.Listener.Addr().String())
	get("quick")
	awaitConnections(1)
	<-old.gate
	<-done
	awaitConnections(0)
	if next.connections.Load() != 0 {
		t.Error("the request in progress was sent again")
	}
}

func TestALookupThatIsStuckInItsHandshakeLeavesNoConnection(t *testing.T) {
	silent, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	client := newAnnouncer(t).follower(t, "https://"+silent.Addr().String())
	client.transport.arbiters.learn(&answer{status: http.StatusOK, arbiters: []string{"other:1"}})
	for range unansweredMax {
		client.transport.arbiters.noteUnanswered()
	}
	limit := time.Now().Add(20 * time.Second) // less than the time limit of a handshake
	silent.SetDeadline(limit)
	connection, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	client.Close()
	connection.SetDeadline(limit)
	if _, err := io.ReadAll(connection); err != nil {
		t.Error(err)
	}
}
