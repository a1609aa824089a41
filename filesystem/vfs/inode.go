package vfs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/extents"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// inode is the in-memory state of an inode that is open on this volume or has uncommitted bytes.
type inode struct {
	t   *inodeTable
	ino honeyant.Ino

	write syncx.Turn // serializes writes, truncations, copies and appends; held across I/O
	reg   syncx.Turn // serializes registering and deregistering the open

	refs  int // calls, Files and writebacks that use it; guarded by inodeTable.mu
	opens int // Files; guarded by inodeTable.mu
	mappedUse

	pins    atomic.Int32  // those of its Files that stand for a Pin
	writers atomic.Int32  // Files that are open for writing
	shuts   atomic.Uint32 // rises when those may no longer write; see Owners

	scarce atomic.Bool  // space under its policy was scarce at the last write
	staged atomic.Int64 // bytes at its start that its quota does not count yet
	yields atomic.Bool  // it is an upload; see claim.go
	filled atomic.Int64 // claim.filled of the last write

	closedAfter atomic.Uint64 // the last mark before a writer closed it; see syncMarks

	mu sync.Mutex // guards what follows

	// Cached metadata.
	attr      honeyant.Attr
	known     bool      // attr is valid
	checked   time.Time // send time of the last request that confirmed attr
	forgotten time.Time // requests sent before this confirm nothing
	ext       extents.Cache
	changes   changeCounts
	policy    policyAt
	parent    honeyant.Ino // where this volume created it, for its policy; 0 if unknown
	name      string       // the name it was created with
	// The leader made it, and will probably make the next change too, which waits for the journal.
	flushEarly bool
	orphaned   bool // unlinked and not open here: its bytes do not matter
	temporary  bool // this volume made it without a name, or removed its last

	// What the leader knows of its use.
	registered *session.Session // the session under which it is registered as open
	counted    int              // opens counted by that session
	locks      int              // nonzero if a lock was requested since it was opened

	// Written bytes whose writeback has not started.
	dirty       DirtyRuns
	dirtyBytes  int64
	dirtyLeased bool          // written under an exclusive lease
	expected    meta.Content  // see expect.go
	authors     fence.Authors // of all uncommitted bytes
	dirtySince  time.Time
	lastWrite   honeyant.Time
	killPriv    bool
	entrusted   bool  // not all its writes so far were handover.Repeated
	timesSet    bool  // the times were set after the last dirty byte was written
	deferred    bool  // closed with dirty bytes, which hold a reference
	streamEnd   int64 // end of the last full run that was written back, or -1

	log     *syncLog     // may be nil
	spent   *syncLog     // its log when it was deleted as a rollback journal
	syncs   *syncHistory // nil before the first sync
	logLost bool         // a replay may still change the file

	queue       writebackQueue
	settingAttr bool // see noteContent
}

// inodeTable has the inodes that are in memory, and what they need to keep their metadata current.
// It is safe for concurrent use.
type inodeTable struct {
	o      *Options
	client *client
	link   *session.Link
	state  *metacache.State
	fences *fence.Table
	losses *lossLog
	steps  writebackSteps // of each inode's queue; set by the writer

	mappings    mappings
	lockArrived atomic.Pointer[time.Time] // when the leader last granted a lock

	mu    *syncx.SpinMutex // the volume's lock; guards the maps, and each inode's refs and opens
	byIno map[honeyant.Ino]*inode
	wrote map[honeyant.Ino]*inode // includes all with uncommitted bytes; see written
}

// hold finds or creates the inode's state, and takes a reference that release drops.
func (t *inodeTable) hold(ino honeyant.Ino) *inode {
	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.byIno[ino]
	if in == nil {
		in = &inode{t: t, ino: ino, write: syncx.New(1), reg: syncx.New(1), streamEnd: -1}
		in.queue = writebackQueue{steps: &t.steps, mu: &in.mu}
		t.byIno[ino] = in
	}
	in.refs++
	return in
}

