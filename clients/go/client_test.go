// SPDX-License-Identifier: Apache-2.0

// These tests cover the behaviour that only this package has, against a real arbiter from
// the PATH. The rules of the protocol, which all clients must follow, are tested by the
// conformance suite in tests/clients.
package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"example.org/holdfast"
)

const key = "t/n/k"

type fixture struct {
	*holdfast.Client
	t       *testing.T
	store   string
	arbiter *os.Process
	log     *logBuffer
}

func start(t *testing.T) fixture {
	t.Parallel()
	folder := t.TempDir()
	store := "unix:" + filepath.Join(folder, "s")
	arbiter := exec.Command("arbiter", "--store=sqlite:"+folder+"/lock.db", "--listen="+store, "--classes="+t.TempDir())
	if err := arbiter.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		arbiter.Process.Kill()
		arbiter.Wait()
	})
	log := new(logBuffer)
	client, err := holdfast.New(holdfast.Config{Store: store, Logger: log.logger()})
	expect(t, err, nil)
	t.Cleanup(client.Close)
	return fixture{client, t, store, arbiter.Process, log}
}

func expect(t *testing.T, err, kind error) {
	t.Helper()
	if !errors.Is(err, kind) {
		t.Fatalf("got %v instead of %v", err, kind)
	}
}

func (f fixture) lockctl(arguments ...string) string {
	output, err := exec.Command("lockctl", append([]string{"--store=" + f.store}, arguments...)...).CombinedOutput()
	if err != nil {
		f.t.Errorf("lockctl: %v: %s", err, output)
	}
	return string(output)
}

// Lose ends all sessions, not only those that hold the key.
func (f fixture) Lose(string) { f.lockctl("epoch", "advance", "--yes", "--now", "--reason=test") }

func (f fixture) Outage() (end func()) {
	expect(f.t, f.arbiter.Signal(syscall.SIGSTOP), nil)
	_, err := syscall.Wait4(f.arbiter.Pid, nil, syscall.WUNTRACED, nil)
	expect(f.t, err, nil)
	return func() { f.arbiter.Signal(syscall.SIGCONT) }
}

func TestContextOutlivesTheWaitAndEndsWithTheRelease(t *testing.T) {
	f := start(t)
	ctx, cancel := context.WithCancel(t.Context())
	lock, err := f.Lock(ctx, key, holdfast.WithNote("mine"))
	expect(t, err, nil)
	cancel()
	expect(t, lock.Ready(t.Context()), nil)

	_, err = f.TryLock(t.Context(), key)
	expect(t, err, holdfast.ErrBusy)
	if busy, _ := errors.AsType[*holdfast.Error](err); busy.Holders[0].Note != "mine" {
		t.Errorf("the holders are %v", busy.Holders)
	}
	expect(t, lock.Unlock(), nil)
	expect(t, lock.Unlock(), nil)
	expect(t, context.Cause(lock.Context()), holdfast.ErrReleased)
}

func TestOnlyFinishRecordsAnOutcome(t *testing.T) {
	f := start(t)
	failure := errors.New("failed")
	_, err := f.Do(t.Context(), key, func(context.Context, *holdfast.Lock) error { return failure })
	expect(t, err, failure)
	if history := f.lockctl("history", key); strings.Contains(history, "exit") {
		t.Error(history)
	}
	lock, err := f.Lock(t.Context(), key)
	expect(t, err, nil)
	expect(t, lock.Finish(failure), nil)
	if history := f.lockctl("history", key); !strings.Contains(history, "exit 1") {
		t.Error(history)
	}
}

func TestLeaderGivesUpIfItsClassIsUnknown(t *testing.T) {
	f := start(t)
	expect(t, f.Lead(t.Context(), key, nil, holdfast.WithClass("missing")), holdfast.ErrConfig)
}

func TestLeaderResignsWhenItsContextEnds(t *testing.T) {
	f := start(t)
	ctx, cancel := context.WithCancel(t.Context())
	expect(t, f.Lead(ctx, key, func(ctx context.Context, _ *holdfast.Lock) error {
		cancel()
		<-ctx.Done()
		return nil
	}), context.Canceled)
	_, err := f.TryLock(t.Context(), key)
	expect(t, err, nil)
}

func TestGoroutinesTakeTurnsInSessionsOfTheirOwnAndInASharedOne(t *testing.T) {
	f := start(t)
	session := f.NewSession()
	var all sync.WaitGroup
	var inside sync.Mutex
	for i := range 8 {
		all.Go(func() {
			for j := range 10 {
				_, err := session.TryLock(t.Context(), fmt.Sprintf("t/n/%d-%d", i, j))
				_, doErr := f.Do(t.Context(), key, func(context.Context, *holdfast.Lock) error {
					if !inside.TryLock() {
						return errors.New("two hold the key")
					}
					time.Sleep(time.Millisecond)
					inside.Unlock()
					return nil
				})
				if err := errors.Join(err, doErr); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	expect(t, session.Close(), nil)
	if held := f.lockctl("ls"); strings.Contains(held, "t/n/") {
		t.Error(held)
	}
}

func TestConfigurationErrorsAreReportedAtOnce(t *testing.T) {
	t.Setenv("HOLDFAST_STORE", "")
	file := filepath.Join(t.TempDir(), "holdfast.yaml")
	for _, text := range []string{
		"", "store: sqlite:lock.db", "store: [", "store: https://a\ncredentials: none.pem",
		"store: unix:/a,unix:/b",
	} {
		expect(t, os.WriteFile(file, []byte(text), 0o600), nil)
		_, err := holdfast.New(holdfast.Config{File: file})
		expect(t, err, holdfast.ErrConfig)
	}
}
