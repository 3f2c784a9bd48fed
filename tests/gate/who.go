// SPDX-License-Identifier: Apache-2.0

package main

// Asks each arbiter who held a key at random moments, and checks the answers against the
// recorded history. An arbiter answers from its trail.

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

const (
	questions = 24
	// A probe client asks each arbiter for a key four times a second. Two times count as
	// near each other if it got fewer than nearGrants consecutive grants between them. That
	// many grants normally take five seconds, and longer on an overloaded machine.
	nearGrants = 20
	forever    = math.MaxInt64
)

// trailFaults are the only faults after which a trail may lack changes, or their times.
var trailFaults = []string{"compaction", "restore", "force-new-cluster", "arbiter-clock"}

// A tenure has the recorded times of one hold. The hold began no earlier than `asked`, its
// holder relied on it from `granted` to `trusted`, and it was over by `ended`.
type tenure struct {
	hold
	asked, granted, trusted, ended int64
}

func tenures(events []event) (all []*tenure) {
	byHold, trusted := map[hold]*tenure{}, trust(events)
	end := func(at int64, is func(*tenure) bool) {
		for _, t := range all {
			if t.ended == forever && is(t) {
				t.ended = at
			}
		}
	}
	for _, e := range events {
		switch {
		case e.Who != "store":
		case e.What == "missed":
			end(e.At, func(*tenure) bool { return true })
		case e.What == "ended":
			end(e.At, func(t *tenure) bool { return t.hold == e.hold })
		case e.What == "granted" || e.What == "handed-over":
			end(e.At, func(t *tenure) bool { return t.Key == e.Key && t.Mode == "exclusive" })
			byHold[e.hold] = &tenure{hold: e.hold, granted: e.At, ended: forever}
			all = append(all, byHold[e.hold])
		}
	}
	for _, e := range events {
		if t := byHold[e.hold]; t != nil && e.isGrant() && t.asked == 0 {
			t.asked, t.granted, t.trusted = e.From, e.At, trusted[e.hold]
		}
	}
	return
}

// wallOffset returns a lower and an upper bound for how far the wall clock is ahead of the
// clock of the recorded events.
func wallOffset() (least, most int64) {
	before, wall := now(), time.Now().UnixMicro()
	return wall - now(), wall - before
}

type question struct {
	arbiter     *host
	key, text   string
	at, askedAt int64
	Answer      string
	Holds       []struct {
		Token         int64 `json:",string"`
		SurelyUntilMs int64 `json:"surely_until_ms"`
	}
	Gaps []object
}

func (c *cluster) ask(q *question, offset int64) {
	ms := (q.at + offset) / 1000
	q.askedAt = now()
	await(q.arbiter.name+" answers lockaudit who", func() bool {
		q.text, _ = c.observer.run(built("lockaudit"), "--store=https://"+q.arbiter.dnsName()+":7420", "--json",
			"who", q.key, fmt.Sprintf("--at=@%d.%03d", ms/1000, ms%1000))
		return json.Unmarshal([]byte(q.text), q) == nil && q.Answer != ""
	})
}

// mistake describes what is wrong with the answer, or returns "" if it fits the history.
// The clocks may differ by `slack`.
func (c *cluster) mistake(q *question, all []*tenure, offset, slack int64) string {
	named := map[int64]bool{}
	for _, h := range q.Holds {
		named[h.Token] = true
		isSure := h.SurelyUntilMs == math.MaxInt64 || h.SurelyUntilMs*1000-offset >= q.at+slack
		if q.Answer == "held" && isSure && !slices.ContainsFunc(all, func(t *tenure) bool {
			return t.Key == q.key && t.Token == h.Token && t.asked <= q.at+slack && t.ended >= q.at-slack
		}) {
			return fmt.Sprint("names token ", h.Token, ", which did not hold it then")
		}
	}
	for _, t := range all {
		if q.Answer != "unknown" && t.Key == q.key && t.granted+slack < q.at && q.at < t.trusted-slack && !named[t.Token] &&
			!(c.mayHaveMissed(q, t.granted) && c.mayHaveMissed(q, t.ended)) {
			return fmt.Sprint("leaves out token ", t.Token)
		}
	}
	return ""
}

