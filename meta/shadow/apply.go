package shadow

import (
	"encoding/binary"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// Use reports whether an operation may read an inode, and marks the inode as used. Only a commit
// may read one that is being returned.
func (s *State) Use(v honeyant.VolumeID, ino honeyant.Ino, commit bool) bool {
	h := s.held[ino]
	if v != s.v || h == nil || h.returning && !commit {
		return false
	}
	s.use(h)
	return true
}

// Apply stores the changes of an operation; inodes are the changed inodes, decoded. It adds them to
// read, the inodes that the operation read, and fills in their new versions.
func (s *State) Apply(changes *kv.Batch, inodes []record.Inode, read []record.Touched) []record.Touched {
	all := s.apply(changes, inodes, read)
	now := time.Now()
	for n := range all {
		if h := s.held[all[n].Ino]; h != nil {
			if all[n].Changed {
				h.changed = now
			}
			all[n].Version, all[n].Ctime, all[n].Deleted = h.version, h.ctime, h.deleted
		} else {
			all[n].Deleted = true
		}
	}
	return all
}

// apply stores changes, and marks the inodes that they affect as changed in list. inodes are the
// changed inodes, decoded.
func (s *State) apply(changes *kv.Batch, inodes []record.Inode, list []record.Touched) []record.Touched {
	note := func(ino honeyant.Ino) {
		for n := range list {
			if list[n].Ino == ino {
				list[n].Changed = true
				return
			}
		}
		list = append(list, record.Touched{Ino: ino, Changed: true})
	}
	for _, ch := range changes.Changes() {
		switch ch.Key[0] {
		case record.TabInode:
			ino := honeyant.Ino(binary.BigEndian.Uint64(ch.Key[5:]))
			note(ino)
			if ch.Delete {
				s.Drop(ino)
			} else {
				s.putInode(ino, ch, inodes)
			}
		case record.TabDentry, record.TabXattr:
			note(honeyant.Ino(binary.BigEndian.Uint64(ch.Key[5:])))
			s.change(ch)
		case record.TabExtent, record.TabChunk, record.TabDead:
			s.change(ch)
		} // only the leader keeps the other tables
	}
	return list
}

func (s *State) putInode(ino honeyant.Ino, ch kv.Change, inodes []record.Inode) {
	s.change(ch)
	for n := range inodes {
		if inodes[n].Attr.Ino == ino {
			*s.slot(ino) = inodes[n]
		}
	}
	i, ok := s.inode(ino)
	if !ok {
		panic("meta: an inode's record does not decode")
	}
	h := s.held[ino]
	if h == nil { // created locally
		h = &heldInode{dir: i.Attr.IsDir(), until: record.AllNames}
		s.use(h)
		s.held[ino] = h
		if i.Data != 0 {
			s.data[i.Data] = struct{}{}
		}
	} else if i.Data != h.data {
		s.DropExtents(ino)
		s.data[i.Data] = struct{}{} // it begins empty
	}
	h.data, h.version, h.ctime, h.deleted = i.Data, i.Attr.Version, i.Attr.Ctime, i.Attr.Nlink == 0
}

func (s *State) change(ch kv.Change) {
	if ch.Delete {
		s.remove(ch.Key)
	} else {
		s.put(ch.Key, ch.Value)
	}
}

func (s *State) put(key, value []byte) {
	s.invalidate(key)
	old, had := s.records.set(key, value)
	s.bytes += sizeOfRecord(key, value, true) - sizeOfRecord(key, old, had)
}

func (s *State) remove(key []byte) {
	s.invalidate(key)
	old, had := s.records.delete(key)
	s.bytes -= sizeOfRecord(key, old, had)
}

// invalidate drops the decoded copy of a record that is about to change.
func (s *State) invalidate(key []byte) {
	if key[0] == record.TabInode {
		s.slot(honeyant.Ino(binary.BigEndian.Uint64(key[5:]))).Attr.Ino = 0
	}
}

// sizeOfRecord returns a record's size in memory, or 0 if there is false.
func sizeOfRecord(key, value []byte, there bool) int64 {
	if !there {
		return 0
	}
	return int64(len(key) + len(value) + recordCost)
}

func (s *State) removeAll(lower, upper []byte) {
	var keys [][]byte
	s.scanOwn(lower, upper, func(key, _ []byte) { keys = append(keys, key) })
	for _, key := range keys {
		s.remove(key)
	}
}
