package chunk

import (
	"encoding/binary"
	"io"
)

// A packed record is a short head and the body, at a multiple of packUnit. Its head names its
// generation, so it can lie anywhere.
const (
	magicAlive = "HNYALIVE"
	magicDead  = "deadhny." // no byte as in magicAlive: damage turns neither into the other

	packUnit    = 16
	packedFixed = 48                                    // bytes of a head before the frame CRCs
	maxHead     = packedFixed + 16 + 8*maxFrames        // less than a sector
	maxPacked   = int64(maxSector+1) * packUnit         // bytes of a segment
	packedMost  = 16 << 10                              // records in a segment: bounds a scan's memory
	punchFrom   = 32 << 10                              // bytes; less is left to compaction
	usualHead   = packedFixed + 16 + 8*smallChunk/65536 // that of any small chunk
)

func packedSize(n int64) int64 { return (n + packUnit - 1) &^ (packUnit - 1) }

// headSize returns the bytes that the head of a chunk of this length needs.
func headSize(length uint32, flags uint16) uint32 {
	return uint32(packedFixed + framesSize(length, flags))
}

// weight returns the bytes that compaction would leave of the record.
func (r *record) weight() int64 {
	return packedSize(int64(headSize(r.sum.Length, r.flags)) + int64(r.stored))
}

// headSeed ties a head to its place, as the generation does for a record of sectors [C4].
func headSeed(seed uint32, at address) uint32 { return addWord(seed, sectorOf(at)) }

// encodeHead fills b, which is r.head zeros, with the head of a live record.
func (r *record) encodeHead(b []byte, seed uint32) {
	putPrefix(b, magicAlive)
	binary.BigEndian.PutUint16(b[10:], r.flags)
	binary.BigEndian.PutUint64(b[16:], uint64(r.gen))
	copy(b[24:], r.id[:])
	binary.BigEndian.PutUint32(b[40:], r.sum.Length)
	binary.BigEndian.PutUint32(b[44:], r.head)
	r.encodeFrames(b[packedFixed:])
	sealCRC(b, headSeed(seed, r.at))
}

// claimedHead returns the size that the head at the start of b says it has, or 0 if there is none.
func claimedHead(b []byte) int {
	if len(b) < packedFixed || string(b[:8]) != magicAlive && string(b[:8]) != magicDead {
		return 0
	}
	if n := binary.BigEndian.Uint32(b[44:]); n >= packedFixed && n <= maxHead {
		return int(n)
	}
	return 0
}

// headOf decodes the head at the start of b. If there is none, the record is suspect, or dead if it
// has that mark.
func headOf(b []byte, at address, seed uint32) (*record, bool) {
	unknown := &record{at: at, status: suspect, head: packedFixed}
	if len(b) >= 8 && string(b[:8]) == magicDead {
		unknown.status = dead
	}
	if len(b) >= packedFixed {
		copy(unknown.id[:], b[24:]) // the catalog can tell whether it is right
	}
	n := claimedHead(b)
	if n == 0 || n > len(b) {
		return unknown, false
	}
	b = append([]byte(magicAlive), b[8:n]...) // the dead mark leaves the CRC as it was
	if !checkCRC(b, headSeed(seed, at)) {
		return unknown, false
	}
	r := &record{at: at, status: live, head: uint32(n), flags: binary.BigEndian.Uint16(b[10:])}
	r.decodeName(b)
	r.sectors, r.sum.Length = 0, binary.BigEndian.Uint32(b[40:])
	if r.future = fromFuture(b, flagCompressed|flagEncrypted); r.future {
		r.status = suspect
		return r, true
	}
	if r.gen == 0 || r.id.IsZero() || r.sum.Length > MaxLength || headSize(r.sum.Length, r.flags) > r.head || !r.decodeFrames(b[packedFixed:]) {
		return unknown, false
	}
	r.sum = SumOfCRCs(r.sum.Length, r.crcs)
	if unknown.status == dead {
		r.status = dead
	}
	return r, true
}

// readPacked takes a head from the file. What cannot be read makes the record suspect.
func readPacked(f io.ReaderAt, at address, seed uint32) (*record, bool) {
	b, off := make([]byte, usualHead), int64(sectorOf(at))*packUnit
	n, _ := readFull(f, b, off)
	if want := claimedHead(b[:n]); want > n {
		b = make([]byte, want)
		n, _ = readFull(f, b, off)
	}
	return headOf(b[:n], at, seed)
}

// scanPacked hops from record to record, beginning at byte from; where there is none it looks at
// the next unit.
func scanPacked(r io.ReaderAt, from, size int64, number uint64, seed uint32) *scanned {
	w := window{r: r, small: true}
	out := &scanned{end: from}
	for off := from; off < min(size, maxPacked); {
		n := uint32(off / sectorSize)
		b := w.sector(n)
		if b == nil {
			out.holes, off = true, int64(n+1)*sectorSize
			continue
		}
		b = b[off%sectorSize:]
		if string(b[:8]) != magicAlive && string(b[:8]) != magicDead {
			off += packUnit
			continue
		}
		if len(b) < packedFixed || len(b) < claimedHead(b) {
			next := w.sector(n + 1)
			out.holes = out.holes || next == nil
			b = append(b[:len(b):len(b)], next...)
		}
		rec, ok := headOf(b, generation(number, uint32(off/packUnit)), seed)
		if !ok {
			off += packUnit
			continue
		}
		out.records = append(out.records, rec)
		out.future = out.future || rec.future
		off += packedSize(int64(rec.head) + int64(rec.stored))
		out.end = off
	}
	return out
}
