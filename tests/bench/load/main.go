// SPDX-License-Identifier: Apache-2.0

// A load generator for tests/bench/scale, tests/bench/cluster and tests/etcd/scale.bats.
//
//	load hold [OPTION...] SOCKET...  hold and renew locks through arbiters
//	load leases [OPTION...] URL      the same with plain etcd leases
//	load mutex URL CLIENTS JOBS      jobs under the mutex of etcd's client; prints jobs/s
//	load relay URL DELAY             prints a URL of etcd that is slow after SIGUSR1
//
// "hold" and "leases" print "ready" when all locks are held, and a line of figures after
// each SIGUSR1. They exit on SIGTERM, with status 1 if a session was lost.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	connections = flag.Int("connections", 900, "to each arbiter; a request waits for a free one")
	sessions    = flag.Int("sessions", 1000, "how many sessions")
	clients     = flag.Int("clients", 64, "how many sessions are opened at the same time")
	holds       = flag.Int("holds", 6, "keys of each")
	ttl         = flag.Duration("ttl", 15*time.Second, "each is renewed three times in it")
	prefix      = flag.String("prefix", "load", "the first segment of all keys")

	held, refused, lost atomic.Int64
	renewals, grants    latencies
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

type latencies struct {
	sync.Mutex
	ms []float64
}

func (l *latencies) since(start time.Time) {
	l.Lock()
	defer l.Unlock()
	l.ms = append(l.ms, time.Since(start).Seconds()*1000)
}

// take returns the median and the 99th percentile, and clears the samples.
func (l *latencies) take() string {
	l.Lock()
	ms := l.ms
	l.ms = nil
	l.Unlock()
	if ms == nil {
		return "- -"
	}
	slices.Sort(ms)
	return fmt.Sprintf("%.1f %.1f", ms[len(ms)/2], ms[len(ms)*99/100])
}

// each calls do(0) to do(count-1), in as many goroutines as there are clients.
func each(clients, count int, do func(int)) {
	var next atomic.Int64
	var all sync.WaitGroup
	all.Add(clients)
	for range clients {
		go func() {
			defer all.Done()
			for n := int(next.Add(1)); n <= count; n = int(next.Add(1)) {
				do(n - 1)
			}
		}()
	}
	all.Wait()
}

// sustain opens all sessions, and then runs 20 short jobs a second.
func sustain(open func(int), job func()) {
	// Avoid garbage collection: scanning 42,000 goroutine stacks takes 200 ms, which would
	// be measured as latency of the server.
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(2 << 30)
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGTERM)
	go func() {
		each(*clients, *sessions, open)
		fmt.Println("ready")
		for range time.Tick(50 * time.Millisecond) {
			job()
		}
	}()
	for <-signals == syscall.SIGUSR1 {
		fmt.Println("figures", held.Load(), refused.Load(), lost.Load(), renewals.take(), grants.take())
	}
	if lost.Load() > 0 {
		log.Fatal(lost.Load(), " sessions were lost")
	}
}

func main() {
	commands := map[string]func(){"hold": hold, "leases": leases, "mutex": mutex, "relay": relay}
	if len(os.Args) < 3 || commands[os.Args[1]] == nil {
		log.Fatal("usage: load hold|leases|mutex|relay ARGUMENT...")
	}
	flag.CommandLine.Parse(os.Args[2:])
	commands[os.Args[1]]()
}
