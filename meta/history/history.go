// Package history reads the metadata as it was when a view (record.View) was created.
//
// Before a record in a view first changes, package meta saves its old value under the base of the
// newest view that contains it. A view reads the first value saved at or after its own base, or the
// live record if there is none. Readers fetch the live record first, so the state may change while
// they read.
package history

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// Owner returns the inode number or data ID that a key belongs to. ok is false for tables that
// views do not cover.
func Owner(key []byte) (v honeyant.VolumeID, id uint64, ok bool) {
	if len(key) < 13 || key[0] != record.TabInode && key[0] != record.TabDentry && key[0] != record.TabXattr && key[0] != record.TabExtent {
		return 0, 0, false
	}
	return honeyant.VolumeID(binary.BigEndian.Uint32(key[1:])), binary.BigEndian.Uint64(key[5:]), true
}

// shift returns a copy of key with by added to its owner.
func shift(key []byte, by uint64) []byte {
	key = bytes.Clone(key)
	binary.BigEndian.PutUint64(key[5:], binary.BigEndian.Uint64(key[5:])+by)
	return key
}

// prefix maps a key, or a key prefix, to the prefix of its saved values.
func prefix(key []byte) []byte {
	k := append(record.NewKey(record.TabSaved, len(key)+9), key[1:5]...)
	return append(append(k, key[0]), key[5:]...)
}

// Key returns the key under which key's value is saved for a view. Names contain no NUL, so saved
// keys sort like the originals.
func Key(key []byte, base uint64) []byte {
	return binary.BigEndian.AppendUint64(append(prefix(key), 0), base)
}

// MinKey is the length of the shortest Key.
const MinKey = 1 + 13 + 9

// Split reverses Key.
func Split(saved []byte) (key []byte, base uint64) {
	end := len(saved) - 9
	return slices.Concat(saved[5:6], saved[1:5], saved[6:end]), binary.BigEndian.Uint64(saved[end+1:])
}

// ExtentKey returns the key of a saved extent. It stays in the extent table, so that repacking
// finds it. The value under Key only records that the extent existed.
func ExtentKey(key []byte, base uint64) []byte { return shift(key, record.SavedData+base) }

// Value returns the saved form of an existing record. An absent record is saved as an empty value.
func Value(old []byte) []byte { return append([]byte{1}, old...) }

// MemberReader reads the records of a view's members under their original keys.
type MemberReader struct {
	DB   kv.Reader
	Base uint64
}

// row is a live record, or a saved value if base is set.
type row struct {
	key, value []byte
	base       uint64
}

// saved finds the value that was saved for the view; base is 0 if the key has not changed since.
func (p MemberReader) saved(key []byte) (r row, err error) {
	err = p.DB.Scan(Key(key, p.Base), Key(key, math.MaxUint64), func(k, value []byte) bool {
		r = row{key, bytes.Clone(value), binary.BigEndian.Uint64(k[len(k)-8:])}
		return false
	})
	return r, err
}

// Changed reports whether key has changed since the view was created.
func (p MemberReader) Changed(key []byte) (bool, error) {
	r, err := p.saved(key)
	return r.base != 0, err
}

func (p MemberReader) resolve(r row) (value []byte, ok bool, err error) {
	switch {
	case r.base == 0:
		return r.value, true, nil
	case len(r.value) == 0:
		return nil, false, nil
	case r.key[0] != record.TabExtent:
		return r.value[1:], true, nil
	}
	if value, ok, err = p.DB.Get(ExtentKey(r.key, r.base)); !ok && err == nil {
		err = honeyant.E("history.Get", honeyant.Corrupt, record.KeyString(r.key), errors.New("a snapshot's extent is missing"))
	}
	return value, ok, err
}

// Get implements kv.Reader.
func (p MemberReader) Get(key []byte) ([]byte, bool, error) {
	value, ok, err := p.DB.Get(key)
	if err != nil {
		return nil, false, err
	}
	r, err := p.saved(key)
	if err != nil || r.base == 0 {
		return value, ok && err == nil, err
	}
	return p.resolve(r)
}

// Scan implements kv.Reader. The range must lie within one table. fn may read from p.
func (p MemberReader) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return p.scan(lower, upper, 1, firstPage, fn)
}

// ScanReverse implements kv.Reader.
func (p MemberReader) ScanReverse(lower, upper []byte, fn func(key, value []byte) bool) error {
	return p.scan(lower, upper, -1, firstPage, fn)
}

// firstPage is small because most scans stop early.
const firstPage = 4

// scan reads pages that grow from size. fn may keep its arguments.
func (p MemberReader) scan(lower, upper []byte, direction, size int, fn func(key, value []byte) bool) error {
	for ; bytes.Compare(lower, upper) < 0; size = min(4*size, 256) {
		rows, last, err := p.page(lower, upper, direction, size)
		if err != nil {
			return err
		}
		for _, r := range rows {
			if value, ok, err := p.resolve(r); err != nil || ok && !fn(r.key, value) {
				return err
			}
		}
		switch {
		case last == nil:
			return nil
		case direction > 0:
			lower = append(last, 0)
		default:
			upper = last
		}
	}
	return nil
}

// page merges up to size live records with up to size saved values. last is the key up to which the
// result is complete, or nil if it covers the whole range.
func (p MemberReader) page(lower, upper []byte, direction, size int) (rows []row, last []byte, err error) {
	scan := p.DB.Scan
	if direction < 0 {
		scan = p.DB.ScanReverse
	}
	beyond := func(key []byte) bool { return last != nil && bytes.Compare(key, last) == direction }
	var live []row
	err = scan(lower, upper, func(k, value []byte) bool {
		if live = append(live, row{key: bytes.Clone(k), value: bytes.Clone(value)}); len(live) == size {
			last = live[size-1].key
		}
		return last == nil
	})
	if err != nil {
		return nil, nil, err
	}
	err = scan(prefix(lower), prefix(upper), func(k, value []byte) bool {
		key, base := Split(k)
		switch n := len(rows) - 1; {
		case beyond(key):
			return false
		case base < p.Base || bytes.Compare(key, lower) < 0:
		case n < 0 || !bytes.Equal(rows[n].key, key):
			if rows = append(rows, row{key, bytes.Clone(value), base}); len(rows) == size {
				last = key
			}
		case base < rows[n].base:
			rows[n] = row{key, bytes.Clone(value), base}
		}
		return true
	})
	rows = append(rows, slices.DeleteFunc(live, func(r row) bool { return beyond(r.key) })...)
	slices.SortStableFunc(rows, func(a, b row) int { return direction * bytes.Compare(a.key, b.key) })
	return firstOfEach(rows), last, err
}

// firstOfEach keeps one row for each key.
func firstOfEach(sorted []row) []row {
	return slices.CompactFunc(sorted, func(a, b row) bool { return bytes.Equal(a.key, b.key) })
}
