package chunk

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
)

// The numbers of doc/format/segment.md.
const (
	sectorSize  = 4096
	metaSectors = 2  // header and state of a record
	stateFixed  = 64 // bytes of a state before the frame CRCs
	version     = 1

	magicStore   = "HNYSTORE"
	magicSegment = "HNYSEGMT"
	magicRecord  = "HNYRECRD"
	magicState   = "HNYSTATE"
	magicIndex   = "HNYINDEX"

	sectorBits = 24 // of a generation; above it the segment's number
	maxSector  = 1<<sectorBits - 1
	maxSegment = 1<<(64-sectorBits) - 1
	maxFrames  = MaxLength / honeyant.FrameSize

	stateLive = 1
	stateDead = 2

	flagCompressed = 1 // of a state
	flagEncrypted  = 2 // of a state, and of STORE
	flagUpgraded   = 4 // of STORE
	flagPacked     = 4 // of a segment
)

// MaxLength is the most bytes one chunk may hold in a store: room above honeyant.ChunkSize for
// what is put around the data.
const MaxLength = 16 << 20

// address is where a record lies: a segment and a unit in it. The generation of a record is the
// address at which it was put.
type address = honeyant.Generation

func generation(segment uint64, sector uint32) honeyant.Generation {
	return honeyant.Generation(segment<<sectorBits | uint64(sector))
}

func segmentOf(gen honeyant.Generation) uint64 { return uint64(gen) >> sectorBits }
func sectorOf(gen honeyant.Generation) uint32  { return uint32(gen & maxSector) }

// sectorsFor returns how many sectors hold n bytes.
func sectorsFor(n uint32) uint32 { return uint32((uint64(n) + sectorSize - 1) / sectorSize) }

// sealCRC puts the checksum into a block whose checksum field, 12..16, is zero.
func sealCRC(b []byte, seed uint32) {
	binary.BigEndian.PutUint32(b[12:], crc32.Update(seed, castagnoli, b))
}

// checkCRC does not change b, not even for a moment.
func checkCRC(b []byte, seed uint32) bool {
	var zero [4]byte
	c := crc32.Update(seed, castagnoli, b[:12])
	c = crc32.Update(c, castagnoli, zero[:])
	return crc32.Update(c, castagnoli, b[16:]) == binary.BigEndian.Uint32(b[12:])
}

func saltSeed(salt uint64) uint32 {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], salt)
	return crc32.Checksum(b[:], castagnoli)
}

func putPrefix(b []byte, magic string) {
	copy(b, magic)
	binary.BigEndian.PutUint16(b[8:], version)
}

// fromFuture tells a block that this version must not touch [C9].
func fromFuture(b []byte, knownFlags uint16) bool {
	return binary.BigEndian.Uint16(b[8:]) > version || binary.BigEndian.Uint16(b[10:])&^knownFlags != 0
}

func isZero(b []byte) bool {
	return !slices.ContainsFunc(b, func(c byte) bool { return c != 0 })
}

func corrupt(op, object, format string, args ...any) error {
	return honeyant.E(op, honeyant.Corrupt, object, fmt.Errorf(format, args...))
}

// segmentHeader is sector 0 of a segment.
type segmentHeader struct {
	key    [16]byte
	number uint64
	salt   uint64
	packed bool
	future bool
}

func newSegmentHeader(key [16]byte, number uint64, packed bool) segmentHeader {
	var salt [8]byte
	_, _ = rand.Read(salt[:]) // never fails
	return segmentHeader{key: key, number: number, salt: binary.BigEndian.Uint64(salt[:]), packed: packed}
}

func (h *segmentHeader) encode() []byte {
	b := make([]byte, sectorSize)
	putPrefix(b, magicSegment)
	if h.packed {
		binary.BigEndian.PutUint16(b[10:], flagPacked)
	}
	copy(b[16:], h.key[:])
	binary.BigEndian.PutUint64(b[32:], h.number)
	binary.BigEndian.PutUint64(b[40:], h.salt)
	sealCRC(b, 0)
	return b
}

func decodeSegmentHeader(b []byte) (segmentHeader, bool) {
	var h segmentHeader
	if len(b) != sectorSize || string(b[:8]) != magicSegment || !checkCRC(b, 0) {
		return h, false
	}
	copy(h.key[:], b[16:])
	h.number = binary.BigEndian.Uint64(b[32:])
	h.salt = binary.BigEndian.Uint64(b[40:])
	h.packed = binary.BigEndian.Uint16(b[10:])&flagPacked != 0
	h.future = fromFuture(b, flagPacked)
	return h, true
}

