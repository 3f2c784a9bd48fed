// SPDX-License-Identifier: Apache-2.0

package main

// The load on etcd itself, for comparison, and the relay that slows etcd down.

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

var forever = context.Background()

func connect() *etcd.Client {
	return must(etcd.New(etcd.Config{Endpoints: []string{flag.Arg(0)}}))
}

// lockedJob does what one job needs with etcd's own recipe: it gets a lease, locks a mutex,
// and revokes the lease.
func lockedJob(client *etcd.Client, key string) {
	start := time.Now()
	session := must(concurrency.NewSession(client))
	must(0, concurrency.NewMutex(session, key).Lock(forever))
	grants.since(start)
	must(0, session.Close())
}

func leases() {
	client := connect()
	sustain(func(n int) {
		lease := must(client.Grant(forever, int64(ttl.Seconds()))).ID
		var puts []etcd.Op
		for h := range *holds {
			puts = append(puts, etcd.OpPut(fmt.Sprintf("%s/s%d/h%d", *prefix, n, h), "", etcd.WithLease(lease)))
		}
		must(client.Txn(forever).Then(puts...).Commit())
		held.Add(int64(*holds))
		go func() {
			for range must(client.KeepAlive(forever, lease)) {
			}
			lost.Add(1)
		}()
	}, func() { lockedJob(client, "short/job") })
}

func mutex() {
	client, jobs := connect(), must(strconv.Atoi(flag.Arg(2)))
	lockedJob(client, "mutex/first")
	start := time.Now()
	each(must(strconv.Atoi(flag.Arg(1))), jobs, func(n int) { lockedJob(client, fmt.Sprint("mutex/", n)) })
	fmt.Println(float64(jobs) / time.Since(start).Seconds())
}

// relay is a TCP proxy in front of etcd. Each SIGUSR1 switches a delay of etcd's answers on
// or off.
func relay() {
	type piece struct {
		due  time.Time
		data []byte
	}
	var delay atomic.Int64
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)
	go func() {
		for range signals {
			delay.Store(int64(must(time.ParseDuration(flag.Arg(1)))) - delay.Load())
		}
	}()
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	fmt.Printf("http://%s\n", listener.Addr())
	for {
		client := must(listener.Accept())
		server := must(net.Dial("tcp", strings.TrimPrefix(flag.Arg(0), "http://")))
		pieces := make(chan piece, 4096)
		go func() { io.Copy(server, client); server.Close() }()
		go func() {
			for p := range pieces {
				time.Sleep(time.Until(p.due))
				client.Write(p.data)
			}
			client.Close()
		}()
		go func() {
			defer close(pieces)
			for data := make([]byte, 65536); ; {
				size, err := server.Read(data)
				if err != nil {
					return
				}
				pieces <- piece{time.Now().Add(time.Duration(delay.Load())), append([]byte(nil), data[:size]...)}
			}
		}()
	}
}
