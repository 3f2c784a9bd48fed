// SPDX-License-Identifier: Apache-2.0

// The gate is a fault-injection test of the real programs on real clusters. One run of a
// cluster, with the record of its events, is called a history. Two independent checkers
// search each history for violations, such as two holders of one exclusive lock. See
// docs/gate.md. tests/gate/run builds and starts this program.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

var versions = []string{"3.5", "3.6", "3.7"}

// A plan has the parameters of one history.
type plan struct {
	Name            string
	Seed            uint64
	Etcd            string
	Faults          []string
	TTL, Age        time.Duration
	Election        time.Duration // etcd's election timeout
	Crowd           int
	ViaEnvoy        bool   // the clients reach the arbiters only through Envoy
	RunsAlone       bool   // no other history may compete for the processors
	Mutant, Planted string // the mutant's name, and the path of its program
	Database        string
}

func source(path string) string { return filepath.Join(os.Getenv("HF_SRC"), path) }
func built(path string) string  { return filepath.Join(os.Getenv("HF_BUILD"), path) }

var etcdFolders = map[string]string{}

func etcdFolder(version string) string {
	if etcdFolders[version] == "" {
		out, err := output(exec.Command(source("tests/peers/etcd/build"), "--where", version))
		if err != nil {
			fail("there is no etcd %s; ./dev deps --peers gets it", version)
		}
		etcdFolders[version] = strings.TrimSpace(out)
	}
	return etcdFolders[version]
}

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	etcdFlag  = flag.String("etcd", "", "3.5, 3.6 or 3.7 (default: in turn, by the seed)")
	faultFlag = flag.String("faults", "", "these faults, with commas in between, instead of those of the seed")
	repeat    = flag.Int("repeat", 1, "how often the faults of a history strike")
	ttlFlag   = flag.Duration("ttl", shortTTL, "of the holders in holder-* and crowd, in whole seconds")
	ageFlag   = flag.Duration("age", 2*time.Second, "of the snapshot in restore")
	crowdFlag = flag.Int("crowd", 50, "clients in crowd")
	election  = flag.Duration("election", time.Second, "etcd's election timeout")
	envoyFlag = flag.Bool("envoy", false, "send all clients through Envoy")
	proofs    = flag.Bool("proofs", false, "add the four proofs, three times each, directly and through Envoy")
	move      = flag.Bool("move", false, "add a history in which keys move to a second cluster, behind Envoy")
	full      = flag.Bool("full", false, "add -proofs, -move, and 300 more faults of leaders and holders")
	mutate    = flag.String("mutants", "", "add these mutants, with commas in between, or \"all\"")
	timed     = flag.Bool("timed", false, "also fail if a time misses its target or a session is lost; for quiet machines")
	jobs      = flag.Int("j", runtime.NumCPU(), "histories that run side by side; each needs a processor")
	outFlag   = flag.String("out", built("tests/gate/out"), "the folder for histories and the report")
	again     = flag.String("judge", "", "only judge the history in this folder again")
)

// dealt returns the three faults of a seed. They are taken in turn from a shuffled list of
// all faults, so that seeds 1 to 15 cover every fault.
func dealt(seed uint64) (names []string) {
	size := uint64(len(faults))
	for i := range uint64(3) {
		card := 3*(seed-1) + i
		names = append(names, faults[rand.New(rand.NewPCG(card/size, 0)).Perm(len(faults))[card%size]].name)
	}
	return
}

