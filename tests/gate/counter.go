// SPDX-License-Identifier: Apache-2.0

package main

// Counters that test the fences for lost updates, one for each kind of fence. Jobs read a
// counter and write it back through lockfence. A counter is a text that starts as "0". An
// increment appends "." and a unique number, so the final text shows which increments have
// taken effect.

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// A counter has a key and two shell commands: Read prints the counter, and Write stores
// $VALUE.
type counter struct{ Key, Read, Write string }

func fileCounter(c *cluster) {
	c.count("file", func(string) counter {
		check(os.WriteFile("/run/counter", []byte("0\n"), 0o644))
		return counter{Read: "lockfence file read /run/counter",
			Write: "echo $VALUE | lockfence file write /run/counter"}
	})
}

func postgresCounter(c *cluster) {
	c.count("postgres", func(key string) counter {
		must(c.db.Exec("CREATE TABLE counter AS SELECT '0'::text AS value"))
		login := fmt.Sprintf("export PGHOST=%s PGUSER=postgres PGSSLMODE=disable; ", c.postgres.ip)
		must(c.shell(login + "lockfence pg init --key " + key + " counter"))
		// Without a token psql can still read.
		psql := login + "${LOCK_TOKEN:+lockfence pg run --} " + postgresProgram("psql") + " -XqAt -v ON_ERROR_STOP=1 -c "
		return counter{Read: psql + "'SELECT value FROM counter'",
			Write: psql + `"UPDATE counter SET value = '$VALUE'"`}
	})
}

func s3Counter(c *cluster) {
	c.count("s3", func(key string) counter {
		peers, err := output(exec.Command(source("tests/peers/build"), "--where"))
		if err != nil {
			fail("there is no S3 server; ./dev deps --peers gets it")
		}
		// SeaweedFS runs on the host of PostgreSQL, which no fault reaches.
		h, keys := c.postgres, "export AWS_ACCESS_KEY_ID=gatekey AWS_SECRET_ACCESS_KEY=gatesecret; "
		check(os.Mkdir("/run/s3", 0o700))
		// SeaweedFS creates sockets in /tmp with the same names in each of the parallel
		// clusters, so it gets a /tmp of its own. The program is opened first, because it
		// may be below /tmp itself.
		const withOwnTmp = `exec 3<"$0"; mount -t tmpfs gate /tmp; exec /proc/self/fd/3 "$@"`
		h.start("unshare", "--mount", "sh", "-ec", keys+withOwnTmp, filepath.Join(strings.TrimSpace(peers), "bin/weed"),
			"mini", "-dir=/run/s3", "-ip="+h.ip, "-ip.bind="+h.ip, "-bucket=gate", "-admin.ui=false",
			"-webdav=false", "-master.telemetry=false", "-s3.port=8333", "-s3.port.iceberg=0", "-s3.port.lance=0")
		object := " --endpoint=http://" + h.ip + ":8333 s3://gate/counter"
		await("the S3 server has the counter", func() bool {
			_, err := c.shell(keys + "echo 0 | lockfence s3 put --token=1 --key=" + key + object)
			return err == nil
		})
		return counter{Read: keys + "lockfence s3 get" + object, Write: keys + "echo $VALUE | lockfence s3 put" + object}
	})
}

// withTools lets a shell command find the programs under test.
func withTools(line string) string { return fmt.Sprintf("PATH='%s':$PATH; %s", built(""), line) }

func (c *cluster) shell(line string) (string, error) {
	return c.observer.run("sh", "-c", withTools(line))
}

// count tries to provoke a lost update behind a fence. The first time, it also creates the
// counter, and starts jobs that increment it during all later faults.
func (c *cluster) count(fence string, create func(key string) counter) {
	key := "gate/counter/" + fence
	i := slices.IndexFunc(c.counters, func(n counter) bool { return n.Key == key })
	if i >= 0 {
		c.overtakeReader(c.counters[i])
		return
	}
	n := create(key)
	n.Key = key
	if c.Mutant == "no_claim_"+fence {
		n.Read = "LOCK_TOKEN=; " + n.Read
	}
	c.counters = append(c.counters, n)
	c.overtakeReader(n)
	from := now()
	go c.keepCounting(n, c.clients[0])
	c.first("another job increments "+key, func(e event) bool {
		return e.Key == key && e.What == "increment" && e.Answer == "accepted" && e.From > from
	})
}

func (c *cluster) startCounterJob(h *host, n counter, ttl time.Duration, pace string) *process {
	return h.start(c.program("lockrun-https"), "--store="+c.direct(0), "--json", "--class=gate",
		"--key="+n.Key, fmt.Sprintf("--ttl=%.0fs", ttl.Seconds()), "--wait=20s",
		"--", must(os.Executable()), "counter-job", h.name, fmt.Sprint(now()), pace, n.Read, n.Write)
}

