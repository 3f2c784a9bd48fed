// SPDX-License-Identifier: Apache-2.0

package main

// The deliberate bugs that this fault-injection test (the "gate") has to find.

import (
	"os/exec"
	"slices"
	"strings"
)

// A mutant is a bug that is planted on purpose, to show that the gate detects it. `program`
// is the program that gets the bug, and `fault` is the fault that exposes it. The bug is
// the patch NAME.patch in tests/gate/mutants, tests/sim/mutants or tests/sim/fleet/mutants.
// A mutant without a program has no patch, and changes the gate's own setup instead.
type mutant struct{ name, program, fault string }

var mutants = []mutant{
	{"holds_on_etcd_leases", "arbiter", "leader-clock"},
	{"end_without_the_revision", "arbiter", "timekeeper-paused"},
	{"revoke_without_the_delete", "arbiter", "timekeeper-paused"},
	{"timekeeper_by_reading", "arbiter", "timekeeper-cut"},
	{"no_adoption", "arbiter", "timekeeper-killed"},
	{"epoch_not_raised_on_restore", "arbiter", "restore"},
	{"connection_over_a_restore", "arbiter", "restore"},
	{"retry_after_unknown", "arbiter", "grant-lost"},
	{"sweep_without_the_records", "arbiter", "end-interrupted"},
	{"grant_over_a_hold", "arbiter", "rivals"},
	{"exclusive_beside_shared", "arbiter", "rivals"},
	{"group_of_rivals", "arbiter", "rivals"},
	{"release_without_the_token", "arbiter", "rivals"},
	{"deadline_from_the_answer", "lockrun-https", "answers-late"},
	{"no_hedged_request", "lockrun-https", "timekeeper-paused"},
	{whoMutant, "arbiter", "rivals"},
	{"no_fence", "", "holder-stopped"}, // see startPostgres
	// The next three have no patch. They make jobs read a counter without presenting their
	// token; see count in counter.go.
	{"no_claim_file", "", "counter-file"},
	{"no_claim_postgres", "", "counter-postgres"},
	{"no_claim_s3", "", "counter-s3"},
}

// whoMutant is the mutant that must cause a wrong answer from `lockaudit who`.
const whoMutant = "trail_begins_holds_late"

// livenessMutants must cost a job its lock, or leave a key taken. All other mutants must
// break safety.
var livenessMutants = []string{"no_hedged_request", "no_adoption"}

func chooseMutants(names string) (chosen []mutant) {
	if names == "all" {
		return slices.DeleteFunc(mutants, func(m mutant) bool { return !slices.Contains(faultNames(), m.fault) })
	}
	for _, name := range strings.FieldsFunc(names, func(r rune) bool { return r == ',' }) {
		i := slices.IndexFunc(mutants, func(m mutant) bool { return m.name == name })
		if i < 0 {
			fail("there is no mutant %q; tests/gate/mutants.go lists them", name)
		}
		chosen = append(chosen, mutants[i])
	}
	return
}

// plant builds the faulty program, and returns its path.
func (m mutant) plant() string {
	if m.program == "" {
		return ""
	}
	target := "tests/gate/planted/" + m.name + "/" + m.program
	must(output(exec.Command("make", "-s", "-C", built(""), target)))
	return built(target)
}
