package shadow

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Grant holds the records that come with exclusive leases; see meta.TakeReply.
type Grant struct {
	Records     []record.Raw
	Held        []honeyant.Ino
	Complete    bool
	From, Until uint64
	Open        bool
	Silent      bool
}

// gap returns the average distance between the cookies of the grant's entries.
func (r *Grant) gap() uint64 {
	names := uint64(0)
	for n := range r.Records {
		if r.Records[n].Key[0] == record.TabDentry {
			names++
		}
	}
	return (min(r.Until, 1<<63) - r.From) / max(names, 1)
}

// Install adds the records of a grant, and returns the inodes that were not held before. It skips
// inodes that are already held, because the State may have newer data. For a held directory, it
// adds the entries that follow the known ones.
func (s *State) Install(r *Grant) (fresh []honeyant.Ino, err error) {
	if r.From != 0 && len(r.Held) > 0 && s.held[r.Held[0]] == nil {
		return nil, nil // the lease was returned meanwhile
	}
	now := time.Now()
	for _, rec := range r.Records {
		if !s.knows(r, rec.Key) {
			s.put(rec.Key, s.merged(rec))
		}
	}
	for n, ino := range r.Held {
		if h := s.held[ino]; h != nil {
			if n == 0 && r.From <= h.until {
				h.gap, h.until = r.gap(), max(h.until, r.Until)
			}
			continue
		}
		i, ok := s.inode(ino)
		if !ok {
			return fresh, honeyant.E("meta.Take", honeyant.Corrupt, record.InoString(ino), errors.New("granted without its record"))
		}
		h := &heldInode{data: i.Data, dir: i.Attr.IsDir(), version: i.Attr.Version, ctime: i.Attr.Ctime, deleted: i.Attr.Nlink == 0}
		if n == 0 {
			h.gap, h.until, h.shared, h.silent = r.gap(), r.Until, r.Open, r.Silent
		}
		s.use(h)
		h.taken, h.changed = now, now
		s.held[ino] = h
		fresh = append(fresh, ino)
		if i.Attr.IsFile() && (i.Covered == 0 || n == 0 && r.Complete) {
			s.data[i.Data] = struct{}{}
		}
	}
	if len(r.Held) > 0 {
		s.use(s.held[r.Held[0]]) // or eviction would drop a directory before the files that came with it
	}
	return fresh, nil
}

// merged returns the value to store for a granted record. A chunk that is already known keeps the
// lower of the two reference counts. Either side may have dropped references that the other still
// counts, and a file that is given a dead chunk is lost.
func (s *State) merged(rec record.Raw) []byte {
	if rec.Key[0] != record.TabChunk {
		return rec.Value
	}
	var had, told record.Chunk
	old, ok := s.records.get(rec.Key)
	if !ok || wire.Unmarshal(old, had.Fields) != nil || wire.Unmarshal(rec.Value, told.Fields) != nil || told.Count <= had.Count {
		return rec.Value
	}
	told.Count = had.Count
	return wire.Newest.Marshal(told.Fields) // never leaves this process
}

// knows reports whether Install must skip a granted record. That is so if the State has its own,
// possibly newer, version, or if a directory entry would leave a gap after the known ones.
func (s *State) knows(r *Grant, key []byte) bool {
	owner, ok := s.ownerOf(key)
	if !ok {
		return false
	}
	h := s.held[owner]
	if h == nil || key[0] != record.TabDentry {
		return h != nil
	}
	hash, _ := record.SplitDentry(key)
	return hash < h.until || r.From > h.until
}

// ownerOf returns the inode that a key belongs to. ok is false for extents and chunks, whose keys
// have no inode number.
func (s *State) ownerOf(key []byte) (ino honeyant.Ino, ok bool) {
	switch key[0] {
	case record.TabInode, record.TabDentry, record.TabXattr:
		return honeyant.Ino(binary.BigEndian.Uint64(key[5:])), true
	}
	return 0, false
}

// Drop forgets an inode and all its records.
func (s *State) Drop(ino honeyant.Ino) {
	h := s.held[ino]
	if h == nil {
		return
	}
	s.DropExtents(ino)
	s.remove(record.InoKey(record.TabInode, s.v, ino))
	s.removeAll(record.InoKey(record.TabXattr, s.v, ino), record.InoKey(record.TabXattr, s.v, ino+1))
	if h.dir {
		s.removeAll(record.DentryFrom(s.v, ino, 0), record.InoKey(record.TabDentry, s.v, ino+1))
	}
	delete(s.held, ino)
}

// DropExtents forgets a file's extents, so that they must be fetched from the leader.
func (s *State) DropExtents(ino honeyant.Ino) {
	h := s.held[ino]
	if h == nil || h.data == 0 {
		return
	}
	if _, known := s.data[h.data]; known {
		lower, upper := record.ExtentKey(s.v, h.data, 0), record.ExtentKey(s.v, h.data+1, 0)
		s.scanOwn(lower, upper, func(_, value []byte) { s.unrefChunk(value) })
		s.removeAll(lower, upper)
		delete(s.data, h.data)
	}
}

// unrefChunk removes a forgotten extent from its chunk's count, because other sessions may now
// delete the file.
func (s *State) unrefChunk(extent []byte) {
	var e record.Extent
	var r record.Chunk
	if wire.Unmarshal(extent, e.Fields) != nil || e.Inline != nil {
		return
	}
	key := record.ChunkKey(record.TabChunk, s.v, e.Chunk)
	raw, ok := s.records.get(key)
	if !ok || wire.Unmarshal(raw, r.Fields) != nil || r.Count == 0 {
		return
	}
	if r.Count--; r.Count == 0 {
		s.put(record.ChunkKey(record.TabDead, s.v, e.Chunk), nil)
	}
	s.put(key, wire.Newest.Marshal(r.Fields))
}

// Sweep forgets the chunks that no held extent refers to.
func (s *State) Sweep() {
	named := map[honeyant.ChunkID]bool{}
	s.each(record.VolumeKey(record.TabExtent, s.v, 0), func(_, value []byte) {
		var e record.Extent
		if wire.Unmarshal(value, e.Fields) == nil && e.Inline == nil {
			named[e.Chunk] = true
		}
	})
	var gone [][]byte
	s.each(record.VolumeKey(record.TabChunk, s.v, 0), func(key, _ []byte) {
		if !named[honeyant.ChunkID(key[5:])] {
			gone = append(gone, key)
		}
	})
	for _, key := range gone {
		s.remove(key)
		s.remove(record.ChunkKey(record.TabDead, s.v, honeyant.ChunkID(key[5:])))
	}
}

func (s *State) each(prefix []byte, fn func(key, value []byte)) {
	s.scanOwn(prefix, kv.PrefixEnd(prefix), fn)
}
