// SPDX-License-Identifier: Apache-2.0

package main

// Starts and signals processes on the hosts, and changes their clocks.

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

type process struct {
	name  string
	cmd   *exec.Cmd
	ended atomic.Bool
	ahead time.Duration // how far its steady clocks have been moved forward
}

// start runs a program on the host. Its output goes to the host's log.
func (h *host) start(args ...string) *process {
	p := &process{name: h.name, cmd: exec.Command(args[0], args[1:]...)}
	log := appendTo(h.name + ".log")
	defer log.Close()
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true}
	h.do(func() { check(p.cmd.Start()) })
	go func() {
		p.cmd.Wait()
		p.ended.Store(true)
	}()
	return p
}

// run is like start, but waits and returns the output.
func (h *host) run(args ...string) (out string, err error) {
	h.do(func() { out, err = output(exec.Command(args[0], args[1:]...)) })
	return
}

func output(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%v: %w: %s", cmd.Args, err, out)
	}
	return string(out), err
}

func (p *process) signal(s unix.Signal) {
	note("%s to %s", unix.SignalName(s), p.name)
	p.cmd.Process.Signal(s)
}

func (p *process) end(s unix.Signal) {
	p.signal(s)
	await(p.name+" ends", p.ended.Load)
}

func (p *process) pause(d time.Duration) {
	p.signal(unix.SIGSTOP)
	time.Sleep(d)
	p.signal(unix.SIGCONT)
}

// signalAll reaches every process of a host, as a frozen or lost machine would.
func (h *host) signalAll(s unix.Signal) {
	note("%s to everything on %s", unix.SignalName(s), h.name)
	own := must(h.namespace.Stat())
	for range 2 { // twice, because a process may just be forking
		for _, path := range must(filepath.Glob("/proc/[0-9]*/ns/net")) {
			pid := must(strconv.Atoi(strings.Split(path, "/")[2]))
			if info, err := os.Stat(path); err == nil && os.SameFile(info, own) && pid != os.Getpid() {
				unix.Kill(pid, s)
			}
		}
	}
}

// setClocks gives a running process a wall clock that is wrong by `wall`, and moves its
// monotonic clocks forward by `step`. Go programs do not ask the C library for the time, so
// nothing can be preloaded. Instead clock_gettime is replaced in the process's own copy of
// the vDSO. Only for x86-64.
func (p *process) setClocks(wall, step time.Duration) {
	p.ahead += step
	proc := fmt.Sprint("/proc/", p.cmd.Process.Pid)
	p.cmd.Process.Signal(unix.SIGSTOP)
	defer p.cmd.Process.Signal(unix.SIGCONT)
	await(p.name+" stops", func() bool {
		for _, path := range must(filepath.Glob(proc + "/task/*/stat")) {
			if stat, _ := os.ReadFile(path); !bytes.Contains(stat, []byte(") T ")) {
				return false
			}
		}
		return true
	})
	var from, to int64
	line := regexp.MustCompile(`.*\[vdso\]`).Find(must(os.ReadFile(proc + "/maps")))
	must(fmt.Sscanf(string(line), "%x-%x", &from, &to))
	memory := must(os.OpenFile(proc+"/mem", os.O_RDWR, 0))
	defer memory.Close()
	image := make([]byte, to-from)
	must(memory.ReadAt(image, from))

	number := func(d time.Duration) string { return string(binary.LittleEndian.AppendUint64(nil, uint64(d))) }
	code := "\xb8\xe4\x00\x00\x00\x0f\x05" + // the real system call
		"\x48\x69\x06\x00\xca\x9a\x3b\x48\x03\x46\x08" + // rax = seconds * 1e9 + nanoseconds
		"\x48\xb9" + number(wall) + // rcx = wall
		"\x85\xff\x74\x0a\x48\xb9" + number(p.ahead) + // unless CLOCK_REALTIME: rcx = ahead
		"\x48\x01\xc8\x31\xd2\xb9\x00\xca\x9a\x3b\x48\xf7\xf1" + // divide rax + rcx by 1e9
		"\x48\x89\x06\x48\x89\x56\x08\x31\xc0\xc3" // store both parts, return 0
	at := to - int64(len(code)) // in the padding of the last page
	for _, symbol := range must(must(elf.NewFile(bytes.NewReader(image))).DynamicSymbols()) {
		if symbol.Name == "__vdso_clock_gettime" {
			entry := from + int64(symbol.Value)
			must(memory.WriteAt([]byte(code), at))
			must(memory.WriteAt(binary.LittleEndian.AppendUint32([]byte{0xe9}, uint32(at-entry-5)), entry))
			return
		}
	}
	fail("the vDSO has no clock_gettime")
}
