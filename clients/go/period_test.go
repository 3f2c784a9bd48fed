// SPDX-License-Identifier: Apache-2.0

package holdfast_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"example.org/holdfast"
)

const period = 3 * time.Minute

func TestPeriodsBeginByLocalTime(t *testing.T) {
	var rows []struct {
		Zone      string
		Seconds   int
		At, Start time.Time
	}
	table, err := os.ReadFile("testdata/periods.json")
	expect(t, errors.Join(err, json.Unmarshal(table, &rows)), nil)
	for _, row := range rows {
		zone, err := time.LoadLocation(row.Zone)
		expect(t, err, nil)
		start := holdfast.PeriodStart(time.Duration(row.Seconds)*time.Second, row.At.In(zone))
		if !start.Equal(row.Start) {
			t.Errorf("%+v: got %v", row, start)
		}
	}
}

// stopClock makes the client's wall clock stand still, the returned number of minutes after the
// beginning of the current period.
func stopClock(client *holdfast.Client) *atomic.Int64 {
	start, minutes := time.Now().Truncate(period), new(atomic.Int64)
	client.SetWallClock(func() time.Time { return start.Add(time.Duration(minutes.Load()) * time.Minute) })
	return minutes
}

// runJob runs a job whose work returns result.
func (s scene) runJob(t *testing.T, result error, options ...holdfast.Option) error {
	t.Helper()
	work := func(context.Context, *holdfast.Lock) error { return result }
	ran, err := s.Do(t.Context(), key, work, append(options, holdfast.OncePer(period))...)
	if ran == errors.Is(err, holdfast.ErrDuplicate) {
		t.Errorf("ran is %v with the error %v", ran, err)
	}
	return err
}

func TestL55JobRunsOnceInEachPeriodEvenIfItFails(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		minutes := stopClock(s.Client)
		expect(t, s.runJob(t, io.EOF), io.EOF)
		minutes.Add(2)
		s.expectDo(t.Context(), t, true, nil, func(context.Context) error {
			expect(t, s.runJob(t, nil), holdfast.ErrDuplicate) // it does not wait for this holder
			return nil
		})
		minutes.Add(1)
		expect(t, s.runJob(t, nil), nil)
	})
}

func TestJobIsTriedOnceAMinuteUntilItSucceeds(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		minutes := stopClock(s.Client)
		expect(t, s.runJob(t, io.EOF, holdfast.UntilSuccess()), io.EOF)
		expect(t, s.runJob(t, nil, holdfast.UntilSuccess()), holdfast.ErrDuplicate)
		minutes.Add(1)
		expect(t, s.runJob(t, nil, holdfast.UntilSuccess()), nil)
		minutes.Add(1)
		expect(t, s.runJob(t, nil, holdfast.UntilSuccess()), holdfast.ErrDuplicate)
	})
}

func TestPanicIsNoSuccess(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		minutes := stopClock(s.Client)
		func() {
			defer func() { recover() }()
			s.Do(t.Context(), key, func(context.Context, *holdfast.Lock) error { panic("test") },
				holdfast.OncePer(period), holdfast.UntilSuccess())
		}()
		minutes.Add(1)
		expect(t, s.runJob(t, nil, holdfast.UntilSuccess()), nil)
	})
}

// An endsWithGrant is a context that counts as cancelled while the key is held. Its Done channel
// stays open, so the grant arrives.
type endsWithGrant struct {
	context.Context
	client *holdfast.Client
}

func (c endsWithGrant) Err() error {
	if holders, _ := c.client.Holders(c.Context, key); len(holders) > 0 {
		return context.Canceled
	}
	return nil
}

func TestGrantThatTheProgramNeverGotGivesThePeriodBack(t *testing.T) {
	onBoth(t, func(t *testing.T, s scene) {
		stopClock(s.Client)
		if lock, _ := s.TryLock(endsWithGrant{t.Context(), s.Client}, key, holdfast.OncePer(period)); lock != nil {
			t.Fatal("the program has got the key")
		}
		s.expectDo(t.Context(), t, true, nil, func(context.Context) error { return nil }) // awaits the release
		expect(t, s.runJob(t, nil), nil)
	})
}

func TestWrongPeriodsAreRefused(t *testing.T) {
	client := new(holdfast.FakeArbiter).Client(nil)
	for _, options := range [][]holdfast.Option{
		{holdfast.OncePer(0)},
		{holdfast.OncePer(7 * time.Second)},
		{holdfast.OncePer(time.Millisecond)},
		{holdfast.OncePer(holdfast.Day), holdfast.Shared()},
		{holdfast.UntilSuccess()},
	} {
		_, err := client.Lock(t.Context(), key, options...)
		expect(t, err, holdfast.ErrInvalid)
	}
}

func TestWrongClockEndsAWait(t *testing.T) {
	f := start(t)
	stopClock(f.Client).Add(60)
	_, err := f.Lock(t.Context(), key, holdfast.OncePer(period))
	if refusal, ok := errors.AsType[*holdfast.Error](err); !ok || refusal.Code != "clock" {
		t.Fatal(err)
	}
}

func TestClockErrorLeadsToTheNextArbiter(t *testing.T) {
	f := start(t)
	_, err := f.Holders(t.Context(), key) // waits until the real arbiter answers
	expect(t, err, nil)
	f.AddArbiter(new(holdfast.FakeArbiter)) // it accepts any clock
	stopClock(f.Client).Add(60)
	expect(t, scene{Client: f.Client}.runJob(t, nil), nil)
}
