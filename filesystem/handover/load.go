package handover

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// State is what an earlier daemon has left. A part that cannot be read has an error of its own, and
// leaves the others usable.
type State struct {
	Session  metaclient.Saved // zero if there is none
	Locks    Locks
	Journal  Journal
	Requests Requests
	Content  map[honeyant.Ino]Content
	Losses   []honeyant.Ino // files with a loss that no program has been told of
	Revived  []honeyant.Ino // directories that have their second generation
	Bytes    *Bytes         // nil if there are none
	Mounts   map[uint32]*MountState

	StalePages []honeyant.Ino // files whose mapped pages were changed under a lost lock

	ledger *Ledger
}

// Load reads the records in l, which may be nil. connections are the mounts that still exist.
func Load(l *Ledger, bytes *Bytes, connections ...uint32) *State {
	s := &State{
		Locks: LoadLocks(l), Journal: LoadJournal(l), Requests: LoadRequests(l),
		Losses: loadMarked(l, kindLoss), Revived: loadMarked(l, kindRevived), StalePages: loadMarked(l, kindStale),
		Content: map[honeyant.Ino]Content{}, Bytes: bytes, Mounts: map[uint32]*MountState{}, ledger: l,
	}
	if value, ok := l.Get(LedgerKey{Kind: kindSession}); ok && wire.Receive(value, sessionFields(&s.Session)) != nil {
		s.Session = metaclient.Saved{}
	}
	for ino, value := range l.All(kindContent, 0) {
		var c Content
		if wire.Receive(value, c.fields) != nil {
			c = Content{} // matches no file, so the bytes count as lost
		}
		s.Content[honeyant.Ino(ino)] = c
	}
	for _, connection := range connections {
		s.Mounts[connection] = LoadMount(l, connection)
	}
	return s
}

// Take returns *left and clears it, so that the options which hold it do not keep the old journal
// in memory. If it is nil, Take loads the state from l.
func Take(left **State, l *Ledger) *State {
	s := *left
	if *left = nil; s == nil {
		s = Load(l, nil)
	}
	return s
}

