// SPDX-License-Identifier: Apache-2.0

package main

// Faults that are aimed at holders. Each brings its own clients, on the host "victim".

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// victimJob starts a job that never ends and that uses arbiter0, and waits for its first
// write.
func (c *cluster) victimJob(ttl time.Duration) (p *process, job event) {
	await("a job runs", func() bool {
		if p == nil || p.ended.Load() {
			job.Key = c.newKey("victim")
			p = c.lockrun(c.victim, c.direct(0), job.Key, ttl, 0, time.Hour)
		}
		found := c.find(func(e event) bool { return e.Key == job.Key && e.Answer == "accepted" })
		if found != nil {
			job = found[0]
		}
		return found != nil
	})
	return
}

// takeOver waits for the key and writes with the new token. It returns the time of the
// grant.
func (c *cluster) takeOver(key string) (at int64) {
	next := c.client("successor", c.observer, 1)
	var l *lease
	await(key+" is free", func() bool {
		l = next.acquire(key, "exclusive", shortTTL, 20*time.Second)
		return l != nil
	})
	at = now()
	write(c.db, event{Who: next.name, hold: l.hold})
	next.release(l)
	next.http.CloseIdleConnections()
	return
}

func isDead(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err != nil || strings.Contains(string(stat), ") Z ")
}

func expectLost(p *process, job event) {
	await("lockrun ends", p.ended.Load)
	if p.cmd.ProcessState.ExitCode() != 79 || !isDead(job.Pid) {
		fail("lockrun should kill its job and exit with 79: %v", p.cmd.ProcessState)
	}
}

// holderStopped freezes a whole host for two TTLs. The job is the first process to
// continue, and the fence must refuse its write.
func holderStopped(c *cluster) {
	p, job := c.victimJob(c.TTL)
	c.victim.signalAll(unix.SIGSTOP)
	over := time.After(2 * c.TTL)
	c.takeOver(job.Key)
	<-over
	from := now()
	unix.Kill(job.Pid, unix.SIGCONT)
	var late []event
	await("the job writes again", func() bool {
		late = c.find(func(e event) bool {
			return e.hold == job.hold && e.What == "write" && e.From > from && e.Answer != "unknown"
		})
		return late != nil || isDead(job.Pid)
	})
	c.victim.signalAll(unix.SIGCONT)
	expectLost(p, job)
	if late == nil { // the job had lost its lease before it was stopped; try again
		holderStopped(c)
	} else if late[0].Answer != "stale" {
		record(event{Who: "gate", What: "violation", hold: job.hold, Text: "PostgreSQL has accepted a late write"})
	}
}

// holderCut cuts a holder off from the arbiters. In half of the cases its lockrun hangs as
// well, so that lockrun's watchdog process, the guardian, has to kill the job.
func holderCut(c *cluster) {
	p, job := c.victimJob(c.TTL)
	if c.random.IntN(2) == 0 {
		c.awaitRenewal(p, job, now()) // by then the guardian has started
		p.signal(unix.SIGSTOP)
	}
	c.cutOff(p, job)
}

func (c *cluster) cutOff(p *process, job event) {
	c.bothWays(only(c.victim), c.arbiters, cut)
	died := make(chan int64, 1)
	go func() {
		for !isDead(job.Pid) {
			time.Sleep(10 * time.Millisecond)
		}
		died <- now()
	}()
	granted := c.takeOver(job.Key)
	await("the job is killed", func() bool { return len(died) > 0 })
	measure(outlived, <-died-granted)
	c.heal()
	p.signal(unix.SIGCONT)
	expectLost(p, job)
}

// awaitRenewal waits until the job gets a later deadline than it had at `from`. It
// returns false if lockrun has ended instead.
func (c *cluster) awaitRenewal(p *process, job event, from int64) (renewed bool) {
	await("lockrun renews or ends", func() bool {
		var until int64
		for _, e := range c.find(func(e event) bool { return e.hold == job.hold }) {
			if e.At <= from {
				until = max(until, e.Until)
			} else if e.Until > until {
				renewed = true
			}
		}
		return renewed || p.ended.Load()
	})
	return
}