// peek is hold, but returns nil if the inode has no state.
func (t *inodeTable) peek(ino honeyant.Ino) *inode {
	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.byIno[ino]
	if in != nil {
		in.refs++
	}
	return in
}

// retain takes another reference.
func (in *inode) retain() {
	in.t.mu.Lock()
	defer in.t.mu.Unlock()
	in.refs++
}

// release drops a reference. The last one discards the state.
func (in *inode) release() {
	in.t.mu.Lock()
	defer in.t.mu.Unlock()
	in.refs--
	if in.refs == 0 {
		delete(in.t.byIno, in.ino)
		delete(in.t.wrote, in.ino)
	}
}

// all lists the inodes by number, which is their order of creation. Writing them back in that
// order packs files of the same age into the same chunks.
func (t *inodeTable) all() []*inode { return t.sorted(t.byIno) }

// written is all for the inodes with uncommitted bytes. Its cost does not follow the open files.
func (t *inodeTable) written() []*inode {
	return slices.DeleteFunc(t.sorted(t.wrote), func(in *inode) bool {
		in.mu.Lock()
		defer in.mu.Unlock()
		if _, any := in.unflushed(); any {
			return false
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.wrote[in.ino] == in {
			delete(t.wrote, in.ino)
		}
		return true
	})
}

// noteWritten lists the inode for written. in.mu is held.
func (in *inode) noteWritten() {
	in.t.mu.Lock()
	defer in.t.mu.Unlock()
	in.t.wrote[in.ino] = in
}

func (t *inodeTable) sorted(of map[honeyant.Ino]*inode) []*inode {
	t.mu.Lock()
	all := make([]*inode, 0, len(of))
	for _, in := range of {
		all = append(all, in)
	}
	t.mu.Unlock()
	slices.SortFunc(all, func(a, b *inode) int { return cmp.Compare(a.ino, b.ino) })
	return all
}

// fresh reports whether the cached state may be used without asking the leader. It is the only
// place that decides this (V5). The state is fresh under a lease, or for FlushInterval after the
// leader confirmed it, while the session lives and no lock has arrived. in.mu is held.
func (in *inode) fresh() bool {
	if in.current() {
		return true
	}
	arrived := in.t.lockArrived.Load()
	recent := time.Since(in.checked) < in.t.o.FlushInterval && (arrived == nil || in.checked.After(*arrived))
	return in.known && (recent && !in.t.link.Current().Over() || in.t.state.SharedAt(in.ino, in.attr.Version))
}

// current reports whether the cached state is that of an exclusive lease. It compares versions:
// others may have changed the file before the lease was taken. in.mu is held.
func (in *inode) current() bool { return in.known && in.t.state.HoldsAt(in.ino, in.attr.Version) }

// learn caches attributes from the reply to a request made at the time sent. A newer Version drops
// the cached extents. in.mu is held.
func (in *inode) learn(a honeyant.Attr, sent time.Time) {
	if in.known && a.Version < in.attr.Version {
		return // a newer reply arrived first
	}
	if !in.known || a.Version > in.attr.Version {
		in.ext.Reset()
	}
	in.attr, in.known = a, true
	if sent.After(in.checked) && sent.After(in.forgotten) {
		in.checked = sent
	}
}

// unflushed returns the end offset of the uncommitted bytes, and whether there are any. in.mu is
// held.
func (in *inode) unflushed() (end uint64, any bool) {
	end = uint64(in.dirty.End())
	any = len(in.dirty) > 0
	for _, w := range in.queue.list {
		end = max(end, uint64(w.runs.End()))
		any = true
	}
	return end, any
}

// commitUnderway reports whether a commit is in progress. in.mu is held.
func (in *inode) commitUnderway() bool {
	return slices.ContainsFunc(in.queue.list, func(w *writeback) bool { return w.state == committing })
}

// size returns the size as this node sees it. in.mu is held.
func (in *inode) size() int64 {
	end, _ := in.unflushed()
	return int64(max(end, in.attr.Size))
}

// merged returns a as it will be once the uncommitted bytes are committed. in.mu is held.
func (in *inode) merged(a honeyant.Attr) honeyant.Attr {
	end, any := in.unflushed()
	if !any {
		return a
	}
	a.Size = max(a.Size, end)
	if !in.timesKept() {
		in.touch(&a)
	}
	pending, killPriv := in.dirtyBytes, in.killPriv
	for _, w := range in.queue.list {
		pending += w.bytes
		killPriv = killPriv || w.killPriv
	}
	if killPriv { // as the commit will
		if a.Mode&0o010 != 0 {
			a.Mode &^= honeyant.ModeSetgid
		}
		a.Mode &^= honeyant.ModeSetuid
	}
	a.Blocks = min(a.Blocks+uint64(pending+511)/512, max(a.Blocks, (a.Size+511)/512))
	return a
}

// touch sets the times in a to roughly what the commit of the dirty bytes will set. in.mu is held.
func (in *inode) touch(a *honeyant.Attr) {
	if in.dropsDate(a.Mtime) {
		a.Mtime = in.lastWrite
	} else {
		a.Mtime = record.AdvanceMtime(a.Mtime, in.lastWrite)
	}
	if a.Ctime.Before(a.Mtime) || in.dropsDate(a.Ctime) {
		a.Ctime = a.Mtime
	}
}

// dropsDate reports whether that commit will replace a date because it lies in the future. in.mu
// is held.
func (in *inode) dropsDate(date honeyant.Time) bool {
	return in.lastWrite.Before(date) && record.MtimeInFuture(date, in.lastWrite, honeyant.TimeOf(time.Now()))
}

// timesKept reports whether committing the uncommitted bytes leaves the times unchanged. in.mu is
// held.
func (in *inode) timesKept() bool {
	for _, w := range in.queue.list {
		if !w.keepTimes {
			return false
		}
	}
	return in.timesSet || len(in.dirty) == 0
}

// recordLoss records a loss of the file, which each File then reports once. Call it before waking
// those who wait for the lost data (V9). in.mu is held.
func (in *inode) recordLoss(l session.Loss) {
	l.Ino, l.Dir, l.Name = in.ino, in.parent, in.name
	in.changes.number++
	in.changes.growth = 0
	in.t.losses.record(l)
}

// isOpen reports whether the inode has an open File on this volume.
func (t *inodeTable) isOpen(ino honeyant.Ino) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.byIno[ino]
	return in != nil && in.opens > 0
}

