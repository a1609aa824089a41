package fuse

import (
	"hash/maphash"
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
// A thread whose system call is unknown gets a stand-in too. If it is not renaming, its next
// request names the stand-in, which no volume knows, and fails with ESTALE. The kernel then looks
// up the path again, but only once. In that retry the thread gets a stand-in only for an inode that
// has moved since.

// standIn is the bit that marks a node ID as a stand-in. No inode number has it.
const standIn = 1 << 62

// names remembers the name under which the kernel last learned of each inode. The table has a fixed
// size, so newer entries replace older ones. A rename that outlasts its entry is still exposed to
// the race above.
type names struct {
	seed      maphash.Seed
	movedDirs atomic.Uint64 // lookups that found a directory under a new name

	mu      spin.Mutex // guards what follows
	known   [namesKnown]knownName
	retries [256]retry
}

type knownName struct {
	ino  honeyant.Ino
	told instant.Time
	name uint32 // hash of directory and name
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

func newNames() *names { return &names{seed: maphash.MakeSeed()} }

func (n *names) at(ino honeyant.Ino) *knownName { return &n.known[kernelcache.Slot(ino)] }

func (n *names) retryOf(thread uint32) *retry { return &n.retries[thread%uint32(len(n.retries))] }

func (n *names) entry(ino, dir honeyant.Ino, name string) knownName {
	hash := maphash.String(n.seed, name) ^ uint64(dir)*0x9e3779b97f4a7c15
	return knownName{ino: ino, name: uint32(hash >> 32), told: instant.Now()}
}

// tell records that the kernel knows an inode under a name.
func (n *names) tell(ino, dir honeyant.Ino, name string) {
	e := n.entry(ino, dir, name)
	n.mu.Lock()
	defer n.mu.Unlock()
	*n.at(ino) = e
}

// forget removes an inode whose name in the kernel is no longer known.
func (n *names) forget(ino honeyant.Ino) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if k := n.at(ino); k.ino == ino {
		*k = knownName{}
	}
}

// needsStandIn reports whether a thread's lookup must return a stand-in. If not, it records that
// the kernel knows the inode under this name.
func (n *names) needsStandIn(a *honeyant.Attr, dir honeyant.Ino, name string, thread uint32) bool {
	e := n.entry(a.Ino, dir, name)
	n.mu.Lock()
	k, r := *n.at(a.Ino), *n.retryOf(thread)
	moved := k.ino == a.Ino && k.name != e.name && (a.IsDir() || a.Nlink == 1 && k.told.Age() < nameFor)
	if !moved {
		*n.at(a.Ino) = e
	}
	n.mu.Unlock()
	if !moved {
		return false
	}
	if a.IsDir() {
		n.movedDirs.Add(1)
	}
	retrying := r.thread == thread && r.began > k.told && r.began.Age() < nameFor
	if !retrying && proc.MayRename(thread, name) {
		return true
	}
	n.tell(a.Ino, dir, name)
	return false
}

// changed is called after a program has changed an inode through a name. It reports whether the
// kernel knows the inode under another name. The kernel may then have updated only a stand-in, so
// changed invalidates the attributes of the real inode.
func (fs *FS) changed(ino, dir honeyant.Ino, name string) (elsewhere bool) {
	e := fs.names.entry(ino, dir, name)
	fs.names.mu.Lock()
	k := *fs.names.at(ino)
	fs.names.mu.Unlock()
	elsewhere = k.ino == ino && k.name != e.name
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
	if (h.Opcode == opGetAttr || h.Opcode == opGetXattr) && proc.Renaming(h.Pid) {
		h.NodeId &^= standIn
		return
	}
	n.forget(honeyant.Ino(h.NodeId &^ standIn))
	n.mu.Lock()
	defer n.mu.Unlock()
	*n.retryOf(h.Pid) = retry{h.Pid, instant.Now()}
}

// standInFor fills in a reply with a stand-in, without timeouts.
func (fs *FS) standInFor(a *honeyant.Attr, out *gofuse.EntryOut) {
	fs.entry(a, out)
	out.NodeId |= standIn
}
