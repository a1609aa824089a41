package fuse

import (
	"hash/maphash"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/syncx"
)

// rename(2) succeeds and changes nothing if both names refer to one file. The kernel checks that
// itself, by looking up one name after the other. If another node moves the file in between, the
// kernel finds it under both names, and the losing program sees a successful rename. Two workers
// that claim a job by renaming it would both get it.
//
// So when a rename looks up an inode that has one link but that the kernel knows under another
// name, it gets a stand-in node ID. The names then refer to two files, and the kernel sends the
// RENAME, which is refused. A directory needs a stand-in for a second reason: during a rename the
// kernel cannot move it from its old parent, and fails with ESTALE (__d_unalias in fs/dcache.c).
//
// Another program may look up the new name between the rename's two lookups. So a rename that
// involves the inode's previous name gets a stand-in too. And an inode that has moved twice may get
// one under both names, so there are two stand-ins, which alternate.
//
// /proc only spares other calls the stand-in: a thread whose system call is unknown counts as
// renaming. If it is not, its next request names the stand-in, which no volume knows, and fails
// with ESTALE. The kernel then looks up the path again, but only once. In that retry the thread
// gets a stand-in only for an inode that has moved since. A retry that names a directory's stand-in
// again comes through a descriptor, and is served as if it named the directory.

// Bits of a node ID that no inode number has.
const (
	standIn       = 1 << 62
	secondStandIn = 1 << 61 // only together with standIn; alone, it is innerRoot
)

// names remembers the name under which the kernel last learned of each inode. The table has a fixed
// size, so newer entries displace older ones. A rename that outlasts its entry is still exposed to
// the race above.
type names struct {
	seed      maphash.Seed
	movedDirs atomic.Uint64 // lookups that found a directory under a new name
	renaming  func(thread uint32) (names []string, known bool)
	volumes   volumesDir

	mu      syncx.SpinMutex // guards what follows
	known   [namesKnown]knownName
	retries [256]retry
	// displaced keeps entries for displacedFor. A rename of a cached name does not look it up.
	displaced map[honeyant.Ino]knownName
}

type knownName struct {
	ino   honeyant.Ino
	told  syncx.Instant
	name  uint32 // hash of directory and name
	base  uint32 // hash of the name alone
	at    kernelcache.Name
	isDir bool // valid once it has got a stand-in

	moved  syncx.Instant // when a lookup found it under a new name
	before uint32        // base until then
	left   syncx.Instant // told until then

	lent    uint32        // the last name that got a stand-in since then
	refused syncx.Instant // when a thread outside the PID namespace last got ESTALE for it
	lends   uint8         // counts such names
}

// retry records when a thread last got ESTALE from a stand-in.
type retry struct {
	thread uint32
	began  syncx.Instant
	dir    uint64 // the stand-in, if it is a directory's
}

// covers reports whether a thread's lookup may be the retry after an ESTALE that followed seen.
func (r retry) covers(thread uint32, seen syncx.Instant) bool {
	return r.thread == thread && r.began > seen && r.began.Age() < nameFor
}

const (
	namesKnown = kernelcache.Slots
	// nameFor exceeds the time from a rename's first lookup to its last, including waits for the
	// leader.
	nameFor = time.Minute
	// renameGap bounds the time that a rename needs to get from one lookup to the next. It is for
	// unknown calls, all of which pay for it with a retry.
	renameGap = 2 * time.Second
	// displacedFor covers a name's timeout, and then renameGap.
	displacedFor  = time.Second + renameGap
	mostDisplaced = 32 << 10 // as many as can have timeouts
)

func newNames() *names { return &names{seed: maphash.MakeSeed(), renaming: proc.RenameNames} }

// at returns the slot of an inode, which has its entry or is empty. n.mu is held.
func (n *names) at(ino honeyant.Ino) *knownName {
	k := &n.known[kernelcache.Slot(ino)]
	if k.ino == ino {
		return k
	}
	if k.ino != 0 && k.told.Age() < displacedFor && len(n.displaced) < mostDisplaced {
		if n.displaced == nil {
			n.displaced = map[honeyant.Ino]knownName{}
		}
		n.displaced[k.ino] = *k
	}
	*k = n.displaced[ino]
	delete(n.displaced, ino)
	return k
}

// sweep is due about once a second.
func (n *names) sweep() {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.displaced, func(_ honeyant.Ino, k knownName) bool { return k.told.Age() >= displacedFor })
	if len(n.displaced) == 0 {
		n.displaced = nil // a map never shrinks
	}
}

func (n *names) retryOf(thread uint32) *retry { return &n.retries[thread%uint32(len(n.retries))] }

func (n *names) hash(name string) uint32 { return uint32(maphash.String(n.seed, name)) }

// entry describes a name that the kernel is about to learn.
func (n *names) entry(ino, dir honeyant.Ino, name string) knownName {
	n.volumes.note(ino, dir, name)
	base := n.hash(name)
	return knownName{ino: ino, name: base ^ uint32(uint64(dir)*0x9e3779b97f4a7c15>>32), base: base,
		at: kernelcache.Name{Dir: dir, Name: name}, told: syncx.NowInstant()}
}

// tell records that the kernel has given an inode a name.
func (n *names) tell(ino, dir honeyant.Ino, name string) {
	e := n.entry(ino, dir, name)
	n.mu.Lock()
	defer n.mu.Unlock()
	*n.at(ino) = e
}

// found records that the kernel has found an inode under a name.
func (n *names) found(ino, dir honeyant.Ino, name string) {
	e := n.entry(ino, dir, name)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.at(ino).follow(e)
}

