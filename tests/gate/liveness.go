// SPDX-License-Identifier: Apache-2.0

package main

// Checks two promises besides safety: a running job keeps its lock, and a dead client's key
// becomes free. The first promise is checked with "long jobs", clients that hold a key
// throughout a "history" (one run of this test).

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"example.org/holdfast"
)

// The outage and the delay that a job with this TTL must survive. They are one row of the
// table in lockrun-details(7), "A slow or broken network".
const (
	longTTL        = 15 * time.Second
	survivedOutage = 5 * time.Second
	survivedDelay  = 4 * time.Second
)

var longJobs = []string{"long-direct", "long-proxied", "long-library", "long-go"}

// judgesLiveness reports whether the history must end as soon as a long job loses its lock.
// It returns false for the mutants (deliberate bugs) that are meant to break safety,
// because their histories must go on until the violation of safety occurs.
func (p plan) judgesLiveness() bool {
	return p.Mutant == "" || slices.Contains(livenessMutants, p.Mutant)
}

// startLongJobs starts the "long jobs": real clients that each hold a key and never release
// it. A client that exits is started again, with a new key.
func (c *cluster) startLongJobs() {
	for i, name := range longJobs {
		store := c.direct((int(c.Seed) + i/2) % 2)
		if name == "long-proxied" {
			store = c.proxied(int(c.Seed) % 2)
		}
		go func() {
			for {
				key := c.newKey("long")
				args := []string{c.program("lockrun-https"), "--store=" + store, "--json", "--class=gate", "--key=" + key,
					"--ttl=" + longTTL.String(), "--", must(os.Executable()), "long-job", name, fmt.Sprint(now())}
				if name == "long-library" {
					args = libraryHolder(name, store, key, longTTL)
				} else if name == "long-go" {
					args = []string{must(os.Executable()), "go-holder", name, store, key}
				}
				p := c.longHost.start(args...)
				for !p.ended.Load() {
					time.Sleep(200 * time.Millisecond)
				}
				record(event{Who: name, What: "exit", hold: hold{Key: key}, Text: p.cmd.ProcessState.String()})
			}
		}()
	}
}

// longJob is the command that lockrun runs as a long job. It records its deadline every
// 250 ms, and exits at the first SIGTERM, as most jobs do.
func longJob(name, asked string) {
	for e := recordGrant(name, asked); ; time.Sleep(250 * time.Millisecond) {
		e.What, e.Until = "runs", deadline()
		record(e)
	}
}

// goHolder holds a key with the Go client until the client reports that the lock is lost or
// about to expire.
func goHolder(name, store, key string) {
	from := now()
	client := must(holdfast.New(holdfast.Config{Store: store}))
	lock := must(client.TryLock(context.Background(), key, holdfast.WithClass("gate"), holdfast.WithTTL(longTTL)))
	e := event{Who: name, What: "acquire", Answer: "granted", From: from, Pid: os.Getpid(),
		hold: hold{key, "exclusive", lock.Token(), lock.SessionID()}}
	for ; lock.Err() == nil; e.What, e.Answer, e.From = "runs", "", 0 {
		e.Until = now()
		e.Until += lock.Remaining().Microseconds()
		record(e)
		select {
		case <-lock.Context().Done():
		case <-time.After(250 * time.Millisecond):
		}
	}
	record(event{Who: name, What: "lost", hold: hold{Key: key}})
	os.Exit(79)
}

func libraryHolder(name, store, key string, ttl time.Duration) []string {
	return []string{"env", "LD_LIBRARY_PATH=" + built(""), built("tests/gate/holder"), name, store, key, fmt.Sprint(ttl.Milliseconds())}
}

// awaitLongJobs waits until each long job has an answer to a request that it sent after
// `from`.
func (c *cluster) awaitLongJobs(from int64) {
	for _, name := range longJobs {
		c.first(name+" renews", func(e event) bool {
			if e.Who == name && e.What == "exit" && e.At > from && c.judgesLiveness() && livenessFinding(c.events) != nil {
				fail("a long job has lost its lock")
			}
			return e.Who == name && e.Until > from+(longTTL-longTTL/128).Microseconds()
		})
	}
}

// recordOutage records an outage that began at `from` and ends now. When the checks decide
// whether a job should have survived, they take `cost` as the length of this outage.
func recordOutage(from int64, cost time.Duration, why string) {
	record(event{Who: "gate", What: "outage", From: from, Value: cost.Microseconds(), Text: why})
}

// watchQuorum records the periods in which no member answered a linearizable read, which
// includes those in which the machine was overloaded. It asks etcd directly, so that a
// faulty arbiter cannot pass off its own failure as an outage.
func (c *cluster) watchQuorum() {
	var last atomic.Int64
	last.Store(now())
	for range time.Tick(250 * time.Millisecond) {
		for _, m := range c.members {
			go func() {
				if _, ok := c.etcd(m, "kv/range", object{"key": []byte("gate")}); !ok {
					return
				}
				from := last.Swap(now())
				if gap := time.Duration(now()-from) * time.Microsecond; gap > 750*time.Millisecond {
					recordOutage(from, gap, "etcd does not answer")
				}
			}()
		}
	}
}