func plans(seeds int) (all []plan) {
	add := func(name string, seed uint64, times int, names ...string) *plan {
		for _, name := range names {
			faultNamed(name)
		}
		all = append(all, plan{Name: name, Seed: seed, Etcd: cmp.Or(*etcdFlag, versions[seed%3]),
			Faults: slices.Repeat(names, times), TTL: *ttlFlag, Age: *ageFlag, Election: *election, Crowd: *crowdFlag,
			ViaEnvoy: *envoyFlag || slices.Contains(names, slowEnvoy)})
		return &all[len(all)-1]
	}
	if *proofs || *full {
		age := 30 * time.Minute
		flag.Visit(func(f *flag.Flag) {
			if f.Name == "age" {
				age = *ageFlag
			}
		})
		for i := range uint64(3) {
			add(fmt.Sprint("restore-", i), *firstSeed+i, 1, "restore").Age = age
		}
		add("holder-stopped", *firstSeed, 3, "holder-stopped").TTL = 15 * time.Second
		add("leader-cut", *firstSeed, 3, "leader-cut").RunsAlone = true
		add(serverCut, *firstSeed, 3, serverCut).RunsAlone = true
		add(serverSilent, *firstSeed, 3, serverSilent).RunsAlone = true
		addCrowds := func(name string) {
			for i := range uint64(3) {
				p := add(fmt.Sprint(name, "-", i), *firstSeed+i, 1, name)
				p.Crowd, p.TTL, p.RunsAlone = 2000, 15*time.Second, true
			}
		}
		addCrowds("crowd")
		addCrowds(slowArbiters)
		for i, p := range all {
			all[i].ViaEnvoy = false
			p.Name, p.ViaEnvoy = "envoy-"+p.Name, true
			all = append(all, p)
		}
		addCrowds(slowEnvoy)
	}
	if *move || *full {
		add(envoyMove, *firstSeed, 1, "arbiter-killed", envoyMove, "leader-killed")
	}
	if *full {
		for i := range uint64(5) {
			add(fmt.Sprint("leader-cut-", i), *firstSeed+i, 10, "leader-cut").RunsAlone = true
			add(fmt.Sprint("holder-cut-", i), *firstSeed+i, 10, "holder-cut")
			add(fmt.Sprint("holder-crashed-", i), *firstSeed+i, 40, "holder-crashed")
		}
	}
	for i := range uint64(seeds) {
		names := dealt(*firstSeed + i)
		if *faultFlag != "" {
			names = strings.Split(*faultFlag, ",")
		}
		add(fmt.Sprint("seed-", *firstSeed+i), *firstSeed+i, *repeat, names...)
	}
	for _, m := range chooseMutants(*mutate) {
		p := add(m.name, *firstSeed, 1, m.fault)
		p.Mutant, p.Planted = m.name, m.plant()
	}
	return
}

// attempt runs f. It returns the error message if f calls the function fail, and otherwise
// "".
func attempt(f func()) (trouble string) {
	defer func() {
		if r := recover(); r != nil {
			if _, isBug := r.(runtime.Error); isBug {
				panic(r)
			}
			trouble = fmt.Sprint(r)
		}
	}()
	f()
	return
}

// carryOut runs one history in a child process, which is pid 1 of new namespaces, and then
// checks the recorded events.
func carryOut(ctx context.Context, p plan) verdict {
	runtime.LockOSThread() // Pdeathsig fires when this thread ends
	defer runtime.UnlockOSThread()
	ctx, cancel := context.WithTimeout(ctx, time.Duration(1+len(p.Faults))*(3*time.Minute+p.Age+2*p.TTL))
	defer cancel()
	v := verdict{plan: p}
	cmd := exec.CommandContext(ctx, must(os.Executable()), "history", string(must(json.Marshal(p))))
	cmd.Dir = filepath.Join(*outFlag, p.Name)
	check(os.RemoveAll(cmd.Dir))
	check(os.MkdirAll(cmd.Dir, 0o755))
	cmd.Env = []string{"GOGC=400", "HOLDFAST_CONFIG=/run/holdfast.yaml"}
	for _, name := range []string{"PATH", "HF_SRC", "HF_BUILD", "HF_PEERS"} {
		cmd.Env = append(cmd.Env, name+"="+os.Getenv(name))
	}
	// Give each history its own session (Setsid). The kernel divides processor time among
	// sessions (autogroup, see sched(7)), and each server has its own session. The process
	// of a history forwards all packets of its cluster. If these processes shared a
	// session, they would together get only as much processor time as one server.
	cmd.SysProcAttr = &unix.SysProcAttr{Pdeathsig: unix.SIGKILL, Setsid: true,
		Cloneflags: unix.CLONE_NEWPID | unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWIPC}
	if out, err := cmd.CombinedOutput(); err != nil {
		v.trouble = cmp.Or(strings.TrimSpace(string(out)), err.Error())
	}
	v.trouble = cmp.Or(v.trouble, attempt(func() { v.judge(cmd.Dir) }))
	return v
}

func (v verdict) passed() bool {
	if slices.Contains(livenessMutants, v.Mutant) {
		return v.liveness != nil
	}
	if v.Mutant != "" {
		return cmp.Or(v.audit, v.porcupine, v.gate) != nil
	}
	return v.violation() == nil && v.trouble == ""
}

// weight is how many of the parallel job slots a history takes.
func (p plan) weight() int {
	if p.RunsAlone {
		return max(*jobs, 1)
	}
	return 1
}

