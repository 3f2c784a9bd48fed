// SPDX-License-Identifier: Apache-2.0

package main

// Records the events of one test run, its "history". This test program (the "gate") and the
// jobs append to one file, with one event on each line.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// An event is one line of history.jsonl. Times are microseconds of CLOCK_BOOTTIME, which no
// fault changes for the gate or a client. What is one of these kinds:
//
//   - acquire, renew, release, write: a client's call, with its start, its end, its answer (or
//     "unknown"), and the client's deadline after the call.
//   - read, increment: a job has read a counter, or writes it back.
//   - counter: the contents of a counter at the end of the history.
//   - stop, lost: a client has stopped relying on its hold, or has lost its lease.
//   - runs, exit: a job is still alive, or its lockrun has ended.
//   - granted, handed-over, ended: a hold was created, overwritten or deleted in etcd. The gate
//     reads these events from etcd itself, not from an arbiter.
//   - missed: etcd was rebuilt, so the record of its changes has a gap.
//   - written: PostgreSQL has accepted a write; these events are in PostgreSQL's order.
//   - outage: a period in which no client could renew, which may excuse a lost lock.
//   - stuck: the key of a dead client did not become free.
//   - note, fault, figure, violation, end: what the gate itself did, measured and found.
type event struct {
	At   int64  `json:"at"`
	From int64  `json:"from,omitempty"` // when a call or a fault began
	Who  string `json:"who"`
	What string `json:"what"`
	hold
	Answer   string `json:"answer,omitempty"`
	Until    int64  `json:"until,omitempty"` // the local deadline
	Revision int64  `json:"revision,omitempty"`
	Grant    string `json:"grant,omitempty"`
	Value    int64  `json:"value,omitempty"`  // the value that a write stores
	Before   int64  `json:"before,omitempty"` // the value that a write has replaced
	Pid      int    `json:"pid,omitempty"`
	Text     string `json:"text,omitempty"`
}

type hold struct {
	Key     string `json:"key,omitempty"`
	Mode    string `json:"mode,omitempty"`
	Token   int64  `json:"token,omitempty,string"`
	Session string `json:"session,omitempty"`
}

const historyFile = "history.jsonl"

var recorder = sync.OnceValue(func() *os.File { return appendTo(historyFile) })

func appendTo(path string) *os.File {
	return must(os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644))
}

func now() int64 {
	var t unix.Timespec
	check(unix.ClockGettime(unix.CLOCK_BOOTTIME, &t))
	return t.Nano() / 1000
}

func seconds(us int64) float64 { return float64(us) / 1e6 }

func record(e event) {
	if e.At == 0 {
		e.At = now()
	}
	must(recorder().Write(append(must(json.Marshal(e)), '\n')))
}

func note(format string, args ...any) {
	record(event{Who: "gate", What: "note", Text: fmt.Sprintf(format, args...)})
}

// A reader reads a history while it grows.
type reader struct {
	file   *os.File
	rest   []byte
	events []event
}

func (r *reader) all() []event {
	r.rest = append(r.rest, must(io.ReadAll(r.file))...)
	for {
		line, rest, whole := bytes.Cut(r.rest, []byte("\n"))
		if !whole {
			return r.events
		}
		// A job that is killed during a write may leave the beginning of a line, so skip to
		// the last event.
		var e event
		check(json.Unmarshal(line[bytes.LastIndex(line, []byte(`{"at":`)):], &e))
		r.events, r.rest = append(r.events, e), rest
	}
}

func (r *reader) find(is func(event) bool) (found []event) {
	for _, e := range r.all() {
		if is(e) {
			found = append(found, e)
		}
	}
	return
}

// first waits for the first event for which `is` returns true.
func (r *reader) first(what string, is func(event) bool) event {
	i := 0
	await(what, func() bool {
		for all := r.all(); i < len(all); i++ {
			if is(all[i]) {
				return true
			}
		}
		return false
	})
	return r.events[i]
}

// await waits until `is` returns true, and fails after 100 seconds. This is how the gate
// checks progress; the limit is far beyond what a busy machine needs.
func await(what string, is func() bool) {
	began := time.Now()
	for {
		// Read the clock first. A call of `is` that parses half an hour of events takes long,
		// and does not see what has happened meanwhile.
		isLast := time.Since(began) > 100*time.Second
		if is() {
			return
		}
		if isLast {
			fail("waited in vain until %s", what)
		}
		time.Sleep(min(5*time.Millisecond+time.Since(began)/8, 200*time.Millisecond))
	}
}

// fail ends a history. What was recorded until then is still judged.
func fail(format string, args ...any) { panic(fmt.Errorf(format, args...)) }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