func (c *cluster) probeGrants(q *question) []event {
	return c.find(func(e event) bool { return e.isGrant() && e.Who == "probe-"+q.arbiter.name })
}

// areNear tells whether two times are near each other, given the grants of a probe.
func areNear(grants []event, a, b int64) bool {
	count, from := 0, min(a, b)
	for _, e := range grants {
		if e.From > from && e.At < max(a, b) {
			count, from = count+1, e.At
		}
	}
	return count < nearGrants
}

// mayHaveMissed tells whether a fault can have left a gap in the asked trail at this time. A
// hold that began in one gap and ended in another has no row.
func (c *cluster) mayHaveMissed(q *question, at int64) bool {
	grants := c.probeGrants(q)
	return at != forever && slices.ContainsFunc(c.all(), func(f event) bool {
		return f.What == "fault" && slices.Contains(trailFaults, f.Text) &&
			areNear(grants, at, min(max(at, f.From), f.At))
	})
}

// isExcused tells whether "not known" is an acceptable answer.
func (c *cluster) isExcused(q *question, all []*tenure) bool {
	grants := c.probeGrants(q)
	near := func(a, b int64) bool { return areNear(grants, a, b) }
	struck := c.find(func(e event) bool { return e.What == "fault" })
	nearFault := func(f event, at int64) bool { return near(at, min(max(at, f.From), f.At)) }
	// A clock that jumps by hours puts all those hours in doubt.
	hasJumped := slices.ContainsFunc(struck, func(f event) bool { return f.Text == "arbiter-clock" })
	if len(q.Gaps) > 0 && (hasJumped || c.mayHaveMissed(q, q.at) || near(q.at, grants[0].From)) {
		return true
	}
	return slices.ContainsFunc(all, func(t *tenure) bool {
		// A hold that expires while the question is asked has no row for its end in the
		// trail yet, so the time of that end is unknown.
		if t.Key == q.key && t.ended > q.askedAt && t.ended != forever && t.trusted < now() {
			return true
		}
		return t.Key == q.key && slices.ContainsFunc([]int64{t.granted, t.ended}, func(change int64) bool {
			return change != forever && (near(q.at, change) ||
				slices.ContainsFunc(struck, func(f event) bool { return nearFault(f, q.at) && nearFault(f, change) }))
		})
	})
}

// askWho asks the questions and checks the answers. least and most are the wallOffset from
// the start of the history.
func (c *cluster) askWho(least, most int64) {
	all, from, until := tenures(c.all()), c.first("a grant", event.isGrant).At, now()
	var kinds []string
	byKind := map[string][]*tenure{}
	for _, t := range all {
		kind := strings.Split(t.Key+"/", "/")[1]
		if byKind[kind] = append(byKind[kind], t); len(byKind[kind]) == 1 {
			kinds = append(kinds, kind)
		}
	}
	asked := make([]question, questions)
	for i := range asked {
		// About half of the questions are about the contended keys. Half of all questions
		// are about a time when the key was held.
		t := pick(c.random, byKind[pick(c.random, []string{"load", pick(c.random, kinds)})])
		first, last := from, until
		if i%4 < 2 && t.granted < min(t.ended, until) {
			first, last = t.granted, min(t.ended, until)
		}
		asked[i] = question{arbiter: c.arbiters[i%2], key: t.Key, at: first + c.random.Int64N(last-first)}
		c.ask(&asked[i], least)
	}
	c.catchUp()
	leastNow, mostNow := wallOffset()
	slack := 5000 + max(most, mostNow) - min(least, leastNow)
	all, counts := tenures(c.all()), map[string]int{}
	for _, q := range asked {
		counts[q.Answer]++
		mistake := c.mistake(&q, all, least, slack)
		if q.Answer == "unknown" && !c.isExcused(&q, all) {
			mistake = "does not know, far from any change and fault"
		}
		if mistake != "" {
			record(event{At: q.at, Who: "gate", What: "violation", hold: hold{Key: q.key},
				Text: fmt.Sprintf("who, at %s, %s: %s", q.arbiter.name, mistake, strings.TrimSpace(q.text))})
		}
	}
	note("who: %d held, %d free, %d not known", counts["held"], counts["free"], counts["unknown"])
}