func runAll(all []plan) []verdict {
	ctx, stop := signal.NotifyContext(context.Background(), unix.SIGINT, unix.SIGTERM)
	defer stop()
	database := must(os.MkdirTemp("/tmp", "holdfast-gate."))
	defer os.RemoveAll(database)
	makeDatabase(database)
	verdicts, places := make([]verdict, len(all)), make(chan bool, max(*jobs, 1))
	var running sync.WaitGroup
	slices.SortStableFunc(all, func(a, b plan) int { return b.weight() - a.weight() })
	for i, p := range all {
		for range p.weight() {
			places <- true
		}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() {
			p.Database = database
			v := carryOut(ctx, p)
			// A mutant (a deliberate bug) may need the right timing to cause a violation,
			// so try other seeds.
			for try := 1; try < 8 && p.Mutant != "" && !v.passed() && ctx.Err() == nil; try++ {
				p.Seed, p.Faults = p.Seed+1, append(p.Faults, p.Faults[0])
				v = carryOut(ctx, p)
			}
			word := map[bool]string{true: "ok", false: "FAILED"}[v.passed()]
			if p.Mutant != "" {
				word += ", mutant"
			}
			// Each line begins with the verdict, because tests/run shows only such lines.
			fmt.Println(word, strings.ReplaceAll(v.String(), "\n", "\n"+word))
			verdicts[i] = v
			for range p.weight() {
				<-places
			}
		})
		time.Sleep(500 * time.Millisecond) // stagger the starts, which need the most CPU
	}
	if running.Wait(); ctx.Err() != nil {
		fail("interrupted")
	}
	return verdicts
}

func conclude(verdicts []verdict) bool {
	histories, operations, violations, passed, failed, agree := 0, 0, 0, 0, 0, "agree"
	for _, v := range verdicts {
		if v.passed() {
			passed++
		} else {
			failed++
		}
		if v.Mutant != "" {
			continue
		}
		histories, operations = histories+1, operations+v.operations
		if v.violation() != nil {
			violations++
		}
		if (v.audit == nil) != (v.porcupine == nil) {
			agree = "disagree"
		}
	}
	summary := fmt.Sprintf("histories %d, operations %d, violations %d, checkers %s", histories, operations, violations, agree)
	all, met := tables(verdicts)
	fmt.Print("\n", report(*outFlag, verdicts, all, summary))
	if *timed && !met {
		fmt.Println("FAILED: a target was missed, or a session was lost")
		failed++
	}
	fmt.Printf("see %s/report.html\n%d passed, %d failed\n%s\n", *outFlag, passed, failed, summary)
	return failed == 0
}

func command() bool {
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "usage: ./dev gate [OPTION]... [SEEDS]\nSEEDS is the number of histories, by default 15.")
		flag.PrintDefaults()
		fmt.Fprintln(os.Stderr, "faults:", strings.Join(faultNames(), " "))
	}
	flag.Parse()
	switch args := flag.Args(); {
	case len(args) == 5 && args[0] == "job":
		job(args[1], args[2], args[3], args[4])
		return true
	case len(args) == 6 && args[0] == "counter-job":
		counterJob(args[1], args[2], args[3], args[4], args[5])
		return true
	case len(args) == 4 && args[0] == "go-holder":
		goHolder(args[1], args[2], args[3])
		return true
	case len(args) == 7 && args[0] == "crowd":
		crowdClients(args[1], args[2], args[3], args[4], args[5:])
	case len(args) == 3 && args[0] == "bystanders":
		bystanders(args[1], args[2])
	case len(args) == 4 && args[0] == "take-turns":
		takeTurns(args[1], args[2:])
	case len(args) == 3 && args[0] == "long-job":
		longJob(args[1], args[2])
	case len(args) == 2 && args[0] == "history" && os.Getpid() == 1:
		var c cluster
		os.Setenv("GOMAXPROCS", "1") // etcd then spends less time spinning
		unix.Umask(0o022)
		check(json.Unmarshal([]byte(args[1]), &c.plan))
		c.run()
		return true
	case *again != "":
		var v verdict
		v.judge(*again)
		_, text, _ := strings.Cut(v.String(), "): ")
		fmt.Println(text)
		return v.passed()
	}
	seeds, err := strconv.Atoi(cmp.Or(flag.Arg(0), "15"))
	if err != nil || seeds < 0 || seeds == 0 && !*proofs && !*move && !*full && *mutate == "" || *repeat < 1 || flag.NArg() > 1 {
		flag.Usage()
		os.Exit(64)
	}
	return conclude(runAll(plans(seeds)))
}

func main() {
	ok := false
	if trouble := attempt(func() { ok = command() }); trouble != "" {
		fmt.Fprintln(os.Stderr, "gate:", trouble)
	}
	if !ok {
		os.Exit(1)
	}
}
