// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package holdfast

import "time"

var clockStart = time.Now()

// now reads the monotonic clock of package time. That clock may stand still while the machine
// is suspended, which breaks rule S6. So other systems than Linux are only for development.
func now() instant { return instant(time.Since(clockStart)) }
