package objects

import (
	"encoding/binary"
	"math/rand/v2"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
)

// A pack is one object for many chunks of one incarnation, its members. They share a generation,
// which names the pack.
const (
	PackMembers = 1024               // at most
	PackBytes   = honeyant.ChunkSize // of all members together, at most

	firstPack = 1 << (randomBits + lengthBits) // the lowest generation of a pack
	// A pack is padded until its size and its generation leave the same remainder. So a listing
	// shows nearly every pack that was cut off.
	sizeModulus = 251

	countSize = 2
	entrySize = len(honeyant.ChunkID{}) + 4
	// No pack is larger: each member may end with a short frame.
	largestPack = len(objectBuffer{}) + PackMembers*(entrySize+sealedOverhead) + countSize + sealedOverhead + sizeModulus
)

// newPack names a pack for a chunk. The name depends on no state and no clock, which a copy of the
// machine would share.
func newPack(id honeyant.ChunkID) (n Name) {
	for !n.Packed() {
		n = Name{id, honeyant.Generation(rand.Uint64())}
	}
	return n.Object()
}

// Packed reports whether n is a pack or a member of one.
func (n Name) Packed() bool { return n.Generation >= firstPack }

// IsPack reports whether n is a whole pack. Its ID then has only an incarnation.
func (n Name) IsPack() bool { return n.Packed() && n == n.Object() }

// Object returns the pack of a member, and any other name as it is.
func (n Name) Object() Name {
	if n.Packed() {
		n.ID = honeyant.NewChunkID(n.ID.Incarnation(), 0, 0)
	}
	return n
}

// SizeInPack returns how many bytes of a pack a member takes.
func (s *Store) SizeInPack(n Name, length int) int { return entrySize + s.encodedSize(n, length) }

// entry is where in its object a chunk is.
type entry struct {
	id     honeyant.ChunkID
	offset uint32
	length uint32 // before encoding
}

// index describes a pack. It is never changed.
type index struct {
	entries []entry
	size    int // of the object
}

func indexSize(members int) int { return countSize + members*entrySize + sealedOverhead }

func padded(pack Name, size int) int {
	return size + (int(pack.Generation%sizeModulus)+sizeModulus-size%sizeModulus)%sizeModulus
}

// layOut gives the entries their offsets.
func (s *Store) layOut(pack Name, entries []entry) *index {
	at := indexSize(len(entries))
	for i := range entries {
		entries[i].offset = uint32(at)
		at += s.encodedSize(pack, int(entries[i].length))
	}
	return &index{entries, padded(pack, at)}
}

// encode appends the index to dst.
func (x *index) encode(dst []byte, c codec) []byte {
	var list []byte
	for _, e := range x.entries {
		list = append(list, e.id[:]...)
		list = binary.BigEndian.AppendUint32(list, e.length)
	}
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(x.entries)))
	return c.encode(dst, 0, list)
}

// indexEnd returns where the index of a pack that begins with head claims to end.
func indexEnd(head []byte) int {
	if len(head) < countSize {
		return countSize
	}
	return indexSize(int(binary.BigEndian.Uint16(head)))
}

// decodeIndex returns nil unless head begins with the pack's index. It does not change head.
func (s *Store) decodeIndex(pack Name, head []byte) *index {
	c, err := s.sealer(pack.Key())
	if err != nil || indexEnd(head) > len(head) {
		return nil
	}
	list, err := c.aead.Open(nil, nil, head[countSize:indexEnd(head)], []byte{0})
	if err != nil {
		return nil
	}
	entries := make([]entry, len(list)/entrySize)
	for i := range entries {
		e, stored := &entries[i], list[i*entrySize:]
		e.id = honeyant.ChunkID(stored)
		e.length = binary.BigEndian.Uint32(stored[len(e.id):])
		if e.length > PackBytes {
			return nil
		}
	}
	return s.layOut(pack, entries)
}

// intact reports whether all of a pack decodes.
func (s *Store) intact(pack Name, object []byte) bool {
	x := s.decodeIndex(pack, object)
	if x == nil || x.size != len(object) {
		return false
	}
	scratch := framePool.Get().(*frameBuffer)
	defer framePool.Put(scratch)
	stride := honeyant.FrameSize + s.overhead(pack)
	for _, e := range x.entries {
		c, err := s.codec(Name{e.id, pack.Generation})
		if err != nil {
			return false
		}
		stored := object[e.offset:][:s.encodedSize(pack, int(e.length))]
		for frame := range chunk.Frames(e.length) {
			length := copy(scratch[:stride], stored[frame*stride:])
			if _, ok := c.decode(frame, scratch[:length]); !ok {
				return false
			}
		}
	}
	return true
}