// follow updates k to e, and remembers the inode's last move.
func (k *knownName) follow(e knownName) {
	switch {
	case k.ino != e.ino:
		*k = e
	case k.name == e.name:
		k.told = e.told
	default:
		e.moved, e.before, e.left = e.told, k.base, k.told
		e.lends, e.refused = k.lends, k.refused
		*k = e
	}
}

// forget removes an inode whose name in the kernel is no longer known.
func (n *names) forget(ino honeyant.Ino) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if k := n.at(ino); k.ino == ino {
		*k = knownName{}
	}
}

// standIn returns the bits of the stand-in that a thread's lookup must return. If it needs none,
// standIn returns 0 and records that the kernel knows the inode under this name.
func (n *names) standIn(a *honeyant.Attr, dir honeyant.Ino, name string, thread uint32) uint64 {
	e := n.entry(a.Ino, dir, name)
	n.mu.Lock()
	k, r := *n.at(a.Ino), *n.retryOf(thread)
	if thread == 0 && k.refused > r.began {
		r = retry{began: k.refused}
	}
	single := k.ino == a.Ino && (a.IsDir() || a.Nlink == 1 && k.told.Age() < nameFor)
	moved := single && k.name != e.name
	if !moved {
		n.at(a.Ino).follow(e)
	}
	n.mu.Unlock()
	switch {
	case moved:
		if a.IsDir() {
			n.movedDirs.Add(1)
		}
		if !r.covers(thread, k.told) && n.mayRename(thread, name) {
			return n.lend(e, a.IsDir())
		}
		n.found(a.Ino, dir, name)
	case single && k.moved.Age() < nameFor:
		both, known := n.renaming(thread)
		if i := slices.Index(both, name); i >= 0 && n.hash(both[1-i]) == k.before {
			return n.lend(e, a.IsDir())
		}
		if !known && k.moved.Age() < renameGap && !r.covers(thread, k.left) {
			return n.lend(e, a.IsDir())
		}
	}
	return 0
}

func (n *names) mayRename(thread uint32, name string) bool {
	both, known := n.renaming(thread)
	return !known || slices.Contains(both, name)
}

// lend returns the bits of a stand-in that differs from the last one of another name.
func (n *names) lend(e knownName, isDir bool) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	k := n.at(e.ino)
	if k.ino != e.ino {
		return standIn
	}
	k.isDir = isDir
	if k.lent != e.name {
		k.lent = e.name
		k.lends++
	}
	if k.lends%2 == 0 {
		return standIn | secondStandIn
	}
	return standIn
}

// changed is called after a program has changed an inode through a name. It reports whether the
// kernel knows the inode under another name. The kernel may then have updated only a stand-in, so
// changed invalidates the attributes of the real inode.
func (fs *FS) changed(ino, dir honeyant.Ino, name string) (elsewhere bool) {
	e := fs.names.entry(ino, dir, name)
	fs.names.mu.Lock()
	k := *fs.names.at(ino)
	fs.names.mu.Unlock()
	elsewhere = k.ino == ino && (k.name != e.name || k.lent == e.name)
	if elsewhere {
		fs.cache.carry(fs.cache.Outdated(ino))
	}
	return elsewhere
}

func realNode(node uint64) uint64 {
	if node&standIn == 0 {
		return node
	}
	return node &^ (standIn | secondStandIn)
}

// admitStandIn handles a request that names a stand-in, and reports whether it has substituted the
// real inode. It does so for a rename that checks permissions, and for a directory's descriptor.
// Any other request fails, and the thread retries.
func (fs *FS) admitStandIn(h *gofuse.InHeader) bool {
	n, ino := fs.names, honeyant.Ino(realNode(h.NodeId))
	n.mu.Lock()
	k, r := *n.at(ino), *n.retryOf(h.Pid)
	n.mu.Unlock()
	reads := h.Opcode == opGetAttr || h.Opcode == opGetXattr
	byDescriptor := r.thread == h.Pid && r.dir == h.NodeId && !changesAttrs(h.Opcode)
	if byDescriptor || reads && proc.Renaming(h.Pid) {
		h.NodeId = uint64(ino)
		return true
	}
	// Threads outside the PID namespace cannot be told apart. So a file's retry is noted with the
	// file, and ends its stand-ins for all of them.
	shared := h.Pid == 0 && k.ino == ino && !k.isDir
	if shared && k.lent != k.name {
		fs.awaitRenames(k.at)
	}
	r = retry{thread: h.Pid, began: syncx.NowInstant()}
	if k.isDir {
		r.dir = h.NodeId
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if shared {
		n.at(ino).refused = r.began
	} else {
		*n.retryOf(h.Pid) = r
	}
	return false
}

// changesAttrs reports whether the kernel would apply a request's result to the stand-in alone.
func changesAttrs(opcode uint32) bool {
	return opcode == opSetAttr || opcode == opSetXattr || opcode == opRemoveXattr
}

// awaitRenames waits for a rename that has found an inode under its old name. That rename holds the
// directory's lock, which this notification needs.
func (fs *FS) awaitRenames(old kernelcache.Name) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = fs.cache.expireName(uint64(old.Dir), old.Name) // only its wait matters
	}()
	select {
	case <-done:
	case <-time.After(renameGap):
	}
}

// outdateReal follows a change that the kernel has applied only to the stand-ins of directories.
func (fs *FS) outdateReal(dirs ...uint64) {
	for _, dir := range dirs {
		fs.cache.carry(fs.cache.Recalled([]honeyant.Ino{honeyant.Ino(dir)}, false))
	}
}
