// SPDX-License-Identifier: Apache-2.0

package main

// Faults of a lease's timekeeper. Each fault lasts until the other arbiter has taken over
// the leases and has ended those that expired.

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const keptTTL = 2 * shortTTL

// leaseAt gets a key below `prefix` from either arbiter, and renews it at `keeper`.
func (c *cluster) leaseAt(keeper int, name, prefix string) (one *client, l *lease) {
	one = c.client(name, c.victim, c.random.IntN(2))
	await(name+" has renewed", func() bool {
		l = one.acquire(c.newKey(prefix), "exclusive", keptTTL, 0)
		one.arbiter = keeper
		return l != nil && one.renew(l) == "renewed"
	})
	one.patience = time.Second
	return
}

// withoutTimekeeper disables an arbiter with `strike`, and later brings it back with
// `repair`. That arbiter is the timekeeper of three kinds of holders. One holder dies. One
// keeps sending its renewals to the disabled arbiter, which must not renew a lease that the
// other arbiter has ended. The remaining holders move to the other arbiter, and the old
// timers of the repaired arbiter must not end their leases.
func (c *cluster) withoutTimekeeper(strike, repair func(*host)) {
	var holders sync.WaitGroup
	keeper := c.random.IntN(2)
	ctx, stop := context.WithCancel(context.Background())
	defer holders.Wait()
	defer stop()
	for i := range 3 {
		one, l := c.leaseAt(keeper, fmt.Sprint("moving", i), "moving")
		holders.Go(func() {
			if one.keep(ctx, l) {
				one.release(l)
			}
		})
	}
	staying, l := c.leaseAt(keeper, "staying", "orphan")
	holders.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			staying.arbiter = keeper
			staying.renew(l)
		}
	})
	c.leaseAt(keeper, "dead", "orphan")

	strike(c.arbiters[keeper])
	from := now()
	// The arbiters also search for leftover holds once a minute. The limit is shorter, so
	// that the test does not rely on that search.
	c.awaitFree(30*time.Second, func(h hold) bool { return strings.HasPrefix(h.Key, "gate/orphan/") })
	measure(adopted, now()-from-keptTTL.Microseconds())
	c.client("successor", c.observer, 1-keeper).acquire(l.Key, "exclusive", keptTTL, 0)
	c.awaitLongJobs(from)
	repair(c.arbiters[keeper])
	c.settle()
	time.Sleep(time.Second) // gives old timers a chance to do harm
}

func timekeeperKilled(c *cluster) {
	c.withoutTimekeeper(func(a *host) { a.daemon.end(unix.SIGKILL) }, c.startArbiter)
}

func timekeeperPaused(c *cluster) {
	c.withoutTimekeeper(func(a *host) { a.daemon.signal(unix.SIGSTOP) }, func(a *host) { a.daemon.signal(unix.SIGCONT) })
}

// timekeeperCut cuts the timekeeper off from etcd. Its clients still reach it.
func timekeeperCut(c *cluster) {
	c.withoutTimekeeper(func(a *host) { c.bothWays(only(a), c.members, cut) }, func(*host) { c.heal() })
}

// alternate is one of the background clients. It switches to the other arbiter for each
// renewal, and then abandons its lease. It renews so seldom that an arbiter's old timer
// often runs out before the client comes back.
func (c *client) alternate(pause time.Duration) {
	for ; ; time.Sleep(pause) {
		l := c.acquire(c.cluster.newKey("alternating"), "exclusive", shortTTL, 0)
		for i := 0; l != nil && i < 4; i++ {
			time.Sleep(pause)
			c.arbiter++
			c.renew(l)
		}
	}
}
