package nfs

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/setting"
)

// Before a client gets something that excludes others, the colony records it. Only a client with a
// record may reclaim such state, at any node, and only such clients are waited for after a restart.
// A plain open excludes nobody, so it needs neither a record nor a grace period. From format
// level 2 on, the leader keeps the locks themselves and judges each reclaim (package filelock).

type heldKinds uint32

const (
	holdsLocks heldKinds = 1 << iota
	holdsDenials
)

type record struct {
	name  uint64
	node  honeyant.NodeID
	holds heldKinds
}

const (
	recordsSetting = "nfs.clients"
	recordSize     = 16
	// settingDeadline bounds reading and changing a setting of the colony.
	settingDeadline = 30 * time.Second
)

// grace is the time after a start in which clients reclaim their state. Server.mu guards it.
type grace struct {
	names   []uint64             // of the clients that had a record at the start
	awaited map[uint64]heldKinds // those that have not finished reclaiming
	allBack chan struct{}        // closed when awaited is empty
	over    chan struct{}        // closed when what nobody reclaimed is released
	holds   heldKinds            // what cannot be granted yet
}

// updateSetting changes a setting within settingDeadline.
func (s *Server) updateSetting(ctx context.Context, name string, change func([]byte) []byte) error {
	ctx, cancel := context.WithTimeout(ctx, settingDeadline)
	defer cancel()
	return setting.Update(ctx, s.o.Settings, name, func(old []byte) ([]byte, error) { return change(old), nil })
}

func (s *Server) updateRecords(ctx context.Context, change func([]record) []record) error {
	return s.updateSetting(ctx, recordsSetting, func(value []byte) []byte {
		var list []record
		for d := (decoder{value}); len(d.b) >= recordSize; {
			list = append(list, record{d.uint64(), honeyant.NodeID(d.uint32()), heldKinds(d.uint32())})
		}
		list = change(list)
		var e encoder
		for _, r := range list[max(0, len(list)-limit.MaxSetting/recordSize):] { // nodes that died leave old ones
			e.uint64(r.name)
			e.words(uint32(r.node), uint32(r.holds))
		}
		return e.b
	})
}

// forget removes the records of clients, unless they have moved to another node. It reports whether
// any has.
func (s *Server) forget(ctx context.Context, names ...uint64) (moved bool, err error) {
	if len(names) == 0 {
		return false, nil
	}
	named := func(r record) bool { return slices.Contains(names, r.name) }
	err = s.updateRecords(ctx, func(list []record) []record {
		list = slices.DeleteFunc(list, func(r record) bool { return r.node == s.o.Node && named(r) })
		moved = slices.ContainsFunc(list, named)
		return list
	})
	return moved, err
}

// mayHold checks that the client may take or reclaim state of this kind now, and records it.
func (c *compound) mayHold(what heldKinds, reclaim bool) error {
	s, cl := c.s, c.client
	s.mu.Lock()
	reclaimed, recorded, blocked := cl.reclaimed, cl.recorded, s.grace.holds&what != 0
	s.mu.Unlock()
	switch {
	case reclaim && reclaimed:
		return errNoGrace
	case !reclaim && (blocked || !reclaimed):
		return errGrace
	case recorded&what != 0:
		return nil
	}
	refused := false
	err := s.updateRecords(c.ctx, func(list []record) []record {
		i := slices.IndexFunc(list, func(r record) bool { return r.name == cl.name })
		switch refused = reclaim && i < 0 && what != holdsLocks; {
		case i >= 0:
			list[i] = record{cl.name, s.o.Node, list[i].holds | what}
		case !refused:
			list = append(list, record{cl.name, s.o.Node, what})
		}
		return list
	})
	if err != nil {
		return err
	}
	if refused {
		return errNoGrace
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	cl.recorded |= what
	return nil
}

func (c *compound) reclaimComplete() error {
	if oneFS := c.in.bool(); oneFS {
		return nil // only for migration
	}
	if again := c.endReclaims(); again {
		return errCompleteAlready
	}
	return nil
}

// endReclaims notes that the client has all its state back, and reports whether that was known.
func (c *compound) endReclaims() (again bool) {
	s, g := c.s, &c.s.grace
	s.mu.Lock()
	again = c.client.reclaimed
	c.client.reclaimed = true
	_, awaited := g.awaited[c.client.name]
	delete(g.awaited, c.client.name)
	last := awaited && len(g.awaited) == 0
	s.mu.Unlock()
	if last { // spare its next lock a retry
		close(g.allBack)
		select {
		case <-g.over:
		case <-time.After(cleanupDeadline):
		case <-c.ctx.Done():
		}
	}
	return again
}

func (s *Server) beginGrace(ctx context.Context) error {
	g := &s.grace
	*g = grace{awaited: map[uint64]heldKinds{}, allBack: make(chan struct{}), over: make(chan struct{})}
	err := s.updateRecords(ctx, func(list []record) []record {
		for _, r := range list {
			if r.node == s.o.Node {
				g.awaited[r.name] = r.holds
				g.holds |= r.holds
			}
		}
		return list
	})
	g.names = slices.Collect(maps.Keys(g.awaited))
	if len(g.awaited) == 0 {
		close(g.allBack)
	}
	return err
}

func (s *Server) runGrace() {
	select {
	case <-s.grace.allBack:
	case <-time.After(leaseTime):
	case <-s.ctx.Done():
		return
	}
	for !s.endGrace() {
		if wait.For(s.ctx, time.Second) != nil {
			return
		}
	}
	close(s.grace.over)
}

// endGrace gives up what was not reclaimed, and reports whether it could.
func (s *Server) endGrace() bool {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupDeadline)
	defer cancel()
	absent := slices.DeleteFunc(slices.Clone(s.grace.names), func(name uint64) bool {
		return s.clientsWhere(func(cl *client) bool { return cl.name == name && cl.recorded != 0 }) != nil
	})
	moved, err := s.forget(ctx, absent...)
	if err != nil {
		return false
	}
	for ino, list := range s.o.Inherited {
		s.unlockAll(ctx, ino, s.unclaimed(ino, list), moved)
		for _, l := range list {
			if l.Kind == filelock.Share {
				s.trimShares(ino, l.Owner, moved)
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.o.Inherited, s.grace.names, s.grace.holds = nil, nil, 0
	return true
}

// unclaimed returns the parts of inherited NFS locks that no client holds now.
func (s *Server) unclaimed(ino honeyant.Ino, inherited filelock.List) (rest filelock.List) {
	for _, l := range inherited {
		if l.OfClient() && l.Kind == filelock.Posix {
			l.Session = 0
			rest = append(rest, l)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, st := range s.files[ino] {
		for _, l := range st.locks {
			if _, err := rest.Unlock(0, l); err != nil {
				return nil // rather keep a lock too many
			}
		}
	}
	return rest
}
