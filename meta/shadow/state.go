// Package shadow keeps a session's copy of the records that it holds exclusive leases on, including
// its changes that have not reached the leader yet. It distinguishes a record that does not exist
// from one that is not held (ErrNotHeld). So an operation either gives the same result here as at
// the leader, or fails with ErrNotHeld. meta.Shadow runs the operations.
package shadow

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// ErrNotHeld means that an operation needs a record that the State does not hold, so it must be
// sent to the leader.
var ErrNotHeld = errors.New("meta: the operation needs a record that no exclusive lease covers")

// State holds a session's records of one volume. Not safe for concurrent use.
type State struct {
	v       honeyant.VolumeID
	open    func(honeyant.Ino) bool // reports whether the session has the inode open
	spare   func() uint64           // returns a reserved inode number, for new data IDs
	records tables
	held    map[honeyant.Ino]*heldInode
	data    map[record.DataID]struct{} // data IDs whose extents are all known
	bytes   int64
	tick    uint64
	decoded [maxDecoded]*record.Inode // cache of decoded inodes
}

// heldInode is the state of an inode under an exclusive lease.
type heldInode struct {
	data      record.DataID // its extents are known if this is in State.data
	dir       bool
	until     uint64    // for a directory: all entries with lower cookies are known
	gap       uint64    // average distance between cookies in the last fetch
	returning bool      // the lease is being returned; only Commit may use it
	used      uint64    // tick of its last use
	taken     time.Time // when the lease was granted; zero if created locally
	changed   time.Time // time of its last change
	version   uint64    // current Attr.Version
	ctime     honeyant.Time
	deleted   bool // has no name
	shared    bool // other sessions may have it open
	silent    bool // all of those were silent at the grant
}

// recordCost is the approximate memory overhead of a record, in bytes.
const recordCost = 96

// New returns an empty State. open reports whether the session has an inode open. spare hands out
// numbers that ReserveInodes gave to this session.
func New(v honeyant.VolumeID, open func(honeyant.Ino) bool, spare func() uint64) *State {
	s := &State{v: v, open: open, spare: spare}
	s.Clear()
	return s
}

// Clear drops everything.
func (s *State) Clear() {
	s.records = tables{}
	s.held, s.data = map[honeyant.Ino]*heldInode{}, map[record.DataID]struct{}{}
	clear(s.decoded[:])
	s.bytes = 0
}

// Holds reports whether an inode is held and not being returned.
func (s *State) Holds(ino honeyant.Ino) bool {
	h := s.held[ino]
	return h != nil && !h.returning
}

// Has reports whether an inode is held, even if it is being returned.
func (s *State) Has(ino honeyant.Ino) bool { return s.held[ino] != nil }

// IsDir reports whether an inode is a held directory, even if it is being returned.
func (s *State) IsDir(ino honeyant.Ino) bool {
	h := s.held[ino]
	return h != nil && h.dir
}

// Leave marks an inode as being returned, so that only Commit may use it. It reports whether the
// inode is held.
func (s *State) Leave(ino honeyant.Ino) bool {
	h := s.held[ino]
	if h != nil {
		h.returning = true
	}
	return h != nil
}

// Unlinked reports whether an inode is held, is not being returned, and has no name.
func (s *State) Unlinked(ino honeyant.Ino) bool {
	h := s.held[ino]
	return h != nil && !h.returning && h.deleted
}

// Version returns the version of a held inode.
func (s *State) Version(ino honeyant.Ino) uint64 {
	if h := s.held[ino]; h != nil {
		return h.version
	}
	return 0
}

// Size returns the size of a held inode. This does not count as a use for ByUse.
func (s *State) Size(ino honeyant.Ino) uint64 {
	i, _ := s.inode(ino)
	return i.Attr.Size
}

// Len returns the number of held inodes, and Bytes their approximate size in memory.
func (s *State) Len() int     { return len(s.held) }
func (s *State) Bytes() int64 { return s.bytes }

// Inodes calls fn for each inode that is held.
func (s *State) Inodes(fn func(ino honeyant.Ino)) {
	for ino := range s.held {
		fn(ino)
	}
}

// ByUse lists the held inodes, least recently used first.
func (s *State) ByUse() []honeyant.Ino {
	type use struct {
		ino  honeyant.Ino
		used uint64
	}
	uses := make([]use, 0, len(s.held))
	for ino, h := range s.held {
		uses = append(uses, use{ino, h.used})
	}
	slices.SortFunc(uses, func(a, b use) int { return cmp.Compare(a.used, b.used) })
	inos := make([]honeyant.Ino, len(uses))
	for i, u := range uses {
		inos[i] = u.ino
	}
	return inos
}

// Attr returns the attributes of a held inode.
func (s *State) Attr(ino honeyant.Ino) (honeyant.Attr, bool) {
	h := s.held[ino]
	if h == nil || h.returning {
		return honeyant.Attr{}, false
	}
	s.use(h)
	i, ok := s.inode(ino)
	return i.Attr, ok
}

// Turn returns when an inode's lease was granted and when it was last changed. Both are zero if it
// is not held.
func (s *State) Turn(ino honeyant.Ino) (granted, changed time.Time) {
	if h := s.held[ino]; h != nil {
		return h.taken, h.changed
	}
	return time.Time{}, time.Time{}
}

// Touch marks a held inode as used, and sets the time of its last change, as Turn reports it.
func (s *State) Touch(ino honeyant.Ino) {
	if h := s.held[ino]; h != nil {
		h.changed = time.Now()
		s.use(h)
	}
}

// Shared reports whether other sessions may have a held file open.
func (s *State) Shared(ino honeyant.Ino) bool {
	h := s.held[ino]
	return h != nil && h.shared
}

// UsedElsewhere is Shared without the silent sessions. They cannot use the file before they have
// recalled its lease, but it must still outlive its last name for them.
func (s *State) UsedElsewhere(ino honeyant.Ino) bool {
	h := s.held[ino]
	return h != nil && h.shared && !h.silent
}

// PolicyAt returns the directory whose policy applies to a held inode, or 0 for the volume's
// default.
func (s *State) PolicyAt(ino honeyant.Ino) (honeyant.Ino, bool) {
	if s.held[ino] == nil {
		return 0, false
	}
	i, ok := s.inode(ino)
	return i.PolicyAt, ok
}

func (s *State) use(h *heldInode) {
	s.tick++
	h.used = s.tick
}

// maxDecoded bounds the inodes that are kept decoded, each a few hundred bytes.
const maxDecoded = 1024

func (s *State) inode(ino honeyant.Ino) (record.Inode, bool) {
	i := s.slot(ino)
	if i.Attr.Ino != ino || ino == 0 {
		raw, ok := s.records.get(record.InoKey(record.TabInode, s.v, ino))
		if *i = (record.Inode{}); !ok || wire.Unmarshal(raw, i.Fields) != nil {
			i.Attr.Ino = 0
			return record.Inode{}, false
		}
	}
	return *i, true
}

// slot returns an inode's place among the decoded ones. It may hold another inode, or none.
func (s *State) slot(ino honeyant.Ino) *record.Inode {
	i := &s.decoded[ino%maxDecoded]
	if *i == nil {
		*i = new(record.Inode)
	}
	return *i
}

// scanOwn calls fn for the stored records in [lower, upper), without checking for leases.
func (s *State) scanOwn(lower, upper []byte, fn func(key, value []byte)) {
	s.records.scan(lower, upper, func(key, value []byte) bool { fn(key, value); return true })
}
