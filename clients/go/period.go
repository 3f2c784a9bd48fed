// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// The periods of the calendar, for [OncePer]. A week begins on Monday.
const (
	Day   = 24 * time.Hour
	Week  = 7 * Day
	Month = 31 * Day
)

// OncePer makes the lock a job that runs at most once in each period, like lockrun --once-per.
// The period is [Week], [Month], or whole seconds that divide a [Day]. Periods follow local time,
// so all hosts need the same time zone. The lock cannot be shared.
//
// A run counts once its key is granted, even if it fails. Further calls in the same period get
// [ErrDuplicate]. [Client.Do] and [Lock.Finish] record the outcome for lockctl jobs.
func OncePer(period time.Duration) Option {
	return func(s *settings) { s.isJob, s.period = true, period }
}

// UntilSuccess changes [OncePer]: only a recorded success uses up the period. Until then, the job
// may be tried once in each minute.
func UntilSuccess() Option { return func(s *settings) { s.isJob, s.untilSuccess = true, true } }

// A jobRun has the members that make an acquisition the run of a job.
type jobRun struct {
	RunID         string `json:"run_id,omitempty"`
	StartedMs     int64  `json:"started_ms,omitempty"`
	PeriodMs      int64  `json:"period_ms,omitempty"`
	PeriodStartMs int64  `json:"period_start_ms,omitempty"`
	UntilSuccess  bool   `json:"until_success,omitempty"`
	ClockMs       int64  `json:"clock_ms,omitempty"`
}

// An earlierRun has the members with which an arbiter refuses a duplicate.
type earlierRun struct {
	Duplicate      bool   `json:"duplicate"`
	OtherJob       bool   `json:"other_job"`
	EarlierProgram string `json:"earlier_program"`
	EarlierHost    string `json:"earlier_host"`
}

// startJob fixes the id, start and period of the run for all attempts, if the lock is a job.
func (a *acquisition) startJob() error {
	dividesDay := a.period > 0 && a.period%time.Second == 0 && Day%a.period == 0
	switch {
	case !a.isJob:
		return nil
	case !dividesDay && a.period != Week && a.period != Month:
		return newError(ErrInvalid, "%v is not a period; use OncePer with Week, Month, or whole "+
			"seconds that divide a Day", a.period)
	case a.mode == "shared":
		return newError(ErrInvalid, "a shared lock cannot have a period")
	}
	started := a.client.wallClock()
	a.job = jobRun{
		RunID:         randomID(),
		StartedMs:     started.UnixMilli(),
		PeriodMs:      a.period.Milliseconds(),
		PeriodStartMs: periodStart(a.period, started).UnixMilli(),
		UntilSuccess:  a.untilSuccess,
	}
	return nil
}

// refuseDuplicate returns ErrDuplicate. Programs ignore that error, so it is also logged if
// another job has used up the period.
func (a *acquisition) refuseDuplicate(earlier earlierRun) error {
	err := newError(ErrDuplicate, "%s has had its run in this period, by %s on %s",
		a.key, earlier.EarlierProgram, earlier.EarlierHost)
	err.Code = "busy"
	if earlier.OtherJob {
		a.client.warn("skipped for a run with another program, user or period; give each job its own key",
			"key", a.key, "error", err)
	}
	return err
}

// givePeriodBack releases a grant that the program never got, so that the job can still run in
// this period. A withdrawal would only free the key.
func (a *acquisition) givePeriodBack(grant *answer) {
	query := url.Values{
		"secret":  {a.client.secret},
		"session": {grant.Session},
		"token":   {strconv.FormatInt(grant.Token, 10)},
		"grant":   {grant.Grant},
		"outcome": {"not-started"},
		"status":  {"69"}, // lockrun's status for "unavailable"
	}
	if grant.Unsure {
		query.Set("unsure", "true")
	}
	a.client.cleanUp(nil, cleanUpLimit, request{method: http.MethodDelete, path: "locks/" + a.key,
		query: query, fits: answersRelease})
}

// periodStart returns the beginning of the period that contains at, in the time zone of at. It
// must agree with lockrun. time.Date would not, for a local time that was skipped or repeated.
func periodStart(period time.Duration, at time.Time) time.Time {
	local := clockReading(at)
	switch {
	case period <= time.Hour:
		// Such a period never reaches back over a change of the clocks.
		start := at.Add(-local.Sub(local.Truncate(period)))
		for offsetAt(start) != offsetAt(at) {
			start = start.Add(time.Second)
		}
		return start
	case period == Month:
		return firstMoment(local.Truncate(Day).AddDate(0, 0, 1-local.Day()), at.Location())
	default:
		// After the clocks were put back, the following period may have begun already.
		if next := firstMoment(local.Truncate(period).Add(period), at.Location()); !next.After(at) {
			return next
		}
		// Truncate counts from the zero Time, which is the beginning of a Monday.
		return firstMoment(local.Truncate(period), at.Location())
	}
}

func offsetAt(at time.Time) time.Duration {
	_, seconds := at.Zone()
	return time.Duration(seconds) * time.Second
}

// clockReading returns the time in UTC that has the same date and time of day as at.
func clockReading(at time.Time) time.Time { return at.UTC().Add(offsetAt(at)) }

// firstMoment returns the first moment at which the clocks of the zone show reading or later.
func firstMoment(reading time.Time, zone *time.Location) time.Time {
	at := reading.In(zone)
	at = at.Add(-max(offsetAt(at.Add(-Day)), offsetAt(at.Add(Day))))
	for clockReading(at).Before(reading) {
		at = at.Add(time.Minute)
	}
	return at
}