// status is what is known of a record.
type status uint8

const (
	unfinished status = iota // never committed
	live
	dead
	suspect // its state cannot be read: counts as alive, gives no bytes
)

// record is header and state of a chunk's record. A value once made is not changed.
type record struct {
	id      honeyant.ChunkID // zero: neither header nor state is readable
	gen     honeyant.Generation
	at      address
	head    uint32 // bytes before the body of a packed record, else 0
	sectors uint32 // reserved, header and state included
	most    uint32 // bytes the body may hold
	sum     honeyant.ChunkSum
	crcs    []uint32
	status  status
	future  bool
	flags   uint16
	stored  uint32     // bytes of the body on disk
	ends    []uint32   // where each frame ends in the body, with flagCompressed
	iv      diskkey.IV // with flagEncrypted

	blockCRCs []uint32 // all or none; see blocks.go
}

// storedAt returns where a frame begins in the body, or the body's end for the one after the last.
func (r *record) storedAt(frame uint32) uint32 {
	if r.flags&flagCompressed == 0 || frame == 0 {
		return min(frame*honeyant.FrameSize, r.stored)
	}
	return r.ends[frame-1]
}

// bodyOffset returns where in the segment the bytes begin.
func (r *record) bodyOffset() int64 {
	if r.head > 0 {
		return int64(sectorOf(r.at))*packUnit + int64(r.head)
	}
	return int64(sectorOf(r.at)+metaSectors) * sectorSize
}

// room returns the bytes from there on that are known to be the record's.
func (r *record) room() int64 {
	if r.head > 0 {
		return int64(r.stored)
	}
	return int64(max(r.sectors, metaSectors)-metaSectors) * sectorSize
}

// encodeHeader fills the header sector b, which is zero.
func (r *record) encodeHeader(b []byte, seed uint32) {
	putPrefix(b, magicRecord)
	r.encodeName(b)
	binary.BigEndian.PutUint32(b[44:], r.most)
	sealCRC(b[:sectorSize], seed)
}

func (r *record) encodeName(b []byte) {
	binary.BigEndian.PutUint64(b[16:], uint64(r.gen))
	copy(b[24:], r.id[:])
	binary.BigEndian.PutUint32(b[40:], r.sectors)
}

func (r *record) decodeName(b []byte) {
	r.gen = honeyant.Generation(binary.BigEndian.Uint64(b[16:]))
	copy(r.id[:], b[24:])
	r.sectors = binary.BigEndian.Uint32(b[40:])
}

// encodeState fills the state sector b, which is zero, from status, sum and crcs.
func (r *record) encodeState(b []byte, seed uint32) {
	putPrefix(b, magicState)
	r.encodeName(b)
	b[44] = stateLive
	if r.status == dead {
		b[44] = stateDead
	}
	binary.BigEndian.PutUint32(b[48:], r.sum.Length)
	binary.BigEndian.PutUint32(b[52:], r.sum.CRC)
	binary.BigEndian.PutUint32(b[56:], uint32(len(r.crcs)))
	binary.BigEndian.PutUint16(b[10:], r.flags)
	binary.BigEndian.PutUint32(b[60:], uint32(len(r.blockCRCs)))
	r.encodeFrames(b[stateFixed:])
	for i, crc := range r.blockCRCs {
		binary.BigEndian.PutUint32(b[stateFixed+framesSize(r.sum.Length, r.flags)+4*i:], crc)
	}
	sealCRC(b[:sectorSize], seed)
}

// framesSize returns how many bytes encodeFrames writes.
func framesSize(length uint32, flags uint16) int {
	n := 4 * Frames(length)
	if flags&flagCompressed != 0 {
		n *= 2
	}
	if flags&flagEncrypted != 0 {
		n += len(diskkey.IV{})
	}
	return n
}

// encodeFrames writes the frame CRCs, and what the flags add.
func (r *record) encodeFrames(b []byte) {
	for i, c := range r.crcs {
		binary.BigEndian.PutUint32(b[4*i:], c)
	}
	rest := b[4*len(r.crcs):]
	if r.flags&flagEncrypted != 0 {
		rest = rest[copy(rest, r.iv[:]):]
	}
	if r.flags&flagCompressed != 0 {
		for i, end := range r.ends {
			binary.BigEndian.PutUint32(rest[4*i:], end)
		}
	}
}

