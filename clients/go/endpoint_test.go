// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// answerWithLoopback answers one DNS query over a stream (RFC 1035, 4.2.2). A query for an A
// record gets 127.0.0.1, and all others get an empty answer.
func answerWithLoopback(stream net.Conn) {
	defer stream.Close()
	var size uint16
	if binary.Read(stream, binary.BigEndian, &size) != nil {
		return
	}
	query := make([]byte, size)
	if _, err := io.ReadFull(stream, query); err != nil {
		return
	}
	const header, typeA = 12, 1
	nameEnd := header + slices.Index(query[header:], 0)
	reply := slices.Concat(query[:2], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, query[header:nameEnd+5])
	if query[nameEnd+2] == typeA {
		reply[7] = 1 // the number of answers
		reply = append(reply, 0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, 1)
	}
	stream.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...))
}

func TestTheLastIPAddressIsUsedWhileDNSFails(t *testing.T) {
	for _, fault := range []string{"refuses", "is silent"} {
		t.Run(fault, func(t *testing.T) {
			arbiter := newAnnouncer(t) // its certificate is also valid for example.com
			client := arbiter.follower(t, strings.Replace(arbiter.URL, "127.0.0.1", "example.com", 1))
			var isFaulty atomic.Bool
			var queries atomic.Int64
			endpoint := client.transport.arbiters.all()[0]
			endpoint.resolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
				queries.Add(1)
				if !isFaulty.Load() {
					ours, theirs := net.Pipe()
					go answerWithLoopback(theirs)
					return ours, nil
				}
				if fault == "is silent" {
					<-t.Context().Done()
				}
				return nil, errors.New("no name server")
			}}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			for _, isDown := range []bool{false, false, true, true} {
				isFaulty.Store(isDown)
				endpoint.reconnect()
				before := queries.Load()
				// The first attempt must work, because a renewal may have no time for a second.
				if _, err := endpoint.send(ctx, request{method: http.MethodGet, path: "quick"}, false); err != nil {
					t.Fatal(err)
				}
				if !isDown && queries.Load() == before {
					t.Fatal("a new connection did not ask DNS, although it works")
				}
			}
		})
	}
}
