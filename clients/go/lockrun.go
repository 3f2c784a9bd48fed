// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"os"
	"strconv"
	"strings"
)

// lockrunSession returns the session in which a lockrun above this process has got the key, or "".
// Each lockrun replaces the variables for its job, but still has the outer ones itself. So this
// also reads the environments of our ancestors, for as long as /proc shows them.
func lockrunSession(key string) string {
	environment, parent := os.Environ(), strconv.Itoa(os.Getppid())
	for {
		switch valueAfter("LOCK_KEY=", environment) {
		case "":
			return ""
		case key:
			return valueAfter("LOCK_SESSION=", environment)
		}
		environment = readProc(parent, "environ", "\x00")
		parent = valueAfter("PPid:\t", readProc(parent, "status", "\n"))
	}
}

// readProc returns the entries in a file of a process, or nil if it cannot be read.
func readProc(pid, name, separator string) []string {
	text, err := os.ReadFile("/proc/" + pid + "/" + name)
	if err != nil {
		return nil
	}
	return strings.Split(string(text), separator)
}

func valueAfter(prefix string, entries []string) string {
	for _, entry := range entries {
		if value, found := strings.CutPrefix(entry, prefix); found {
			return value
		}
	}
	return ""
}