// outageBetween adds up the outages that touch a period.
func outageBetween(events []event, from, to int64) (sum time.Duration) {
	for _, e := range events {
		if e.What == "outage" && e.At > from && e.From < to {
			sum += time.Duration(e.Value) * time.Microsecond
		}
	}
	return
}

// livenessFinding looks for a key that stayed taken, or a long job that lost its lock
// although the outages were short enough to survive.
func livenessFinding(events []event) *finding {
	latest := map[string]event{} // by key: a long job's last sign of life with a deadline
	for _, e := range events {
		switch last, hasRun := latest[e.Key]; {
		case e.What == "stuck":
			return &finding{Key: e.Key, At: e.At, Text: "the key of a dead client does not become free"}
		case !slices.Contains(longJobs, e.Who):
		case e.Until != 0:
			latest[e.Key] = e
		case e.What == "exit" && hasRun:
			if outage := outageBetween(events, last.Until-longTTL.Microseconds(), e.At); outage <= survivedOutage {
				return &finding{Key: e.Key, At: last.At, Text: fmt.Sprintf(
					"%s has lost its lock (%s) after outages of %v; it must survive %v", e.Who, e.Text, outage, survivedOutage)}
			}
		}
	}
	return nil
}

// openHolds returns the holds that etcd has now, with the times of their grants.
func openHolds(events []event) map[hold]int64 {
	open := map[hold]int64{}
	for _, e := range events {
		switch e.What {
		case "missed":
			clear(open)
		case "ended":
			delete(open, e.hold)
		case "handed-over":
			maps.DeleteFunc(open, func(h hold, _ int64) bool { return h.Key == e.Key })
			fallthrough
		case "granted":
			open[e.hold] = e.At
		}
	}
	return open
}

// awaitFree waits until those current holds for which isDead is true are gone from etcd.
// Outages do not count towards the limit.
func (c *cluster) awaitFree(limit time.Duration, isDead func(hold) bool) {
	c.catchUp()
	from := now()
	for h := range openHolds(c.all()) {
		for isDead(h) && openHolds(c.all())[h] != 0 {
			if now()-from > (limit + outageBetween(c.all(), from, now())).Microseconds() {
				record(event{Who: "gate", What: "stuck", hold: h})
				fail("%s is still taken after %v", h.Key, limit)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
}

// awaitDeadClients is the last check of a history: all current holds must end, except those
// that a client keeps renewing. Such a client is a long job or one of the clients "steady"
// (see load in client.go), provided that it has received its grant and has not lost it. The
// time limit is long enough for the arbiters' search for leftover holds, which runs once a
// minute.
func (c *cluster) awaitDeadClients() {
	c.awaitFree(c.longestTTL()+80*time.Second, func(h hold) bool {
		if !strings.HasPrefix(h.Key, "gate/steady/") && !strings.HasPrefix(h.Key, "gate/long/") {
			return true
		}
		own := c.find(func(e event) bool { return e.Key == h.Key })
		return !slices.ContainsFunc(own, event.isGrant) ||
			slices.ContainsFunc(own, func(e event) bool { return e.What == "lost" || e.What == "exit" })
	})
}

// answersSlow delays every answer to the long jobs by nearly as much as the manual allows,
// for two renewals.
func answersSlow(c *cluster) {
	from, delay := now(), survivedDelay*9/10
	c.oneWay(append(only(c.proxy), c.arbiters...), only(c.longHost), link{delay: delay})
	c.awaitLongJobs(from + longTTL.Microseconds()/3)
	recordOutage(from, survivedOutage*9/10, "answers are slow")
}

// blackout cuts off the long jobs for nearly as long as the manual allows, and at the worst
// moment: just before a renewal.
func blackout(c *cluster) {
	name := pick(c.random, longJobs)
	signs := c.find(func(e event) bool { return e.Who == name && e.Until != 0 })
	time.Sleep(time.Duration(signs[len(signs)-1].Until-now())*time.Microsecond - longTTL*2/3)
	from := now()
	c.bothWays(only(c.longHost), c.hosts, cut)
	time.Sleep(survivedOutage * 9 / 10)
	c.heal()
	recordOutage(from, time.Duration(now()-from)*time.Microsecond, "blackout")
}

// libraryCut cuts a program that uses libholdfast off from everything, including the name
// servers. The library must still tell the program, through its fence callback, that the
// lock is lost. The DNS timeouts are set to more than the gate's own time limit, so the
// gate fails if a DNS look-up blocks the callback.
func libraryCut(c *cluster) {
	var p *process
	var key string
	await("the library holds a key", func() bool {
		if p == nil || p.ended.Load() {
			key = c.newKey("victim")
			p = c.victim.start(append([]string{"env", "RES_OPTIONS=timeout:30 attempts:5"},
				libraryHolder("library", c.direct(0), key, 3*shortTTL)...)...)
		}
		return c.find(func(e event) bool { return e.Key == key && e.isGrant() }) != nil
	})
	c.bothWays(only(c.victim), c.hosts, cut)
	granted := c.takeOver(key)
	measure(outlived, c.first("the fence callback is called", func(e event) bool { return e.Key == key && e.What == "lost" }).At-granted)
}
