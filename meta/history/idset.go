package history

import (
	"encoding/binary"
	"iter"
	"maps"
	"slices"
)

// idSet is a set of IDs that takes a bit for each where they are dense, and two bytes where they
// are not. Years of short-lived files leave wide gaps between those that stay.
type idSet map[uint64]*block

// block holds the IDs that differ only in their low 16 bits.
type block struct {
	list []uint16 // sorted; unused once there are bits
	bits *[blockWords]uint64
}

const (
	blockWords = 1 << 16 / 64
	maxList    = 4 * blockWords // a longer one would be larger than the bits
)

func (s idSet) has(id uint64) bool {
	b := s[id>>16]
	if b == nil {
		return false
	}
	if b.bits != nil {
		return b.bits[uint16(id)/64]>>(id%64)&1 != 0
	}
	_, found := slices.BinarySearch(b.list, uint16(id))
	return found
}

func (s idSet) set(id uint64, member bool) {
	b := s[id>>16]
	if b == nil {
		b = new(block)
		s[id>>16] = b
	}
	if len(b.list) == maxList {
		b.bits, b.list = b.words(new([blockWords]uint64)), nil
	}
	at, found := slices.BinarySearch(b.list, uint16(id))
	switch {
	case b.bits != nil && member:
		b.bits[uint16(id)/64] |= 1 << (id % 64)
	case b.bits != nil:
		b.bits[uint16(id)/64] &^= 1 << (id % 64)
	case member && !found:
		b.list = slices.Insert(b.list, at, uint16(id))
	case !member && found:
		b.list = slices.Delete(b.list, at, at+1)
	}
}

// words returns the block's bits. It may use room for them.
func (b *block) words(room *[blockWords]uint64) *[blockWords]uint64 {
	if b.bits != nil {
		return b.bits
	}
	clear(room[:])
	for _, low := range b.list {
		room[low/64] |= 1 << (low % 64)
	}
	return room
}

// pages encodes the set as Members.Pages does.
func (s idSet) pages() iter.Seq[Page] {
	return func(yield func(Page) bool) {
		room := new([blockWords]uint64)
		for _, high := range slices.Sorted(maps.Keys(s)) {
			first := high << 16
			for words := range slices.Chunk(s[high].words(room)[:], pageIDs/64) {
				p := Page{First: first}
				for n, word := range words {
					if word != 0 {
						p.Words = binary.BigEndian.AppendUint64(append(p.Words, byte(n)), word)
					}
				}
				if first += pageIDs; p.Words != nil && !yield(p) {
					return
				}
			}
		}
	}
}
