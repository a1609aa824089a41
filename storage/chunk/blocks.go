package chunk

import (
	"fmt"
	"hash/crc32"

	"github.com/honeyant/honeyant"
)

// A record may keep the value that each frame's CRC had after each block. A small read then needs
// only its own blocks from the disk. The values come from the very computation that gave the
// frame's CRC, so they vouch for the same bytes [C7].

const (
	// blockSize is the least with which the values of honeyant.ChunkSize fit into a state sector.
	blockSize   = 8 << 10
	innerBlocks = honeyant.FrameSize/blockSize - 1 // of a frame; the last block ends with its CRC
)

// EnableBlockCRCs gives new records the block CRCs of level 5, until the store closes.
func (s *Store) EnableBlockCRCs() { s.blockCRCs.Store(true) }

// blockCRCsOf returns how many block CRCs a chunk of length bytes has: one for each block that does
// not end a frame.
func blockCRCsOf(length uint32) int {
	return int((uint64(length)+blockSize-1)/blockSize) - Frames(length)
}

// keepsBlockCRCs reports whether a state has room for the block CRCs of a chunk, with any flags.
func keepsBlockCRCs(length uint32) bool {
	return stateFixed+framesSize(length, flagCompressed|flagEncrypted)+4*blockCRCsOf(length) <= sectorSize
}

// addToFrame goes on with the CRC of the frame being filled. p follows its first w.inFrame bytes.
func (w *Writer) addToFrame(p []byte) {
	for at := int(w.inFrame); len(p) > 0; {
		if at > 0 && at%blockSize == 0 && w.rec.blockCRCs != nil {
			w.rec.blockCRCs = append(w.rec.blockCRCs, w.frame)
		}
		n := min(len(p), blockSize-at%blockSize)
		w.frame = crc32.Update(w.frame, castagnoli, p[:n])
		at += n
		p = p[n:]
	}
}

// crcAt returns a frame's CRC as it was at an offset, which is a block's start or the frame's end.
func (r *record) crcAt(frame uint32, off int) uint32 {
	switch off {
	case 0:
		return frameSeed(r.id, frame)
	case r.frameSize(frame):
		return r.crcs[frame]
	}
	return r.blockCRCs[int(frame)*innerBlocks+off/blockSize-1]
}

// readBlocks reads and verifies the least of a frame that covers its bytes [from, to). It puts them
// into buf at their offsets in the frame, and returns their range.
func (seg *segment) readBlocks(rec *record, frame uint32, from, to int, buf []byte) (start, end int, _ error) {
	size, at := rec.frameSize(frame), rec.storedAt(frame)
	compressed := int(rec.storedAt(frame+1)-at) < size
	if compressed || len(rec.blockCRCs) == 0 {
		return 0, size, seg.readFrames(rec, frame, buf[:size])
	}
	start = from / blockSize * blockSize
	end = min((to+blockSize-1)/blockSize*blockSize, size)
	if err := seg.readBodyAt(rec, buf[start:end], at+uint32(start)); err != nil {
		return 0, 0, err
	}
	if crc32.Update(rec.crcAt(frame, start), castagnoli, buf[start:end]) != rec.crcAt(frame, end) {
		return 0, 0, fmt.Errorf("bytes %d to %d of frame %d do not match their checksum", start, end, frame)
	}
	return start, end, nil
}

// ReadPart is ReadFrames for the bytes [from, to) of one frame. It returns a part of the frame that
// covers them, and the frame's CRC. The part's bytes are in buf.
//
// Kinds as ReadAt; Corrupt also if the frame has no such bytes.
func (s *Store) ReadPart(id honeyant.ChunkID, gen honeyant.Generation, frame uint32, from, to int, buf *[honeyant.FrameSize]byte) (CRCPart, uint32, error) {
	const op = "chunk.ReadPart"
	seg, rec, err := s.find(op, id, gen)
	if err != nil {
		return CRCPart{}, 0, err
	}
	defer seg.release()
	if rec.status == suspect {
		return CRCPart{}, 0, corrupt(op, id.String(), "the record's state cannot be read")
	}
	if uint64(frame) >= uint64(len(rec.crcs)) || from < 0 || from >= to || to > rec.frameSize(frame) {
		return CRCPart{}, 0, corrupt(op, id.String(), "it has no bytes %d to %d in frame %d", from, to, frame)
	}
	start, end, err := seg.readBlocks(rec, frame, from, to, buf[:])
	if err != nil {
		err = s.readError(op, id, gen, rec, err)
		if err == errMoved {
			return s.ReadPart(id, gen, frame, from, to, buf)
		}
		return CRCPart{}, 0, err
	}
	part := CRCPart{Data: buf[start:end], Head: start, Tail: rec.frameSize(frame) - end}
	part.Before = CRCBetween(rec.crcAt(frame, 0), rec.crcAt(frame, start), part.Head)
	part.After = CRCBetween(rec.crcAt(frame, end), rec.crcs[frame], part.Tail)
	return part, rec.crcs[frame], nil
}
