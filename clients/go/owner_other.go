// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package holdfast

import "os"

// isOursOrRoots trusts no file, because the tools that write it run only on Linux.
func isOursOrRoots(os.FileInfo) bool { return false }