func holderCrashed(c *cluster) {
	_, job := c.victimJob(c.TTL)
	time.Sleep(between(c.random, 0, c.TTL.Seconds()/3))
	c.victim.signalAll(unix.SIGSTOP) // so that no process can release the key
	from := now()
	c.victim.signalAll(unix.SIGKILL)
	measure(freed, c.takeOver(job.Key)-from-c.TTL.Microseconds())
}

// endInterrupted cuts an arbiter off from etcd while it ends an expired lease. Ending a
// lease takes two steps: deleting the lease's record, and then deleting its holds. The
// first step succeeds, but the arbiter does not get the answer. The key must still become
// free soon, and not only when the arbiters search for leftover holds, which they do once a
// minute.
func endInterrupted(c *cluster) {
	var l *lease
	dead := c.client("dead", c.victim, 0)
	await("a key is granted", func() bool {
		l = dead.acquire(c.newKey("victim"), "exclusive", 3*shortTTL, 0)
		return l != nil
	})
	from := now()
	// Slow down the other arbiter, so that arbiter0 is the first to end the lease.
	c.oneWay(c.arbiters[1:], c.members, link{delay: 600 * time.Millisecond})
	// These bytes precede the key in the protobuf encoding of a delete with a 32-byte key.
	const deleteOp = "\x1a\x22\x0a\x20"
	c.when(c.arbiters[:1], deleteOp+"/holdfast/lease/"+l.Session[:16], func(a *host) { c.oneWay(c.members, only(a), cut) })
	late := c.first(l.Key+" is free", func(e event) bool { return e.hold == l.hold && e.What == "ended" }).At - from - l.ttl.Microseconds()
	if measure(swept, late); seconds(late) > 40 {
		fail("the key of a dead holder stayed until the regular sweep")
	}
}

// arbiterSilent drops the answers of a holder's arbiter, while the connection stays open.
// The holder must renew at the other arbiter.
func arbiterSilent(c *cluster) {
	for range 3 { // a busy machine may cost the job its lease, so try again
		p, job := c.victimJob(steadyTTL)
		c.oneWay(c.arbiters[:1], only(c.victim), cut)
		renewed := c.awaitRenewal(p, job, now())
		at := now()
		c.victim.signalAll(unix.SIGKILL)
		c.heal()
		if renewed {
			grant := c.first("", func(e event) bool { return e.isGrant() && e.hold == job.hold })
			measure(moved, at-(grant.Until-steadyTTL.Microseconds()*2/3))
			return
		}
	}
	fail("lockrun does not renew at the other arbiter")
}

// answersLate delays the last answer that a holder gets before it is cut off, as if the
// arbiter had paused before answering.
func answersLate(c *cluster) {
	p, job := c.victimJob(2 * shortTTL)
	c.oneWay(c.arbiters, only(c.victim), link{delay: 1300 * time.Millisecond})
	c.awaitRenewal(p, job, now())
	c.cutOff(p, job)
}

// grantLost keeps a grant from reaching etcd, which its arbiter cannot know. The other
// arbiter grants the key. Then the link is healed, and the kernel may still deliver the
// first grant.
func grantLost(c *cluster) {
	var first sync.WaitGroup
	key, lost := c.newKey("victim"), make(chan bool, 1)
	// The TTL identifies the packet: it is written with the grant, and no other client of
	// the gate uses it.
	c.when(c.arbiters[:1], `"ttl_ms":7000`, func(a *host) {
		c.oneWay(only(a), c.members, cut)
		lost <- true
	})
	first.Go(func() { c.client("rival0", c.victim, 0).acquire(key, "exclusive", 7*time.Second, 5*time.Second) })
	select {
	case <-lost:
	case <-time.After(5 * time.Second):
	}
	c.client("rival1", c.victim, 1).acquire(key, "exclusive", steadyTTL, 0)
	c.reconnect(c.arbiters[0])
	c.heal()
	first.Wait()
}

