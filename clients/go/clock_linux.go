// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"time"

	"golang.org/x/sys/unix"
)

// An instant is a reading of CLOCK_BOOTTIME, which keeps running while the machine is suspended
// (S6). The monotonic clock of package time stands still then, so a lease would seem to last
// longer than it does.
type instant time.Duration

func now() instant {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("holdfast: cannot read CLOCK_BOOTTIME: " + err.Error())
	}
	return instant(t.Nano())
}

func (t instant) add(d time.Duration) instant       { return t + instant(d) }
func (t instant) sub(earlier instant) time.Duration { return time.Duration(t - earlier) }

func milliseconds(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
