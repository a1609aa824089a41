package shadow

import (
	"bytes"
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// Reader returns a reader of the held records. Reads fail with ErrNotHeld for keys that no lease
// covers.
func (s *State) Reader() kv.Reader { return reader{s} }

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

// reader distinguishes a record that does not exist from one that is not held.
type reader struct{ s *State }

// Get implements kv.Reader.
func (r reader) Get(key []byte) ([]byte, bool, error) {
	if value, ok := r.s.records.get(key); ok {
		return bytes.Clone(value), true, nil
	}
	if key[0] == record.TabCounter && string(key[1:]) == record.CounterInode {
		return binary.BigEndian.AppendUint64(nil, r.s.spare()-1), true, nil
	}
	return nil, false, r.known(key)
}

func (r reader) known(key []byte) error {
	switch key[0] {
	case record.TabInode, record.TabDentry, record.TabXattr:
		if len(key) < 13 {
			return ErrNotHeld
		}
		h := r.s.held[honeyant.Ino(binary.BigEndian.Uint64(key[5:]))]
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
		if _, ok := r.s.data[record.DataID(binary.BigEndian.Uint64(key[5:]))]; !ok {
			return ErrNotHeld
		}
	case record.TabPolicy, record.TabVolume, record.TabNode, record.TabStore:
		return ErrNotHeld
	}
	return nil
}

// Scan implements kv.Reader.
func (r reader) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	if err := r.allKnown(lower); err != nil {
		return err
	}
	r.s.records.scan(lower, upper, fn)
	return nil
}

// ScanReverse implements kv.Reader.
func (r reader) ScanReverse(lower, upper []byte, fn func(key, value []byte) bool) error {
	if err := r.allKnown(lower); err != nil {
		return err
	}
	r.s.records.scanReverse(lower, upper, fn)
	return nil
}

// allKnown is like known for a scan from lower. Scanning a directory needs all its entries.
func (r reader) allKnown(lower []byte) error {
	if err := r.known(lower); err != nil || lower[0] != record.TabDentry {
		return err
	}
	if r.s.Until(honeyant.Ino(binary.BigEndian.Uint64(lower[5:]))) != record.AllNames {
		return ErrNotHeld
	}
	return nil
}
