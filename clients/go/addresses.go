// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	addressesMax  = 16
	savedBytesMax = 16384
)

var hostAndPort = regexp.MustCompile(`^(?:[\w.-]{1,255}|\[[0-9A-Fa-f:.]{1,253}\]):(\d{1,5})$`)

// A startingPoint says where a new client looks for the arbiters (L1).
type startingPoint struct {
	addresses []string // either a single "unix:PATH", or https URLs
	isRandom  bool     // begin at a random address, and not at the first one
	fallback  []string // the addresses of the setting store; nil if the list is fixed
}

func (c Config) startingPoint() (found startingPoint, err error) {
	var file configFile
	store := cmp.Or(c.Store, os.Getenv("HOLDFAST_STORE"))
	if !strings.HasPrefix(store, "unix:") {
		if file, err = readConfigFile(c.path()); err != nil {
			return found, err
		}
	}
	store = cmp.Or(store, string(file.Store))
	found.addresses, err = c.parseStore(store)
	if err != nil || strings.HasPrefix(store, "unix:") || file.StoreOrder == "listed" {
		return found, err
	}
	if file.StoreOrder != "" && file.StoreOrder != "random" {
		return found, newError(ErrConfig, "%s: store_order must be one of: random, listed", c.path())
	}
	found.isRandom = true
	if store == string(file.Store) {
		found.fallback = found.addresses
		if saved := readSavedArbiters(c.path()+".arbiters", store); saved != nil {
			found.addresses = saved
		}
	}
	return found, nil
}

// parseArbiters returns the URLs for a list "HOST:PORT,...", or nil if it has another form. It
// leaves out repeated addresses, so that no arbiter counts twice for a majority (L11).
func parseArbiters(list string) []string {
	if strings.Count(list, ",") >= addressesMax {
		return nil
	}
	var urls []string
	for address := range strings.SplitSeq(list, ",") {
		match := hostAndPort.FindStringSubmatch(address)
		if match == nil {
			return nil
		}
		if port, err := strconv.ParseUint(match[1], 10, 16); err != nil || port == 0 {
			return nil
		}
		if url := "https://" + address; !slices.Contains(urls, url) {
			urls = append(urls, url)
		}
	}
	return urls
}

// readSavedArbiters returns the URLs that the tools have saved for this value of the setting
// store, or nil if the file is missing or unusable.
func readSavedArbiters(path, store string) []string {
	about, err := os.Stat(path)
	if err != nil || !about.Mode().IsRegular() || about.Size() > savedBytesMax {
		return nil
	}
	text, err := os.ReadFile(path)
	lines := strings.Split(string(text), "\n")
	if err != nil || len(lines) < 3 || lines[0] != store {
		return nil
	}
	return parseArbiters(lines[1])
}
