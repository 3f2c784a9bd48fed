// SPDX-License-Identifier: Apache-2.0

package main

// The load on arbiters: the command "load hold".

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"runtime"
	"strconv"
	"time"
)

type connection struct {
	net.Conn
	reader *bufio.Reader
}

// pools has the idle connections to each arbiter; a nil entry is a connection that has not
// been opened yet. net/http is not used, because it would need more CPU time than the
// arbiter that is being measured.
var pools []chan *connection

func request(method, path, body string) []byte {
	return fmt.Appendf(nil, "%s /v1/%s HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", method, path, len(body), body)
}

// call sends a request to an arbiter. The status is 0 if there was no answer.
func call(arbiter int, request []byte) (status int, answer []byte) {
	c := <-pools[arbiter]
	defer func() { pools[arbiter] <- c }()
	if c == nil {
		conn, err := net.Dial("unix", flag.Arg(arbiter))
		if err != nil {
			return
		}
		c = &connection{conn, bufio.NewReader(conn)}
	}
	c.SetDeadline(time.Now().Add(*ttl))
	c.Write(request)
	line, err := c.reader.ReadSlice('\n')
	for ; err == nil && string(line) != "\r\n"; line, err = c.reader.ReadSlice('\n') {
		if status == 0 {
			status = must(strconv.Atoi(string(line[9:12])))
		} else if size, ok := bytes.CutPrefix(line, []byte("Content-Length: ")); ok {
			answer = make([]byte, must(strconv.Atoi(string(bytes.TrimSpace(size)))))
		}
	}
	if err == nil {
		_, err = io.ReadFull(c.reader, answer)
	}
	if err != nil {
		c.Close()
		c, status = nil, 0
	}
	return
}

type grant struct {
	Session, Token, Grant string
	key                   string
	arbiter               int
	sent                  time.Time
}

// acquire asks until the key is granted. It stays with an arbiter that refuses for overload,
// because a test of failover needs all sessions at the first one. member is a JSON member for
// the request, which either names an existing session or gives the TTL of a new one.
func acquire(key, member string) grant {
	g := grant{key: key}
	body := fmt.Sprintf(`{%s,"grant":"%032x"}`, member, rand.Uint64())
	for {
		g.sent = time.Now()
		switch status, answer := call(g.arbiter, request("POST", "locks/"+key, body)); status {
		case 201:
			must(0, json.Unmarshal(answer, &g))
			return g
		case 503:
			refused.Add(1)
			time.Sleep(time.Second)
		case 0:
			g.arbiter = (g.arbiter + 1) % len(pools)
			time.Sleep(10 * time.Millisecond)
		default:
			log.Fatalf("%s: %d %s", key, status, answer)
		}
	}
}

// renew keeps renewing the session of g. Like lockrun, it names one hold in each renewal,
// and stays with an arbiter for as long as that answers.
func renew(g grant) {
	body := fmt.Sprintf(`{"holds":[{"key":%q,"token":%q,"grant":%q}]}`, g.key, g.Token, g.Grant)
	renewal := request("PUT", "sessions/"+g.Session, body)
	for next := g.sent.Add(*ttl / 3); ; {
		time.Sleep(time.Until(next))
		sent := time.Now()
		status, answer := call(g.arbiter, renewal)
		switch {
		case time.Since(g.sent) > *ttl, status == 410, status == 200 && !bytes.Contains(answer, []byte(`"stands":true`)):
			lost.Add(1)
			return
		case status == 200:
			renewals.since(sent)
			g.sent, next = sent, next.Add(*ttl/3)
		default:
			g.arbiter, next = (g.arbiter+1)%len(pools), time.Now().Add(200*time.Millisecond)
		}
	}
}

func hold() {
	runtime.GOMAXPROCS(1) // a second thread would mostly spin, and take CPU from the servers
	for range flag.Args() {
		pool := make(chan *connection, *connections)
		for range cap(pool) {
			pool <- nil
		}
		pools = append(pools, pool)
	}
	newSession := fmt.Sprintf(`"ttl_ms":%d`, ttl.Milliseconds())
	sustain(func(n int) {
		first := acquire(fmt.Sprintf("%s/s%d/h0", *prefix, n), newSession)
		go renew(first)
		for h := 1; h < *holds; h++ {
			acquire(fmt.Sprintf("%s/s%d/h%d", *prefix, n, h), fmt.Sprintf(`"session":%q`, first.Session))
		}
		held.Add(int64(*holds))
	}, func() {
		start := time.Now()
		g := acquire(fmt.Sprint("short/job/", rand.Uint64()), newSession)
		grants.since(start)
		call(g.arbiter, request("DELETE", fmt.Sprintf("locks/%s?token=%s&session=%s&last=true", g.key, g.Token, g.Session), ""))
	})
}
