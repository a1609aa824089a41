package record

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Use tells what is known about the extents of a chunk, from level 4 on.
type Use uint8

// In all states but the first, TabUses lists all of the chunk's extents.
const (
	UseUnlisted Use = iota // it is from an earlier level
	UsePlain               // no two extents overlap, and no snapshot has saved one: Unused is exact
	UseShared              // otherwise; its Measured is exact
	UseChanged             // it may be shared, and has changed since it was measured
)

// Space counts the bytes of chunks that no file needs, one copy of each.
type Space struct {
	Waste uint64 // no extent covers them
	Saved uint64 // only extents that snapshots have saved cover them
	Dead  uint64 // of chunks that wait to be deleted
}

// Fields encodes or decodes.
func (s *Space) Fields(c *wire.Codec) {
	wire.Uint(c, &s.Waste)
	wire.Uint(c, &s.Saved)
	wire.Uint(c, &s.Dead)
}

// Replace takes one part out of a sum and adds another.
func (s *Space) Replace(was, is Space) {
	s.Waste += is.Waste - was.Waste
	s.Saved += is.Saved - was.Saved
	s.Dead += is.Dead - was.Dead
}

// Space returns what the chunk adds to its volume's Space.
func (r *Chunk) Space() Space {
	switch {
	case r.Use == UseUnlisted:
		return Space{}
	case r.Count == 0:
		return Space{Dead: uint64(r.Sum.Length)}
	case r.Use == UsePlain:
		return Space{Waste: uint64(max(0, r.Unused))}
	}
	return r.Measured
}

// Waste returns the bytes that no extent covers, as far as that is known.
func (r *Chunk) Waste() uint64 { return max(r.Space().Waste, uint64(max(0, r.Unused))) }

// Overlaps reports whether extents may share bytes of the chunk.
func (r *Chunk) Overlaps() bool {
	return r.Unused < 0 || r.Use == UseChanged || r.Use == UseShared && int64(r.Measured.Waste) > r.Unused
}

// Wasteful reports whether so many unused bytes are worth rewriting the rest of a chunk. What stays
// then takes at most a quarter more than it needs.
func Wasteful(waste uint64, length uint32) bool { return 5*waste > uint64(length) }

// UseKey returns the key under which a chunk lists one of its extents.
func UseKey(v honeyant.VolumeID, id honeyant.ChunkID, data DataID, offset uint64) []byte {
	k := append(VolumeKey(TabUses, v, 32), id[:]...)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(k, uint64(data)), offset)
}

// Part is the range of a chunk that an extent covers.
type Part struct{ Offset, Length uint32 }

// Fields encodes or decodes.
func (p *Part) Fields(c *wire.Codec) {
	wire.Uint(c, &p.Offset)
	wire.Uint(c, &p.Length)
}

// WindowKey returns the key that marks the window of a file which begins at offset.
func WindowKey(v honeyant.VolumeID, data DataID, offset uint64) []byte {
	return binary.BigEndian.AppendUint64(DataKey(TabWindows, v, data), offset)
}
