package vfs

// Bytes that are only in this machine's memory are lost if it stops. Once that lasts longer than
// promise 3 allows, people must be able to find out.

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
)

// Unstored is a file with accepted bytes that are only in this machine's memory, and late.
type Unstored struct {
	Ino   honeyant.Ino
	Dir   honeyant.Ino // where it was last seen, or 0
	Name  string
	Bytes int64
	Since time.Time // when the oldest were written
	Why   error
	// Stalled means that storing has failed. Otherwise it is only slow.
	Stalled bool
}

var (
	errSlowStores = errors.New("its stores are slow or do not answer")
	errSlowLeader = errors.New("the leader has not taken its new bytes yet")
)

// Unstored lists those files, the oldest first. A slow link may take a quarter of Options.Deadline,
// so a file whose upload has not failed is late only after a third.
func (v *Volume) Unstored() (list []Unstored) {
	for _, in := range v.inodes.written() {
		f := unstoredOf(in)
		late := v.o.Deadline / 3
		if f.Stalled {
			late = metacache.MostLate * v.o.FlushInterval
		}
		if f.Bytes == 0 || time.Since(f.Since) <= late {
			continue
		}
		if dir, name := v.client.names.of(in.ino); name != "" {
			f.Dir, f.Name = dir, name
		}
		list = append(list, f)
	}
	slices.SortStableFunc(list, func(a, b Unstored) int { return a.Since.Compare(b.Since) })
	return list
}

// unstoredOf describes a file's writebacks, if they still matter.
func unstoredOf(in *inode) (f Unstored) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.orphaned || len(in.queue.list) == 0 || in.queue.list[0].told {
		return f
	}
	first := in.queue.list[0]
	f = Unstored{Ino: in.ino, Dir: in.parent, Name: in.name, Bytes: in.dirtyBytes, Since: first.since, Why: errSlowLeader}
	for _, w := range in.queue.list {
		f.Bytes += w.bytes
	}
	if first.storing.Load() {
		f.Why = errSlowStores
	}
	l := first.failingLane()
	if l != nil {
		f.Why = cmp.Or(l.lastFailure(), f.Why)
	}
	f.Stalled = l != nil || first.stuck
	return f
}