func (c *cluster) keepCounting(n counter, h *host) {
	for {
		p := c.startCounterJob(h, n, shortTTL, "at-once")
		for time.Sleep(time.Second); !p.ended.Load(); {
			time.Sleep(500 * time.Millisecond)
		}
	}
}

// waitingReader starts a job, and returns when it has read the counter.
func (c *cluster) waitingReader(h *host, n counter, ttl time.Duration) (p *process, job event) {
	var from int64
	await("a job reads "+n.Key, func() bool {
		if p == nil || p.ended.Load() {
			from = now()
			p = c.startCounterJob(h, n, ttl, "on-signal")
		}
		found := c.find(func(e event) bool { return e.Key == n.Key && e.Who == h.name && e.What == "read" && e.From > from })
		if found != nil {
			job = found[0]
		}
		return found != nil
	})
	return
}

// letWrite tells a waiting job to write, and waits until the job has ended. It returns the
// recorded answer to the write, or "" if the job was killed before it began to write.
func (c *cluster) letWrite(job event) (answer string) {
	unix.Kill(job.Pid, unix.SIGUSR1)
	unix.Kill(job.Pid, unix.SIGCONT)
	await("the job writes "+job.Key, func() bool {
		hasEnded := isDead(job.Pid)
		for _, e := range c.find(func(e event) bool { return e.hold == job.hold && e.What == "increment" }) {
			answer = e.Answer
		}
		return hasEnded
	})
	return
}

// overtakeReader freezes a host after its job has read the counter. Then a second job gets
// the key and reads. The first job is resumed and tries to write, and finally the second
// job writes.
func (c *cluster) overtakeReader(n counter) {
	for range 3 { // a busy machine may cost either job its lease too early
		stale, staleJob := c.waitingReader(c.victim, n, shortTTL)
		c.victim.signalAll(unix.SIGSTOP)
		next, nextJob := c.waitingReader(c.observer, n, steadyTTL)
		staleAnswer := c.letWrite(staleJob)
		nextAnswer := c.letWrite(nextJob)
		c.victim.signalAll(unix.SIGCONT)
		await("both lockruns end", func() bool { return stale.ended.Load() && next.ended.Load() })
		if (staleAnswer == "stale" || staleAnswer == "accepted") && nextAnswer == "accepted" {
			return
		}
	}
	fail("no job could increment %s after a takeover", n.Key)
}

// counterJob increments a counter once. With the pace "on-signal" it waits for SIGUSR1 between
// its read and its write.
func counterJob(name, asked, pace, read, write string) {
	signal.Ignore(unix.SIGTERM)
	proceed := make(chan os.Signal, 1)
	signal.Notify(proceed, unix.SIGUSR1)
	e := recordGrant(name, asked)
	e.What, e.From = "read", now()
	reading := exec.Command("sh", "-c", withTools(read))
	reading.Stderr = os.Stderr
	value := strings.TrimSpace(string(must(reading.Output())))
	record(e)
	if pace == "on-signal" {
		<-proceed
	}
	// Also record the increment before it is sent, because the job may be killed.
	e.What, e.From, e.Value, e.Answer = "increment", now(), 1+rand.Int64N(1<<50), "unknown"
	record(e)
	out, err := output(exec.Command("sh", "-c", withTools(fmt.Sprintf("VALUE=%s.%d; %s", value, e.Value, write))))
	var exit *exec.ExitError
	if err == nil {
		e.Answer = "accepted"
	} else if errors.As(err, &exit) && exit.ExitCode() == 80 {
		e.Answer = "stale"
	}
	e.Text = strings.TrimSpace(out)
	record(e)
}

// readCounters records what the counters hold at the end. Jobs are still running.
func (c *cluster) readCounters() {
	for _, n := range c.counters {
		from := now()
		value := strings.TrimSpace(must(c.shell(n.Read)))
		record(event{Who: "gate", What: "counter", From: from, hold: hold{Key: n.Key}, Text: value})
	}
}

// counterFinding looks for an accepted increment that is not in its counter exactly once,
// or a refused increment that is in it.
func counterFinding(events []event) *finding {
	for _, last := range events {
		if last.What != "counter" {
			continue
		}
		found := map[string]int{}
		for _, number := range strings.Split(last.Text, ".") {
			found[number]++
		}
		for _, e := range events {
			if e.What != "increment" || e.Key != last.Key {
				continue
			}
			times := found[fmt.Sprint(e.Value)]
			isLost := e.Answer == "accepted" && e.At < last.From && times == 0
			if isLost || times > 1 || e.Answer == "stale" && times > 0 {
				return &finding{Key: e.Key, At: e.At, Text: fmt.Sprintf(
					"the increment of token %d was %s, and is in the counter %d times", e.Token, e.Answer, times)}
			}
		}
	}
	return nil
}
