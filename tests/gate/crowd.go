// SPDX-License-Identifier: Apache-2.0

package main

// The fault "crowd". Its clients have a process of their own. The gate's process forwards
// all packets, so thousands of TLS handshakes in it would stall the traffic within etcd.

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// crowdClients runs `count` clients, each with its own key, until the process is killed. It
// records a note whenever all of them hold their keys.
func crowdClients(prefix, count, ttlText string, arbiters []string) {
	size, ttl := must(strconv.Atoi(count)), must(time.ParseDuration(ttlText))
	var c cluster
	for i, ip := range arbiters {
		c.arbiters = append(c.arbiters, &host{name: fmt.Sprint("arbiter", i), ip: ip})
	}
	c.readCredentials()
	var holding atomic.Int64
	for i := range size {
		one := &client{name: fmt.Sprint("crowd", i), cluster: &c, arbiter: i, patience: ttl,
			http: &http.Client{Transport: &http.Transport{TLSClientConfig: c.tls.Load()}}}
		go func() {
			for {
				l := one.acquire(fmt.Sprint(prefix, "/", i), "exclusive", ttl, time.Minute)
				if l == nil || one.renew(l) != "renewed" {
					continue
				}
				if holding.Add(1) == int64(size) {
					note(crowdHolds)
				}
				one.keep(context.Background(), l)
				holding.Add(-1)
			}
		}()
	}
	select {}
}

const crowdHolds = "the whole crowd holds its keys"

// crowd makes many holders, each with its own connection, disappear at once. Their
// successors start immediately, and wait until all those leases run out together.
func crowd(c *cluster) {
	prefix, from := c.newKey("crowd"), now()
	for life := range 2 {
		began := now()
		p := c.victim.start(must(os.Executable()), "crowd", prefix, fmt.Sprint(c.Crowd), c.crowdTTL().String(),
			c.arbiters[0].ip, c.arbiters[1].ip)
		held := c.first(crowdHolds, func(e event) bool { return e.At > began && e.Text == crowdHolds })
		if life == 1 {
			measure(settled, held.At-began-c.crowdTTL().Microseconds())
		}
		p.end(unix.SIGKILL)
	}
	failures := c.find(func(e event) bool {
		mayLapse := strings.HasPrefix(e.Key, "gate/load/") || strings.HasPrefix(e.Key, "gate/alternating/")
		isRefusal := e.What == "renew" && (e.Answer == "refused" || e.Answer == "gone")
		return (isRefusal && e.From > from || e.What == "lost" && e.At > from) && !mayLapse
	})
	measure(refused, 1e6*int64(len(failures)))
	// Beside other histories, a lack of processor time may be the cause.
	if c.RunsAlone && failures != nil {
		first := failures[0]
		record(event{At: first.At, Who: "gate", What: "violation", hold: first.hold,
			Text: fmt.Sprintf("the first of %d refused renewals and lost leases: %s %s %s", len(failures), first.What, first.Answer, first.Text)})
	}
}
