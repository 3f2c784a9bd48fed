// SPDX-License-Identifier: Apache-2.0

package holdfast

import "time"

// An instant is a reading of the clock for deadlines; see now.
type instant time.Duration

func (t instant) add(d time.Duration) instant       { return t + instant(d) }
func (t instant) sub(earlier instant) time.Duration { return time.Duration(t - earlier) }

func milliseconds(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
