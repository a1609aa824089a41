package fuse

import (
	"hash/maphash"
	"slices"
	"sync/atomic"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/mount/kernelcache"
	"github.com/honeyant/honeyant/internal/util/instant"
	"github.com/honeyant/honeyant/internal/util/spin"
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
// A thread whose system call is unknown gets a stand-in too. If it is not renaming, its next
// request names the stand-in, which no volume knows, and fails with ESTALE. The kernel then looks
// up the path again, but only once. In that retry the thread gets a stand-in only for an inode that
// has moved since.

// Bits of a node ID that no inode number has.
const (
	standIn       = 1 << 62
	secondStandIn = 1 << 61 // only together with standIn
)

// names remembers the name under which the kernel last learned of each inode. The table has a fixed
// size, so newer entries replace older ones. A rename that outlasts its entry is still exposed to
// the race above.
type names struct {
	seed      maphash.Seed
	movedDirs atomic.Uint64 // lookups that found a directory under a new name
	renaming  func(thread uint32) (names []string, known bool)

	mu      spin.Mutex // guards what follows
	known   [namesKnown]knownName
	retries [256]retry
}

type knownName struct {
	ino  honeyant.Ino
	told instant.Time
	name uint32 // hash of directory and name
	base uint32 // hash of the name alone

	moved  instant.Time // when a lookup found it under a new name
	before uint32       // base until then

	lent  uint32 // the last name that got a stand-in since then
	lends uint8  // counts such names
}

// retry records when a thread last got ESTALE from a stand-in.
type retry struct {
	thread uint32
	began  instant.Time
}

const (
	namesKnown = kernelcache.Slots
	// nameFor exceeds the time from a rename's first lookup to its last, including waits for the
	// leader.
	nameFor = time.Minute
)

func newNames() *names { return &names{seed: maphash.MakeSeed(), renaming: proc.RenameNames} }

func (n *names) at(ino honeyant.Ino) *knownName { return &n.known[kernelcache.Slot(ino)] }

func (n *names) retryOf(thread uint32) *retry { return &n.retries[thread%uint32(len(n.retries))] }

func (n *names) hash(name string) uint32 { return uint32(maphash.String(n.seed, name)) }

func (n *names) entry(ino, dir honeyant.Ino, name string) knownName {
	base := n.hash(name)
	return knownName{ino: ino, name: base ^ uint32(uint64(dir)*0x9e3779b97f4a7c15>>32), base: base, told: instant.Now()}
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
		e.moved, e.before, e.lends = e.told, k.base, k.lends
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
		retrying := r.thread == thread && r.began > k.told && r.began.Age() < nameFor
		if !retrying && n.mayRename(thread, name) {
			return n.lend(e)
		}
		n.found(a.Ino, dir, name)
	case single && k.moved.Age() < nameFor:
		both, _ := n.renaming(thread)
		if i := slices.Index(both, name); i >= 0 && n.hash(both[1-i]) == k.before {
			return n.lend(e)
		}
	}
	return 0
}

func (n *names) mayRename(thread uint32, name string) bool {
	both, known := n.renaming(thread)
	return !known || slices.Contains(both, name)
}

// lend returns the bits of a stand-in that differs from the last one of another name.
func (n *names) lend(e knownName) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	k := n.at(e.ino)
	if k.ino != e.ino {
		return standIn
	}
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

// asked inspects each request. It lets a rename check permissions on a stand-in, by substituting
// the real inode. Any other request for a stand-in fails, and the thread retries.
func (n *names) asked(h *gofuse.InHeader) {
	if h.NodeId&standIn == 0 {
		return
	}
	ino := h.NodeId &^ (standIn | secondStandIn)
	if (h.Opcode == opGetAttr || h.Opcode == opGetXattr) && proc.Renaming(h.Pid) {
		h.NodeId = ino
		return
	}
	n.forget(honeyant.Ino(ino))
	n.mu.Lock()
	defer n.mu.Unlock()
	*n.retryOf(h.Pid) = retry{h.Pid, instant.Now()}
}
