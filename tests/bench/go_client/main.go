// SPDX-License-Identifier: Apache-2.0

// Runs empty jobs under locks of the Go client, and prints jobs/s. Each job has a key and a
// session of its own, and reports its outcome. "load mutex" does the same with etcd's
// client.
//
//	go-client SOCKET CLIENTS JOBS
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"example.org/holdfast"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: go-client SOCKET CLIENTS JOBS")
	}
	client := must(holdfast.New(holdfast.Config{Store: "unix:" + os.Args[1]}))
	clients, jobs := must(strconv.Atoi(os.Args[2])), int64(must(strconv.Atoi(os.Args[3])))
	job := func(n int64) {
		must(client.Do(context.Background(), fmt.Sprint("bench/go/", n),
			func(context.Context, *holdfast.Lock) error { return nil }))
	}
	job(0)

	start := time.Now()
	var next atomic.Int64
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			for n := next.Add(1); n <= jobs; n = next.Add(1) {
				job(n)
			}
		})
	}
	all.Wait()
	fmt.Println(float64(jobs) / time.Since(start).Seconds())
}
