package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
)

// A small read gets only its part of a frame, with the CRCs of the bytes before and after it. The
// reader joins the three, and compares the result with the frame's CRC from the writer [P2].

const (
	maxPart  = honeyant.FrameSize / 2 // the largest read that is served in parts
	restSums = 8                      // the bytes of the two CRCs
)

// inParts reports whether to ask a store for less than whole frames.
func (rd *reading) inParts(store honeyant.StoreID) bool {
	whole := len(rd.p) == int(rd.ref.Sum.Length)
	return len(rd.p) <= maxPart && !whole && !rd.c.isBucket(store)
}

// partOf returns the range of frame n that belongs to the length bytes at off of its chunk.
func partOf(n, off, length uint32) (from, to int) {
	start := int(off) - int(n)*honeyant.FrameSize
	return max(start, 0), min(start+int(length), honeyant.FrameSize)
}

// takePart receives and verifies the part of frame n.
func (rd *reading) takePart(s *stream, h head, n uint32) error {
	from, to := partOf(n, rd.off, uint32(len(rd.p)))
	if h.kind != msgPart || h.arg != n || int(h.length) != restSums+to-from {
		return corrupt("message %d, frame %d of %d bytes; %d bytes of frame %d are due", h.kind, h.arg, h.length, to-from, n)
	}
	sums, part := s.in[:restSums], rd.p[int(n)*honeyant.FrameSize+from-int(rd.off):][:to-from]
	for _, b := range [][]byte{sums, part} {
		if _, err := io.ReadFull(s.conn, b); err != nil {
			return err
		}
	}
	crc := chunk.FrameCRC(rd.ref.ID, n, nil)
	crc = chunk.JoinCRC(crc, binary.BigEndian.Uint32(sums), from)
	crc = chunk.JoinCRC(crc, payloadCRC(part), len(part))
	crc = chunk.JoinCRC(crc, binary.BigEndian.Uint32(sums[4:]), expectedFrame(n, rd.ref.Sum.Length)-to)
	if crc != h.crc {
		return honeyant.E("replica.Frame", honeyant.Corrupt, rd.ref.ID.String(), errors.New("a part of a frame does not match its checksum"))
	}
	return nil
}

// readParts sends the requested bytes, in one message for each frame that they touch.
func (s *Server) readParts(ctx context.Context, st *stream, r *request, store ChunkStore) error {
	const op = "replica.Read"
	if r.length == 0 || r.length > maxPart || r.first > chunk.MaxLength {
		return s.fault(st, honeyant.E(op, honeyant.Invalid, r.chunk.String(), fmt.Errorf("%d bytes at %d", r.length, r.first)))
	}
	if err := acquire(ctx, s.reads, s.o.Patience); err != nil {
		return s.fault(st, err)
	}
	defer release(s.reads)
	parts, ok := store.(partReader)
	if !ok {
		parts = wholeFrames{store}
	}
	buf := readPool.Get().(*[readBatch]byte)
	defer readPool.Put(buf)
	frame, room := (*[honeyant.FrameSize]byte)(buf[:]), buf[honeyant.FrameSize:]
	for n := r.first / honeyant.FrameSize; n*honeyant.FrameSize < r.first+r.length; n++ {
		from, to := partOf(n, r.first, r.length)
		part, crc, err := parts.ReadPart(r.chunk, r.generation, n, from, to, frame)
		if err != nil {
			return s.fault(st, err)
		}
		// What was read is summed again. A sum derived from the wanted bytes would cover up damage.
		part = part.Narrow(from, to)
		h := head{length: uint32(restSums + to - from), kind: msgPart, arg: n, crc: crc}
		h.put(room)
		message := binary.BigEndian.AppendUint32(room[:headSize], part.Before)
		message = binary.BigEndian.AppendUint32(message, part.After)
		if err := st.write(append(message, part.Data...), s.o.Patience); err != nil {
			return err
		}
	}
	return nil
}

// partReader is a store that can read less than a frame.
type partReader interface {
	ReadPart(id honeyant.ChunkID, gen honeyant.Generation, frame uint32, from, to int, buf *[honeyant.FrameSize]byte) (chunk.CRCPart, uint32, error)
}

var _ partReader = wrapped{}

// wholeFrames is the partReader of any other store.
type wholeFrames struct{ ChunkStore }

// ReadPart returns the whole frame.
func (w wholeFrames) ReadPart(id honeyant.ChunkID, gen honeyant.Generation, frame uint32, _, to int, buf *[honeyant.FrameSize]byte) (chunk.CRCPart, uint32, error) {
	got, err := w.ReadFrames(id, gen, frame, buf[:])
	if err != nil {
		return chunk.CRCPart{}, 0, err
	}
	if got.N < to {
		return chunk.CRCPart{}, 0, honeyant.E("replica.Read", honeyant.Corrupt, id.String(), fmt.Errorf("its frame %d has only %d bytes", frame, got.N))
	}
	return chunk.CRCPart{Data: buf[:got.N]}, got.CRCs[0], nil
}
