// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"os"
	"syscall"
)

// isOursOrRoots reports whether the file belongs to this user or to root.
func isOursOrRoots(about os.FileInfo) bool {
	status, ok := about.Sys().(*syscall.Stat_t)
	return ok && (status.Uid == 0 || int(status.Uid) == os.Geteuid())
}