// Open lists the files that programs have open on the mounts, each once.
func (s *State) Open() (all []honeyant.Ino) {
	for _, m := range s.Mounts {
		all = append(all, m.Open()...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Mappable returns the files that programs may be changing through mappings.
func (s *State) Mappable() map[honeyant.Ino]bool {
	all := map[honeyant.Ino]bool{}
	for _, m := range s.Mounts {
		for _, f := range m.Files {
			if f.Has(FileRead) && f.Has(FileWrite) {
				all[f.Ino] = true
			}
		}
	}
	return all
}

// Locks are the locks that programs have. An empty list means that the leader may have a
// delegation.
type Locks struct {
	ByFile map[honeyant.Ino]filelock.List
	Agreed map[honeyant.Ino]bool // the leader has exactly these locks
	Err    error
}

// LoadLocks reads State.Locks.
func LoadLocks(l *Ledger) Locks {
	all := Locks{ByFile: map[honeyant.Ino]filelock.List{}, Agreed: map[honeyant.Ino]bool{}}
	for ino, value := range l.All(kindLocks, 0) {
		var list filelock.List
		var agreed bool
		if err := wire.Receive(value, lockFields(&list, &agreed)); err != nil {
			return Locks{Err: fmt.Errorf("locks in the ledger: %w", err)}
		}
		all.ByFile[honeyant.Ino(ino)], all.Agreed[honeyant.Ino(ino)] = list, agreed
	}
	return all
}

// Journal is the changes that programs made under exclusive leases.
type Journal struct {
	Done    uint64                  // the last change that the leader has acknowledged
	Applied []uint64                // changes up to Done whose records are not deleted yet
	Changes []Change                // those after Done, in order
	Base    map[honeyant.Ino]uint64 // the leader's versions of the inodes that they depend on
	Flush   Flush                   // in flight with the first of Changes; zero if none was
	Err     error                   // Changes is incomplete
}

// LoadJournal reads State.Journal.
func LoadJournal(l *Ledger) Journal {
	j := Journal{Base: map[honeyant.Ino]uint64{}}
	if value, ok := l.Get(LedgerKey{Kind: kindDone}); ok {
		j.Done = number(value)
	}
	for ino, value := range l.All(kindBase, 0) {
		j.Base[honeyant.Ino(ino)] = number(value)
	}
	var flush Flush
	if value, ok := l.Get(LedgerKey{Kind: kindFlush}); ok {
		if j.Err = wire.Receive(value, flush.fields); j.Err != nil {
			return j
		}
	}
	for seq, value := range l.All(kindChange, 0) {
		c := Change{Seq: seq, Size: len(value)}
		if j.Err = wire.Receive(value, c.fields); j.Err != nil {
			return j
		}
		if seq > j.Done {
			j.Changes = append(j.Changes, c)
			continue
		}
		j.Applied = append(j.Applied, seq)
		for _, t := range c.Touched { // the daemon may have died before it updated the base
			if t.Changed {
				j.Base[t.Ino] = max(j.Base[t.Ino], t.Version)
			}
		}
	}
	slices.SortFunc(j.Changes, func(a, b Change) int { return cmp.Compare(a.Seq, b.Seq) })
	if len(j.Changes) > 0 && j.Changes[0].Seq == flush.First {
		j.Flush = flush
	}
	return j
}

// number decodes a record that is one number. It returns 0 for a broken one.
func number(value []byte) (n uint64) {
	if wire.Receive(value, numberFields(&n)) != nil {
		return 0
	}
	return n
}

// Requests are the latest calls of programs.
type Requests struct {
	ByNumber map[uint64]Request

	last       uint64  // the position of the newest record in the ring
	unrecorded Request // known only from its change
}

// LoadRequests reads State.Requests.
func LoadRequests(l *Ledger) Requests {
	all, positions := Requests{ByNumber: map[uint64]Request{}}, map[uint64]uint64{}
	for position, value := range l.All(kindRequest, 0) {
		var r Request
		if wire.Receive(value, r.fields) == nil {
			all.ByNumber[r.Number], positions[r.Number], all.last = r, position, position
		}
	}
	// The daemon may have died between the newest change and the record of its call.
	var newest Change
	var value []byte
	for newest.Seq, value = range l.All(kindChange, 0) {
	}
	if value == nil || wire.Receive(value, newest.fields) != nil {
		return all
	}
	r, known := all.ByNumber[newest.Request]
	retried := known && r.State == RequestFailed &&
		l.Newer(LedgerKey{Kind: kindChange, ID: newest.Seq}, LedgerKey{Kind: kindRequest, ID: positions[r.Number]})
	if !known || retried {
		all.unrecorded = Request{Number: newest.Request, Value: uint64(newest.Ino)}
		all.ByNumber[newest.Request] = all.unrecorded
	}
	return all
}

func loadMarked(l *Ledger, kind uint16) (all []honeyant.Ino) {
	for ino := range l.All(kind, 0) {
		all = append(all, honeyant.Ino(ino))
	}
	return all
}

// MountState is what the kernel knows of a mount, besides inode numbers.
type MountState struct {
	Mount *Mount                  // nil if the mount cannot be resumed
	Files map[uint64]*File        // by handle
	Dirs  map[uint64]honeyant.Ino // by handle
	Bound []honeyant.Ino          // roots of bind mounts
	Err   error                   // Files or Dirs is incomplete
}

// PeekMount is LoadMount without the open files and directories.
func PeekMount(l *Ledger, connection uint32) *MountState {
	m := &MountState{Mount: new(Mount), Files: map[uint64]*File{}, Dirs: map[uint64]honeyant.Ino{}}
	if value, ok := l.Get(LedgerKey{Kind: kindMount, Of: connection}); !ok || wire.Receive(value, m.Mount.fields) != nil {
		m.Mount = nil
	}
	return m
}

// LoadMount reads one of State.Mounts.
func LoadMount(l *Ledger, connection uint32) *MountState {
	m := PeekMount(l, connection)
	for handle, value := range l.All(kindFile, connection) {
		f := new(File)
		if err := wire.Receive(value, f.fields); err != nil {
			m.Err = fmt.Errorf("an open file in the ledger: %w", err)
			continue
		}
		m.Files[handle] = f
	}
	for handle, value := range l.All(kindDir, connection) {
		var ino uint64
		if err := wire.Receive(value, numberFields(&ino)); err != nil {
			m.Err = fmt.Errorf("an open directory in the ledger: %w", err)
			continue
		}
		m.Dirs[handle] = honeyant.Ino(ino)
	}
	for ino := range l.All(kindBound, connection) {
		m.Bound = append(m.Bound, honeyant.Ino(ino))
	}
	return m
}

// Open lists the inode of each open or bound file.
func (m *MountState) Open() (all []honeyant.Ino) {
	for _, f := range m.Files {
		all = append(all, f.Ino)
	}
	return append(all, m.Bound...)
}
