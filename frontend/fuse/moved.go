package fuse

import (
	"hash/maphash"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/spin"
)

// rename(2) changes nothing and succeeds if both names stand for one file. The kernel finds that
// out by itself, looking up one name after the other. If another node moves the file in between, it
// finds it under both, and the program that came too late is told that it was the one who moved it:
// two workers that claim a job by renaming it would both have it.
//
// So an inode that the kernel knows under another name, though it has but one, is answered with a
// node ID that stands in for it. The names then stand for two files, and the kernel sends the
// RENAME, which is refused. Whoever wants something else of the file asks about the stand-in, which
// no volume knows: ESTALE. That makes the kernel look the path up once more, and get the real one.

// standIn is the bit of a node ID that no inode number has.
const standIn = 1 << 62

// names remembers under which name the kernel was last told of an inode. It forgets what was told
// before much else; a rename that takes that long can go wrong as said above.
type names struct {
	seed  maphash.Seed
	began time.Time

	mu    spin.Mutex // guards what follows
	known [namesKnown]knownName
}

type knownName struct {
	ino  honeyant.Ino
	name uint32 // hash of directory and name
	told uint32 // when, in milliseconds since began
}

const (
	namesKnown = 8192
	// nameFor is longer than a rename takes from the first lookup to the last, which may wait for
	// the leader.
	nameFor = time.Minute
)

func newNames() *names { return &names{seed: maphash.MakeSeed(), began: time.Now()} }

func (n *names) at(ino honeyant.Ino) *knownName { return &n.known[cacheSlot(ino)%namesKnown] }

func (n *names) entry(ino, dir honeyant.Ino, name string) knownName {
	hash := maphash.String(n.seed, name) ^ uint64(dir)*0x9e3779b97f4a7c15
	return knownName{ino: ino, name: uint32(hash >> 32), told: uint32(time.Since(n.began).Milliseconds())}
}

// tell notes that the kernel knows an inode under a name.
func (n *names) tell(ino, dir honeyant.Ino, name string) {
	e := n.entry(ino, dir, name)
	n.mu.Lock()
	defer n.mu.Unlock()
	*n.at(ino) = e
}

// forget is for an inode of which it is not known any more under which name the kernel knows it.
func (n *names) forget(ino honeyant.Ino) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if k := n.at(ino); k.ino == ino {
		*k = knownName{}
	}
}

// moved reports whether the kernel may know an inode that was found under a name by another one,
// which is gone; if not, it is about to be told.
func (n *names) moved(a *honeyant.Attr, dir honeyant.Ino, name string) bool {
	e := n.entry(a.Ino, dir, name)
	n.mu.Lock()
	defer n.mu.Unlock()
	k := n.at(a.Ino)
	if k.ino == a.Ino && k.name != e.name && e.told-k.told < uint32(nameFor.Milliseconds()) && (a.Nlink == 1 || a.IsDir()) {
		return true
	}
	*k = e
	return false
}

// changed is for what a program has just done to an inode by a name. If the kernel knows the inode
// by another one, it may have taken a stand-in for changed, and has to ask for the attributes of
// the real one.
func (fs *FS) changed(ino, dir honeyant.Ino, name string) {
	e := fs.names.entry(ino, dir, name)
	fs.names.mu.Lock()
	k := *fs.names.at(ino)
	fs.names.mu.Unlock()
	if k.ino == ino && k.name != e.name && fs.cache.canNotify.Load() {
		_, _ = fs.cache.expireAttrs(uint64(ino)) // fails with the connection
	}
}

// asked is told of each request about a node.
func (n *names) asked(node uint64) {
	if node&standIn != 0 {
		n.forget(honeyant.Ino(node &^ standIn))
	}
}

// standInFor answers with a stand-in, for the moment.
func (fs *FS) standInFor(a *honeyant.Attr, out *gofuse.EntryOut) {
	fs.entry(a, out)
	out.NodeId |= standIn
}
