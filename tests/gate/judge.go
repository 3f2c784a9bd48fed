// SPDX-License-Identifier: Apache-2.0

package main

// Searches the recorded events of one test run (a "history") for violations: with lockaudit
// check, with the linearizability checker Porcupine, and with checks of its own.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

type finding struct {
	Key, Text string
	Line      int
	At        int64
}

// A verdict is the result of judging one history. Nothing else of the history stays in
// memory.
type verdict struct {
	plan
	operations             int
	audit, porcupine, gate *finding
	liveness               *finding
	trouble                string // set if there was no progress, or the gate itself failed
	strikes                []strike
	figures                []event
}

type strike struct {
	fault string
	gap   int64 // the longest time without a grant
	lost  int   // how many sessions of the steady holders were lost
}

func (v verdict) violation() *finding { return cmp.Or(v.audit, v.porcupine, v.gate, v.liveness) }

// trust returns, for each hold, the time until which its holder relied on it. That is the
// holder's last deadline, or the time at which the holder stopped if that is earlier. A job
// may be killed without a record of that, so it counts as stopped at its last event.
func trust(events []event) map[hold]int64 {
	until, stopped := map[hold]int64{}, map[hold]int64{}
	for _, e := range events {
		if e.Until != 0 {
			until[e.hold] = max(until[e.hold], e.Until)
		}
		if e.Pid != 0 || e.What == "stop" && stopped[e.hold] == 0 {
			stopped[e.hold] = max(stopped[e.hold], e.At)
		}
	}
	for h, at := range stopped {
		until[h] = min(until[h], at)
	}
	return until
}

// askAudit runs the first checker, lockaudit check, on the changes of etcd and PostgreSQL
// and on the holders' deadlines.
func askAudit(events []event, path string) *finding {
	var text bytes.Buffer
	lines, times, trusted, wrote := json.NewEncoder(&text), []int64{0}, trust(events), map[int64]int64{}
	lines.Encode(object{"change": "watching"})
	for _, e := range events {
		if e.What == "write" {
			wrote[e.Value] = e.At
		}
		if e.Who != "store" {
			continue
		}
		line := object{"change": e.What, "key": e.Key, "token": fmt.Sprint(e.Token), "seen_us": e.At}
		if e.Grant != "" {
			line["grant"], line["mode"], line["at_revision"] = e.Grant, e.Mode, fmt.Sprint(e.Revision)
			line["trusted_until_us"] = trusted[e.hold]
		}
		lines.Encode(line)
		times = append(times, cmp.Or(wrote[e.Value], e.At))
	}
	check(os.WriteFile(path, text.Bytes(), 0o644))
	out, err := output(exec.Command(built("lockaudit"), "check", "--json", path))
	var result struct{ Violation *finding }
	if json.Unmarshal([]byte(out), &result) != nil {
		fail("lockaudit: %v", err)
	}
	if result.Violation != nil {
		result.Violation.At = times[result.Violation.Line-1]
	}
	return result.Violation
}

// ownFinding returns a violation that the code of a fault has noticed and recorded, or else
// a grant that a client received but that is missing from etcd's recorded changes, or else
// nil. Without the check for missing grants, a history would pass if the recording of
// etcd's changes had failed.
func ownFinding(events []event) *finding {
	stored, complete := map[hold]bool{}, int64(0)
	for _, e := range events {
		switch {
		case e.What == "violation":
			return &finding{Key: e.Key, Text: e.Text, At: e.At}
		case e.What == "end":
			complete = e.From
		case e.Who == "store":
			stored[e.hold] = true
		}
	}
	for _, e := range events {
		if e.isGrant() && e.At < complete && !stored[e.hold] {
			return &finding{Key: e.Key, Text: fmt.Sprint("etcd has never stored token ", e.Token), At: e.At}
		}
	}
	return nil
}

// strikes returns the effect of each fault: the longest time without a grant, and the
// number of locks that the clients "steady" have lost. Losses are not counted for a fault
// that sessions cannot survive (isFatal). Everything that happens until the next fault
// begins counts as an effect.
func strikes(events []event) (all []strike) {
	struck := slices.DeleteFunc(slices.Clone(events), func(e event) bool { return e.What != "fault" })
	for i, f := range struck {
		s, last := strike{fault: f.Text}, f.From
		for _, e := range events {
			switch {
			case e.At < f.From || i+1 < len(struck) && e.At >= struck[i+1].From:
			case e.isGrant():
				s.gap, last = max(s.gap, e.At-last), e.At
			case e.What == "lost" && strings.HasPrefix(e.Who, "steady") && !faultNamed(f.Text).isFatal:
				s.lost++
			}
		}
		all = append(all, s)
	}
	return
}

func (v *verdict) judge(folder string) {
	r := reader{file: must(os.Open(folder + "/" + historyFile))}
	defer r.file.Close()
	events := r.all()
	v.audit = askAudit(events, folder+"/changes.jsonl")
	v.porcupine = askPorcupine(r.find(func(e event) bool { return e.Who != "store" }))
	v.gate = cmp.Or(ownFinding(events), counterFinding(events))
	v.liveness = livenessFinding(events)
	v.strikes = strikes(events)
	v.figures = r.find(func(e event) bool { return e.What == "figure" })
	v.operations = len(r.find(func(e event) bool { return e.Answer != "" && (e.What != "write" || e.Answer == "unknown") }))
	check(os.WriteFile(folder+"/history.txt", story(events), 0o644))
	if found := v.violation(); found != nil {
		check(os.WriteFile(folder+"/violation.svg", picture(events, found), 0o644))
	}
}

func (v verdict) String() string {
	text := fmt.Sprintf("%s (seed %d, etcd %s, %s): %d operations", v.Name, v.Seed, v.Etcd,
		strings.Join(slices.Compact(slices.Clone(v.Faults)), ","), v.operations)
	for i, f := range []*finding{v.audit, v.porcupine, v.gate, v.liveness} {
		if f != nil {
			text += fmt.Sprintf("\n    %s: %s: %s", []string{"lockaudit", "Porcupine", "the gate", "liveness"}[i], f.Key, f.Text)
		}
	}
	if v.trouble != "" {
		text += "\n    unfinished: " + v.trouble
	}
	return text
}
