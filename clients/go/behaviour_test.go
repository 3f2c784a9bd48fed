// SPDX-License-Identifier: Apache-2.0

// These tests cover what a program sees of its locks. Most of them run both on the fake and on
// a real arbiter.
package holdfast_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"example.org/holdfast"
)

// A logBuffer collects what a client logs.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(line)
}

func (b *logBuffer) logger() *slog.Logger { return slog.New(slog.NewTextHandler(b, nil)) }

func (b *logBuffer) await(t *testing.T, text string) {
	t.Helper()
	for limit := time.Now().Add(time.Minute); time.Now().Before(limit); time.Sleep(10 * time.Millisecond) {
		b.mu.Lock()
		isLogged := strings.Contains(b.text.String(), text)
		b.mu.Unlock()
		if isLogged {
			return
		}
	}
	t.Fatalf("%q is not logged", text)
}

type faults interface {
	Lose(key string)
	Outage() (end func())
}

type scene struct {
	*holdfast.Client
	faults
	log *logBuffer
}

func onBoth(t *testing.T, test func(*testing.T, scene)) {
	t.Parallel()
	t.Run("fake", func(t *testing.T) {
		t.Parallel()
		fake, log := new(holdfast.FakeArbiter), new(logBuffer)
		test(t, scene{fake.Client(log.logger()), fake, log})
	})
	t.Run("real", func(t *testing.T) {
		f := start(t)
		test(t, scene{f.Client, f, f.log})
	})
}

// expectDo calls Do, and checks both of its results.
func (s scene) expectDo(ctx context.Context, t *testing.T, mustRun bool, kind error, work func(context.Context) error) {
	t.Helper()
	ran, err := s.Do(ctx, key, func(ctx context.Context, _ *holdfast.Lock) error { return work(ctx) })
	expect(t, err, kind)
	if ran != mustRun {
		t.Errorf("ran is %v", ran)
	}
}

func TestL57FinishedWorkSucceedsWithoutItsRelease(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		s.expectDo(t.Context(), t, true, nil, func(context.Context) error {
			t.Cleanup(s.Outage())
			return nil
		})
		s.log.await(t, "cannot release")
	})
}

func TestL57LossJustBeforeTheReleaseIsReported(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		s.expectDo(t.Context(), t, true, holdfast.ErrLost, func(context.Context) error {
			s.Lose(key)
			return nil
		})
	})
}

func TestL57WorkHasTheDeadlineOfTheCaller(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		deadline := time.Now().Add(8 * time.Second)
		ctx, cancel := context.WithDeadline(t.Context(), deadline)
		defer cancel()
		s.expectDo(ctx, t, true, context.DeadlineExceeded, func(ctx context.Context) error {
			if got, _ := ctx.Deadline(); !got.Equal(deadline) {
				t.Errorf("the deadline is %v", got)
			}
			<-ctx.Done()
			return ctx.Err()
		})
	})
}

func TestL58DeadlineEndsTheWaitInAnOutage(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		s.expectDo(t.Context(), t, true, nil, context.Context.Err)
		defer s.Outage()()
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		s.expectDo(ctx, t, false, context.DeadlineExceeded, nil)
	})
}

func TestL58WaitingForOneselfIsAnError(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		var later context.Context
		s.expectDo(t.Context(), t, true, nil, func(ctx context.Context) error {
			s.expectDo(ctx, t, false, holdfast.ErrDeadlock, nil)
			later = context.WithoutCancel(ctx)
			return nil
		})
		s.expectDo(later, t, true, nil, context.Context.Err)
	})
}

func TestL58WaitingForTheLockrunAboveIsAnError(t *testing.T) {
	var fake holdfast.FakeArbiter
	outer, err := fake.Client(nil).Lock(t.Context(), key)
	expect(t, err, nil)
	defer outer.Unlock()
	t.Setenv("LOCK_KEY", key)
	t.Setenv("LOCK_SESSION", outer.SessionID())
	_, err = fake.Client(nil).Lock(t.Context(), key)
	expect(t, err, holdfast.ErrDeadlock)
}

func TestL58LeaderLogsALossAndStandsAgain(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		var tokens []int64
		err := s.Lead(t.Context(), key, func(ctx context.Context, lock *holdfast.Lock) error {
			if tokens = append(tokens, lock.Token()); len(tokens) == 1 {
				s.Lose(key)
				<-ctx.Done()
				expect(t, context.Cause(ctx), holdfast.ErrLost)
			}
			return ctx.Err()
		}, holdfast.WithTTL(6*time.Second))
		expect(t, err, nil)
		if len(tokens) != 2 || tokens[1] <= tokens[0] {
			t.Errorf("the tokens are %v", tokens)
		}
		s.log.await(t, "lost a lock")
		s.log.await(t, "trying again")
	})
}

func TestDoubtBeginsAndEndsWithAnOutage(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		lock, err := s.Lock(t.Context(), key, holdfast.WithTTL(15*time.Second))
		expect(t, err, nil)
		end := s.Outage()
		<-lock.Doubt()
		end()
		expect(t, errors.Join(lock.Ready(t.Context()), lock.Unlock()), nil)
		s.log.await(t, "cannot renew")
	})
}

func TestSharedHoldersAreListedAndKeepOutAnExclusiveOne(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		session := s.NewSession(holdfast.Shared())
		first, err := session.Lock(t.Context(), key)
		expect(t, err, nil)
		second, err := s.Lock(first.Context(), key, holdfast.Shared())
		expect(t, err, nil)
		holders, err := s.Holders(t.Context(), key)
		if len(holders) != 2 || holders[0].PID != os.Getpid() {
			t.Errorf("the holders are %v: %v", holders, err)
		}
		_, err = s.TryLock(t.Context(), key)
		expect(t, err, holdfast.ErrBusy)
		_, err = session.Lock(t.Context(), key)
		expect(t, err, nil)

		expect(t, session.Close(), nil)
		time.AfterFunc(100*time.Millisecond, func() { second.Unlock() })
		s.expectDo(t.Context(), t, true, holdfast.ErrReleased, func(context.Context) error { return second.Err() })
	})
}

func TestFaultsOfTheFakeTakeEffectAtOnce(t *testing.T) {
	var fake holdfast.FakeArbiter
	lock, err := fake.Client(nil).Lock(t.Context(), key)
	expect(t, err, nil)
	defer lock.Unlock()
	end := fake.Outage()
	select {
	case <-lock.Doubt():
	default:
		t.Error("there is no doubt")
	}
	end()
	select {
	case <-lock.Doubt():
		t.Error("there is still doubt")
	default:
	}
	fake.Lose(key)
	expect(t, lock.Err(), holdfast.ErrLost)
}