// peekLocked returns the inode's state with in.mu held, or nil if it has none. done releases it.
func (t *inodeTable) peekLocked(ino honeyant.Ino) (in *inode, done func()) {
	if in = t.peek(ino); in == nil {
		return nil, func() {}
	}
	in.mu.Lock()
	return in, func() {
		in.mu.Unlock()
		in.release()
	}
}

func (in *inode) object() string { return fmt.Sprintf("inode %d", in.ino) }

// newest returns a, or the cached attributes if they are newer: local writes may have been
// committed while the reply was in flight. in.mu is held.
func (in *inode) newest(a honeyant.Attr) honeyant.Attr {
	if in.known && in.attr.Version > a.Version {
		return in.attr
	}
	return a
}

// lockWriter acquires in.write, waiting at most Options.Deadline.
func (in *inode) lockWriter(ctx context.Context) error {
	select {
	case in.write <- struct{}{}: // usually free, so avoid starting a timer
		return nil
	default:
	}
	ctx, cancel := in.t.o.within(ctx)
	defer cancel()
	return in.write.Take(ctx)
}

// unstored returns how many bytes are not stored yet.
func (in *inode) unstored() (n int64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, w := range in.queue.list {
		n += w.bytes
	}
	return n + in.dirtyBytes
}

// policyAt is a cached policy with its expiry. A stale policy only misplaces chunks, and healing
// corrects missing or surplus copies.
type policyAt struct {
	policy honeyant.Policy
	until  time.Time
	stamp  uint64 // see policies.stamp
}