// headerOf decodes the header sector of the record at gen.
func headerOf(b []byte, gen honeyant.Generation, seed uint32) (record, bool) {
	var r record
	if len(b) != sectorSize || string(b[:8]) != magicRecord || !checkCRC(b, seed) {
		return r, false
	}
	r.decodeName(b)
	r.most = binary.BigEndian.Uint32(b[44:])
	r.future = fromFuture(b, 0)
	ok := r.gen == gen && r.placed() && !r.id.IsZero() && (r.future || sectorsFor(r.most)+metaSectors <= r.sectors)
	return r, ok
}

// placed reports whether the record lies inside what a segment can be.
func (r *record) placed() bool {
	return r.sectors >= metaSectors && uint64(sectorOf(r.gen))+uint64(r.sectors) <= maxSector+1
}

// stateOf decodes the state sector of the record at gen.
func stateOf(b []byte, gen honeyant.Generation, seed uint32) (record, bool) {
	var r record
	if len(b) != sectorSize || string(b[:8]) != magicState || !checkCRC(b, seed) {
		return r, false
	}
	r.decodeName(b)
	r.future = fromFuture(b, flagCompressed|flagEncrypted)
	if r.gen != gen || !r.placed() || r.id.IsZero() {
		return r, false
	}
	if r.future {
		r.status = suspect
		return r, true
	}
	switch b[44] {
	case stateLive:
		r.status = live
	case stateDead:
		r.status = dead
	default:
		return r, false
	}
	r.sum.Length = binary.BigEndian.Uint32(b[48:])
	r.sum.CRC = binary.BigEndian.Uint32(b[52:])
	frames := binary.BigEndian.Uint32(b[56:])
	if r.status == dead {
		r.stored = min(r.sum.Length, uint32(min(r.room(), MaxLength)))
		return r, frames == 0
	}
	if frames > maxFrames || int(frames) != Frames(r.sum.Length) {
		return r, false
	}
	r.flags = binary.BigEndian.Uint16(b[10:])
	ok := r.decodeFrames(b[stateFixed:])
	r.decodeBlockCRCs(b)
	return r, ok && sectorsFor(r.stored)+metaSectors <= r.sectors && SumOfCRCs(r.sum.Length, r.crcs) == r.sum
}

// decodeBlockCRCs takes the block CRCs from a state sector, if it has all of them.
func (r *record) decodeBlockCRCs(state []byte) {
	n := binary.BigEndian.Uint32(state[60:])
	if int64(n) != int64(blockCRCsOf(r.sum.Length)) || !keepsBlockCRCs(r.sum.Length) {
		return
	}
	list := state[stateFixed+framesSize(r.sum.Length, r.flags):]
	r.blockCRCs = make([]uint32, n)
	for i := range r.blockCRCs {
		r.blockCRCs[i] = binary.BigEndian.Uint32(list[4*i:])
	}
}

// decodeFrames reads what encodeFrames wrote, and reports whether it is valid.
func (r *record) decodeFrames(b []byte) bool {
	r.crcs = make([]uint32, Frames(r.sum.Length))
	for i := range r.crcs {
		r.crcs[i], b = binary.BigEndian.Uint32(b), b[4:]
	}
	if r.flags&flagEncrypted != 0 {
		b = b[copy(r.iv[:], b):]
	}
	if r.flags&flagCompressed == 0 {
		r.stored = r.sum.Length
		return true
	}
	r.ends = make([]uint32, len(r.crcs))
	for i := range r.ends {
		end := binary.BigEndian.Uint32(b[4*i:])
		if end <= r.stored || end-r.stored > uint32(r.frameSize(uint32(i))) {
			return false
		}
		r.ends[i], r.stored = end, end
	}
	return true
}

// joinRecord returns what header and state say together; nil means a sector that cannot be read. ok
// is false if there is no sign of a record at gen.
func joinRecord(header, state []byte, gen honeyant.Generation, seed uint32) (*record, bool) {
	h, hOK := headerOf(header, gen, seed)
	s, sOK := stateOf(state, gen, seed)
	if sOK && hOK && (h.id != s.id || h.sectors != s.sectors) {
		sOK = false
	}
	h.at, s.at = gen, gen
	switch {
	case sOK:
		s.most = h.most
		s.future = s.future || hOK && h.future
		return &s, true
	case !hOK:
		return &record{gen: gen, at: gen, status: suspect}, false
	case state != nil && isZero(state):
		h.status = unfinished
	default:
		h.status = suspect
	}
	return &h, true
}
