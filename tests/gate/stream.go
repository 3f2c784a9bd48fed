// SPDX-License-Identifier: Apache-2.0

package main

// Records the grants and the ends of locks as etcd has committed them. They are read from
// etcd itself, so that a faulty arbiter cannot hide anything.

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"regexp"
	"sync"
	"sync/atomic"
	"time"
)

type stream struct {
	revision atomic.Int64 // all changes up to this revision are recorded
	cancel   func()
	running  sync.WaitGroup
	holds    map[string]event // the open holds, by their keys in etcd
}

type etcdEvent struct {
	Type string
	Kv   struct {
		Key, Value []byte
		Revision   int64 `json:"mod_revision,string"`
	}
}

var holdPath = regexp.MustCompile(`^/holdfast/kv/holdfast/(?:hold|share)/(.*?)(?://.*)?$`)

// follow records all changes after a revision, from whichever member has them.
func (c *cluster) follow(after int64) { c.followMembers(&c.stream, c.members, after) }

func (c *cluster) followMembers(s *stream, members []*host, after int64) {
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel, s.holds = cancel, map[string]event{}
	s.revision.Store(after)
	s.running.Go(func() {
		for i := 2; ctx.Err() == nil; i++ {
			c.watch(ctx, s, members[i%len(members)])
			time.Sleep(50 * time.Millisecond)
		}
	})
}

// watch records the changes that the member m reports. It returns when m has sent nothing
// for a second. For its second message, m gets three seconds.
func (c *cluster) watch(ctx context.Context, s *stream, m *host) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(time.Second, cancel)
	body := must(json.Marshal(object{"create_request": object{
		"key": []byte{0}, "range_end": []byte{0}, "start_revision": s.revision.Load() + 1}}))
	answer, err := c.admin.Do(must(http.NewRequestWithContext(ctx, "POST", "http://"+m.ip+":2379/v3/watch", bytes.NewReader(body))))
	if err != nil {
		return
	}
	defer answer.Body.Close()
	patience := 3 * time.Second // the member may have much to catch up on
	for lines := json.NewDecoder(answer.Body); ; patience = time.Second {
		var line struct{ Result struct{ Events []etcdEvent } }
		if lines.Decode(&line) != nil {
			return
		}
		silence.Reset(patience)
		for rest := line.Result.Events; len(rest) > 0; {
			n := 1
			for n < len(rest) && rest[n].Kv.Revision == rest[0].Kv.Revision {
				n++
			}
			s.take(rest[:n])
			rest = rest[n:]
		}
	}
}

// take records the changes of one revision: first the holds that have ended, then those
// that have begun.
func (s *stream) take(changes []etcdEvent) {
	revision := changes[0].Kv.Revision
	if last := s.revision.Load(); last != 0 && revision != last+1 {
		fail("etcd's watch went from revision %d to %d", last, revision)
	}
	for _, change := range changes {
		if e, ok := s.holds[string(change.Kv.Key)]; ok && change.Type == "DELETE" {
			e.What, e.Revision = "ended", revision
			record(e)
			delete(s.holds, string(change.Kv.Key))
		}
	}
	for _, change := range changes {
		path := holdPath.FindStringSubmatch(string(change.Kv.Key))
		if path == nil || change.Type == "DELETE" {
			continue
		}
		var value struct {
			Epoch                int64
			Grant, Session, Mode string
		}
		check(json.NewDecoder(bytes.NewReader(change.Kv.Value)).Decode(&value))
		e := event{Who: "store", What: "granted", Revision: revision, Grant: value.Grant,
			hold: hold{path[1], value.Mode, value.Epoch<<48 | revision, value.Session}}
		if _, ok := s.holds[path[0]]; ok {
			e.What = "handed-over"
		}
		s.holds[path[0]] = e
		record(e)
	}
	s.revision.Store(revision)
}

// catchUp waits until everything that is committed now is recorded.
func (c *cluster) catchUp() int64 {
	if c.shard != nil {
		revision := c.revision(c.shard)
		await("the recorder has all changes of the shard", func() bool { return c.shardStream.revision.Load() >= revision })
	}
	revision := c.revision(c.leader())
	await("the recorder has all changes", func() bool { return c.stream.revision.Load() >= revision })
	return revision
}
