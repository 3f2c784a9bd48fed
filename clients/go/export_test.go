// SPDX-License-Identifier: Apache-2.0

package holdfast

import "time"

var PeriodStart = periodStart

func (c *Client) SetWallClock(clock func() time.Time) { c.wallClock = clock }

// AddArbiter makes the fake the last of the client's arbiters.
func (c *Client) AddArbiter(fake *FakeArbiter) {
	c.transport.arbiters.endpoints = append(c.transport.arbiters.endpoints, fake.Client(nil).transport.arbiters.endpoints...)
}
