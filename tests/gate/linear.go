// SPDX-License-Identifier: Apache-2.0

package main

// The second checker: Porcupine checks linearizability, using only what the clients saw.

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// The model represents a hold as two operations, its beginning and its end. The beginning
// takes effect at some time during the call that acquired the hold. The end takes effect no
// sooner than the holder stops relying on the hold.
type lockInput struct {
	hold
	ends bool
}

type lockState struct {
	holders []hold // in the order of their tokens
	token   int64
}

var lockModel = porcupine.Model{
	Init: func() any { return lockState{} },
	Step: func(state, input, _ any) (bool, any) {
		s, in := state.(lockState), input.(lockInput)
		if in.ends {
			rest := slices.DeleteFunc(slices.Clone(s.holders), func(h hold) bool { return h == in.hold })
			return len(rest) < len(s.holders), lockState{rest, s.token}
		}
		next := lockState{append(slices.Clone(s.holders), in.hold), in.Token}
		if len(s.holders) == 0 {
			return in.Token > s.token || in.Token == s.token && in.Mode == "shared", next
		}
		return in.Mode == "shared" && s.holders[0].Mode == "shared" && in.Token >= s.token, next
	},
	Equal: func(a, b any) bool {
		return a.(lockState).token == b.(lockState).token && slices.Equal(a.(lockState).holders, b.(lockState).holders)
	},
}

type register struct{ mark, value int64 }

// registerModel describes the fenced register in PostgreSQL, which refuses a token below
// the highest that it has accepted. A write that got no answer may never have happened. So
// askPorcupine gives it an infinite return time, which lets Porcupine order it after all
// other writes.
var registerModel = porcupine.Model{
	Init: func() any { return register{} },
	Step: func(state, input, _ any) (bool, any) {
		s, w := state.(register), input.(event)
		if w.Token < s.mark {
			return w.Answer != "accepted", s
		}
		return w.Answer == "unknown" || w.Answer == "accepted" && w.Before == s.value, register{w.Token, w.Value}
	},
}

func askPorcupine(events []event) *finding {
	locks, registers := map[string][]porcupine.Operation{}, map[string][]porcupine.Operation{}
	trusted, writes := trust(events), map[int64]event{}
	for _, e := range events {
		if e.isGrant() {
			until := max(trusted[e.hold], e.From)
			locks[e.Key] = append(locks[e.Key],
				porcupine.Operation{Input: lockInput{e.hold, false}, Call: e.From, Return: e.At},
				porcupine.Operation{Input: lockInput{e.hold, true}, Call: until, Return: max(until, e.At) + 1})
		} else if e.What == "write" {
			writes[e.Value] = e
		}
	}
	for _, w := range writes {
		if w.Answer == "unknown" {
			w.At = math.MaxInt64
		}
		registers[w.Key] = append(registers[w.Key], porcupine.Operation{Input: w, Call: w.From, Return: w.At})
	}
	if found := linearize("lock", lockModel, locks); found != nil {
		return found
	}
	return linearize("fenced register", registerModel, registers)
}

func linearize(name string, model porcupine.Model, byKey map[string][]porcupine.Operation) *finding {
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		result, info := porcupine.CheckOperationsVerbose(model, byKey[key], time.Minute)
		if result == porcupine.Unknown {
			fail("Porcupine could not decide on %s within a minute", key)
		}
		if result == porcupine.Illegal {
			found := &finding{Key: key, Text: "no " + name + " behaves like this", At: byKey[key][0].Call}
			for _, i := range slices.Concat(info.PartialLinearizations()[0]...) {
				found.At = max(found.At, byKey[key][i].Call)
			}
			return found
		}
	}
	return nil
}
