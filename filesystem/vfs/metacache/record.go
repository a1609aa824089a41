package metacache

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/meta"
	keys "github.com/honeyant/honeyant/meta/record"
)

// record is a local change that the leader has not acknowledged yet.
type record struct {
	rec     meta.JournalRecord
	seq     uint64
	at      time.Time // when it was made; for a commit, when its oldest bytes were written
	bytes   int64
	touched []keys.Touched
	chunks  []honeyant.ChunkID
	lost    bool   // it will not be applied, and that is reported
	refused bool   // lost, and certainly not applied
	partial bool   // no Flush may end with it; see order.go
	awaited bool   // its caller waits for the leader
	request uint64 // the program's call that may still await a reply, or 0

	repeated bool // an earlier process made it, for a call that is handover.Repeated

	premise *meta.Premise // nil if an earlier process made it
	origin  Origin
	fenced  bool  // it relied on a lock, a tree or a name that is lost
	aside   bool  // so it has been rewritten; see aside.go
	copy    *Copy // if set, it changes that file instead
	bulk    bool  // if it changes a name: as part of a long run
	linked  bool  // it renames a file that has other names too
	skipped bool  // it had a conflict, and did not leave the versions in touched
}

// Origin is what a change may have relied on.
type Origin struct {
	Authors fence.Authors
	Tree    honeyant.TreeID
}

// applied reports whether an acknowledged record has changed the inodes that it touched.
func (r *record) applied() bool { return !r.lost && !r.skipped && !r.aside && r.copy == nil }
