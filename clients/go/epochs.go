// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const (
	storesMax  = 32
	epochShift = 48 // the bits of a token below its epoch
)

var storeAndEpoch = regexp.MustCompile(`^([0-9a-f]{32})=([1-9]\d{0,4})$`)

type storeEpoch struct {
	store string
	epoch int64
}

// An epochMemory has the highest epoch of each store that this client or the tools of its host
// have had a grant from (S13). It is safe for concurrent use.
type epochMemory struct {
	files  epochFiles
	saving sync.Mutex // not mu, because a renewal must not wait for a disk

	mu    sync.Mutex
	known []storeEpoch // the one that was raised last comes first
}

// learn remembers the epoch of an answer, if that is a grant and names its store.
func (m *epochMemory) learn(got *answer) {
	entry := fmt.Sprintf("%s=%d", got.StoreID, got.Token>>epochShift)
	if !m.raise(entry) {
		return
	}
	m.saving.Lock()
	defer m.saving.Unlock()
	if saved := mergeEpochs(m.files.read()); saved.raise(entry) {
		m.files.write(saved.entries())
	}
}

// raise remembers an entry "STORE=EPOCH", unless it is damaged or nothing new. It reports
// whether it has done so.
func (m *epochMemory) raise(entry string) bool {
	match := storeAndEpoch.FindStringSubmatch(entry)
	if match == nil {
		return false
	}
	epoch, err := strconv.ParseInt(match[2], 10, 16)
	if err != nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	isSame := func(each storeEpoch) bool { return each.store == match[1] }
	if at := slices.IndexFunc(m.known, isSame); at >= 0 && m.known[at].epoch >= epoch {
		return false
	}
	m.known = slices.Insert(slices.DeleteFunc(m.known, isSame), 0, storeEpoch{match[1], epoch})
	m.known = m.known[:min(len(m.known), storesMax)]
	return true
}

// header returns the value of Holdfast-Epochs. It reads the file each time, so that a program that
// runs for months learns from the jobs of its host, and forgets a wrong file once that is removed.
func (m *epochMemory) header() string {
	return strings.Join(mergeEpochs(append(m.entries(), m.files.read()...)).entries(), ",")
}

// mergeEpochs keeps the highest valid entry of each store. The first stores are preferred.
func mergeEpochs(entries []string) *epochMemory {
	var all epochMemory
	for _, entry := range slices.Backward(entries) {
		all.raise(entry)
	}
	return &all
}

func (m *epochMemory) entries() (entries []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, each := range m.known {
		entries = append(entries, fmt.Sprintf("%s=%d", each.store, each.epoch))
	}
	return entries
}
