// SPDX-License-Identifier: Apache-2.0

package holdfast

import "golang.org/x/sys/unix"

// now reads CLOCK_BOOTTIME, which keeps running while the machine is suspended
// (S6). The monotonic clock of package time stands still then, so a lease would seem to last
// longer than it does.
func now() instant {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("holdfast: cannot read CLOCK_BOOTTIME: " + err.Error())
	}
	return instant(t.Nano())
}
