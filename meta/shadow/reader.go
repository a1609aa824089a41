package shadow

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// Reader reads the records. It returns ErrNotHeld for keys that no lease covers.
func (s *State) Reader() kv.Reader { return s.records }

// Inode returns a held inode, decoded.
func (s *State) Inode(v honeyant.VolumeID, ino honeyant.Ino) (record.Inode, bool) {
	if v != s.v {
		return record.Inode{}, false
	}
	return s.inode(ino)
}

// IsOpen reports whether the session has an inode open. A file whose extents are not held counts as
// open, so that it becomes an orphan when its last name goes, and its extents are not read.
func (s *State) IsOpen(_ honeyant.VolumeID, ino honeyant.Ino) bool {
	h := s.held[ino]
	if h != nil && !h.dir && h.data != 0 {
		if _, known := s.data[h.data]; !known {
			return true
		}
	}
	return s.Shared(ino) || s.open(ino)
}

// base is what lies under the records of a State: it tells what there is not from what is
// not known.
type base struct{ s *State }

// Get implements kv.Reader.
func (b base) Get(key []byte) ([]byte, bool, error) {
	if key[0] == record.TabCounter && string(key[1:]) == record.CounterInode {
		return binary.BigEndian.AppendUint64(nil, b.s.spare()-1), true, nil
	}
	return nil, false, b.known(key)
}

func (b base) known(key []byte) error {
	if b.s.own {
		return nil
	}
	switch key[0] {
	case record.TabInode, record.TabDentry, record.TabXattr:
		if len(key) < 13 {
			return ErrNotHeld
		}
		h := b.s.held[honeyant.Ino(binary.BigEndian.Uint64(key[5:]))]
		if h == nil {
			return ErrNotHeld
		}
		if key[0] == record.TabDentry && h.until != record.AllNames {
			if len(key) < 21 {
				return ErrNotHeld
			}
			if hash, _ := record.SplitDentry(key); hash >= h.until {
				return ErrNotHeld
			}
		}
	case record.TabExtent:
		if len(key) < 13 {
			return ErrNotHeld
		}
		if _, ok := b.s.data[record.DataID(binary.BigEndian.Uint64(key[5:]))]; !ok {
			return ErrNotHeld
		}
	case record.TabPolicy, record.TabVolume, record.TabNode, record.TabStore:
		return ErrNotHeld
	}
	return nil
}

// Scan implements kv.Reader.
func (b base) Scan(lower, _ []byte, _ func(key, value []byte) bool) error {
	return b.allKnown(lower)
}

// ScanReverse implements kv.Reader.
func (b base) ScanReverse(lower, _ []byte, _ func(key, value []byte) bool) error {
	return b.allKnown(lower)
}

// allKnown is known for all records of an inode from lower on: of a directory, all its names.
func (b base) allKnown(lower []byte) error {
	if err := b.known(lower); err != nil || b.s.own || lower[0] != record.TabDentry {
		return err
	}
	if b.s.Until(honeyant.Ino(binary.BigEndian.Uint64(lower[5:]))) != record.AllNames {
		return ErrNotHeld
	}
	return nil
}
