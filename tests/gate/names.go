// SPDX-License-Identifier: Apache-2.0

package main

// Two name servers, and the faults of names and addresses.

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

func (h *host) dnsName() string { return h.name + ".gate.test" }

// renumber gives the host's name a new address, and the old address stops answering. The
// gate itself, the proxy and etcd's peers use h.ip, which does not change.
func (h *host) renumber() {
	own := int32(net.ParseIP(h.ip).To4()[3])
	old := h.named.Load()
	next := own + hostsMax*(1+old/hostsMax%6)
	must(h.run("ip", "address", "add", fmt.Sprintf("192.0.2.%d/32", next), "dev", "net0"))
	h.named.Store(next)
	if old != 0 {
		must(h.run("ip", "address", "del", fmt.Sprintf("192.0.2.%d/32", old), "dev", "net0"))
		note("%s moves to 192.0.2.%d", h.dnsName(), next)
	}
}

func (c *cluster) startNameServers() {
	named := append(c.servers(), c.proxy)
	for _, h := range named {
		h.renumber()
	}
	resolver := "search .\noptions timeout:2\n"
	for _, h := range c.nameServers {
		resolver += "nameserver " + h.ip + "\n"
		h.do(func() { go serveNames(must(net.ListenPacket("udp4", h.ip+":53")), named) })
	}
	for name, text := range map[string]string{"resolv.conf": resolver, "nsswitch.conf": "hosts: dns\n"} {
		check(os.WriteFile("/run/etc/"+name, []byte(text), 0o644))
	}
	// Use an overlay, not a bind mount: resolv.conf may be a link into /run, which is
	// hidden by now.
	check(unix.Mount("gate", "/etc", "overlay", unix.MS_RDONLY, "lowerdir=/run/etc:/etc"))
}

// serveNames answers questions for A records (RFC 1035). All others get an empty answer.
func serveNames(socket net.PacketConn, named []*host) {
	const header = 12
	for query := make([]byte, 512); ; {
		_, from, err := socket.ReadFrom(query)
		check(err)
		question := query[header : header+bytes.IndexByte(query[header:], 0)+5]
		reply := slices.Concat(query[:2], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, question)
		for _, h := range named {
			if string(question) == fmt.Sprintf("%c%s\x04gate\x04test\x00\x00\x01\x00\x01", len(h.name), h.name) {
				reply[7] = 1 // the number of answers
				reply = append(reply, 0xc0, header, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 192, 0, 2, byte(h.named.Load()))
			}
		}
		socket.WriteTo(reply, from)
	}
}

// startWithBadNames restarts an arbiter and starts a new job while DNS is faulty, and waits
// until the running jobs have connected again.
func (c *cluster) startWithBadNames() {
	c.restartArbiter(pick(c.random, c.arbiters))
	c.victimJob(steadyTTL)
	c.victim.signalAll(unix.SIGKILL)
	c.awaitLongJobs(now())
}

// nameServerDead cuts off the first of the two name servers.
func nameServerDead(c *cluster) {
	c.oneWay(c.nameServers[:1], c.hosts, cut)
	c.startWithBadNames()
}

func namesSlow(c *cluster) {
	c.oneWay(c.nameServers, c.hosts, link{delay: between(c.random, 0.5, 1.5)})
	c.startWithBadNames()
}

// namesDead cuts off both name servers, and makes the arbiters connect to etcd again.
func namesDead(c *cluster) {
	c.oneWay(c.nameServers, c.hosts, cut)
	from := now()
	for _, a := range c.arbiters {
		c.sever(a)
		c.awaitGrant(a)
	}
	c.awaitLongJobs(from)
}

// addressesChanged moves every server to a new address, so that none of the addresses known
// at the start is left.
func addressesChanged(c *cluster) {
	for _, m := range c.members {
		m.renumber()
	}
	c.settle()
	for _, h := range append(only(c.proxy), c.arbiters...) {
		h.renumber()
	}
	c.awaitLongJobs(now())
}