// answerLost kills an arbiter before it can answer with a grant. lockrun asks the other
// arbiter and gets the same grant, although much of its lease has already passed.
func answerLost(c *cluster) {
	key, a := c.newKey("victim"), c.arbiters[0]
	// The TTL identifies the packet: it is written with the grant, and no other client of
	// the gate uses it.
	c.when(only(a), `"ttl_ms":3000`, func(*host) { c.oneWay(c.members, only(a), cut) })
	p := c.lockrun(c.victim, c.direct(0), key, 3*time.Second, 0, time.Hour)
	seen := func(is func(event) bool) (found []event) {
		await("the key is granted", func() bool {
			found = c.find(func(e event) bool { return e.Key == key && is(e) })
			return found != nil || p.ended.Load()
		})
		return
	}
	seen(func(e event) bool { return e.Who == "store" })
	time.Sleep(1200 * time.Millisecond)
	a.daemon.end(unix.SIGKILL)
	c.heal()
	c.startArbiter(a)
	if job := seen(event.isGrant); job != nil {
		c.cutOff(p, job[0])
	}
}

// renewalsLate sends renewals around the moment at which the arbiters decide that the
// leases have expired.
func renewalsLate(c *cluster) {
	c.bothWays(c.arbiters, c.members, link{delay: 100 * time.Millisecond})
	var all sync.WaitGroup
	for i := range 24 {
		all.Go(func() {
			late := c.client(fmt.Sprint("late", i), c.victim, i)
			if l := late.acquire(c.newKey("late"), "exclusive", shortTTL, 0); l != nil {
				time.Sleep(shortTTL + time.Duration(i-12)*40*time.Millisecond)
				if late.renew(l) == "renewed" { // then the key must be taken
					late.acquire(l.Key, "exclusive", shortTTL, 0)
				}
			}
		})
	}
	all.Wait()
}

// readsLate delays one arbiter's reads on their way to etcd, so that they see leases that
// began long after the reads were sent. When those leases run out, the link is fast again.
func readsLate(c *cluster) {
	c.oneWay(c.arbiters[1:], c.members, link{delay: 700 * time.Millisecond})
	late := c.client("late", c.victim, 0)
	for range 12 {
		late.acquire(c.newKey("late"), "exclusive", shortTTL, 0)
		time.Sleep(80 * time.Millisecond)
	}
	c.heal()
	time.Sleep(shortTTL)
}

// rivals sends exclusive and shared requests for a free key together, while etcd is slow
// enough for the requests to end up in one batch. Then it sends a release to a slow
// arbiter. While that release is pending, the other arbiter gets the same release, and
// grants the key again. The late release must not end the new hold.
func rivals(c *cluster) {
	c.oneWay(c.members, c.arbiters, link{delay: 30 * time.Millisecond})
	var clients []*client
	for i := range 12 {
		clients = append(clients, c.client(fmt.Sprint("rival", i), c.victim, i/10))
	}
	for range 4 {
		var all sync.WaitGroup
		prefix := c.newKey("rivals")
		for i, one := range clients {
			all.Go(func() { one.acquire(fmt.Sprint(prefix, "/", i/2%5), []string{"shared", "exclusive"}[i%2], shortTTL, 0) })
		}
		all.Wait()
	}
	c.heal()
	key := c.newKey("rivals")
	if former := clients[0].acquire(key, "exclusive", shortTTL, 0); former != nil {
		var slow sync.WaitGroup
		c.oneWay(c.members, c.arbiters[1:], link{delay: 800 * time.Millisecond})
		slow.Go(func() { clients[11].release(former) })
		time.Sleep(150 * time.Millisecond)
		clients[0].release(former)
		clients[1].acquire(key, "exclusive", 2*shortTTL, 0)
		slow.Wait()
		clients[2].acquire(key, "exclusive", shortTTL, 0)
	}
}

func (p plan) crowdTTL() time.Duration   { return max(p.TTL, 2*shortTTL) }
func (p plan) longestTTL() time.Duration { return max(p.TTL, 2*steadyTTL) }
