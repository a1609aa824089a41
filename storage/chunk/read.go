package chunk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
)

// Info is what Stat and Bucket tell of a chunk.
type Info struct {
	ID         honeyant.ChunkID
	Generation honeyant.Generation
	Sum        honeyant.ChunkSum
	// Suspect: the record's state cannot be read. Sum is unknown, reads answer Corrupt; whether it
	// is deleted is decided by who knows the other copies [8].
	Suspect bool
}

// claim makes the caller the only one to put or delete chunks of the ID's hash, until unclaim.
func (s *Store) claim(ctx context.Context, op string, id honeyant.ChunkID) error {
	for {
		other := s.tryClaim(hashID(id))
		if other == nil {
			return nil
		}
		select {
		case <-other:
		case <-ctx.Done():
			return honeyant.E(op, honeyant.Unavailable, id.String(), context.Cause(ctx))
		}
	}
}

// tryClaim returns nil if it has claimed the key, else what is closed when the present claim ends.
func (s *Store) tryClaim(key uint64) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	other := s.busy[key]
	if other == nil {
		s.busy[key] = make(chan struct{})
	}
	return other
}

func (s *Store) unclaim(key uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.busy[key])
	delete(s.busy, key)
}

// find gives the record of a chunk and keeps its segment open; the caller releases it.
// Generation 0 means any. The record may be suspect.
func (s *Store) find(op string, id honeyant.ChunkID, gen honeyant.Generation) (*segment, *record, error) {
	var room [4]entry
	found, err := s.index.withKey(hashID(id), room[:0])
	if err != nil {
		return nil, nil, honeyant.E(op, honeyant.Other, id.String(), err)
	}
	kind := honeyant.NotExist
	for _, e := range found {
		if gen != 0 && e.gen != uint64(gen) {
			kind = honeyant.Stale
			continue
		}
		seg, rec, err := s.record(e)
		if errors.Is(err, honeyant.NotExist) {
			continue // deleted meanwhile
		}
		if err != nil {
			return nil, nil, err
		}
		if rec.status == suspect && (rec.id.IsZero() || rec.id == id) || rec.status == live && rec.id == id {
			return seg, rec, nil
		}
		seg.release()
		if rec.status != live && rec.status != suspect {
			s.forget(e.slot)
		}
	}
	return nil, nil, honeyant.E(op, kind, id.String(), nil)
}

// record gives header and state of an entry's record, from memory if it can, and keeps its segment
// open. It follows a record that compaction has moved meanwhile. Kind NotExist: it was deleted.
func (s *Store) record(e entry) (*segment, *record, error) {
	for {
		seg, err := s.segments.acquire(segmentOf(e.at))
		var rec *record
		if err == nil {
			if rec = s.cache[cacheSlot(e.at)].Load(); rec != nil && rec.at == e.at {
				return seg, rec, nil
			}
			if rec = seg.read(e.at, honeyant.Generation(e.gen)); rec.status == live {
				s.remember(rec)
				return seg, rec, nil
			}
			if seg.packed && hashID(rec.id) != e.key {
				rec.id = honeyant.ChunkID{}
			}
		}
		now, lookupErr := s.index.where(e.slot)
		if now == e.at {
			return seg, rec, err
		}
		seg.release()
		if e.at = now; now == 0 {
			return nil, nil, cmp.Or[error](lookupErr, honeyant.E("chunk.Store", honeyant.NotExist, "", nil))
		}
	}
}

func cacheSlot(at address) int { return int(mix64(uint64(at)) % recordsKept) }

func (s *Store) remember(rec *record) { s.cache[cacheSlot(rec.at)].Store(rec) }

// read takes header and state of a generation from the file. What cannot be read makes the record
// suspect.
func (seg *segment) read(at address, gen honeyant.Generation) *record {
	rec, ok := seg.readStored(seg.file, at)
	if ok && rec.gen != gen {
		rec, _ = headOf(nil, at, seg.seed)
	}
	rec.gen = gen
	return rec.masked(seg.key)
}

// readStored reports false if there is no sign of a record.
func (seg *segment) readStored(f io.ReaderAt, at address) (*record, bool) {
	if seg.packed {
		return readPacked(f, at, seg.seed)
	}
	b, off := make([]byte, metaSize), seg.offset(at)
	header, state := b[:sectorSize], b[sectorSize:]
	if n, err := readFull(f, b, off); err != nil || n < len(b) {
		// One bad sector must not hide the other.
		if n, err := readFull(f, header, off); err != nil || n < sectorSize {
			header = nil
		}
		if n, err := readFull(f, state, off+sectorSize); err != nil || n < sectorSize {
			state = nil
		}
	}
	return joinRecord(header, state, at, seg.seed)
}

// Stat returns what the store has of a chunk; generation 0 means any. Kinds: NotExist; Stale
// (it is here under another generation); Corrupt (its state cannot be read).
func (s *Store) Stat(id honeyant.ChunkID, gen honeyant.Generation) (Info, error) {
	const op = "chunk.Stat"
	seg, rec, err := s.find(op, id, gen)
	if err != nil {
		return Info{}, err
	}
	defer seg.release()
	if rec.status == suspect {
		return Info{}, corrupt(op, id.String(), "the record's state cannot be read")
	}
	return Info{ID: id, Generation: rec.gen, Sum: rec.sum}, nil
}

// ReadAt reads bytes of a chunk from off on, verified; only the frames touched are read, or their
// blocks. Generation 0 means any. It returns fewer bytes than asked only at the chunk's end, then
// with io.EOF.
//
// Kinds: NotExist, Stale, Corrupt (a frame does not match, or the disk cannot read it).
func (s *Store) ReadAt(id honeyant.ChunkID, gen honeyant.Generation, p []byte, off uint32) (int, error) {
	const op = "chunk.ReadAt"
	seg, rec, err := s.find(op, id, gen)
	if err != nil {
		return 0, err
	}
	defer seg.release()
	if rec.status == suspect {
		return 0, corrupt(op, id.String(), "the record's state cannot be read")
	}
	if off >= rec.sum.Length {
		return 0, io.EOF
	}
	n := int(min(uint64(len(p)), uint64(rec.sum.Length-off)))
	if err := seg.readBody(rec, p[:n], off); err != nil {
		if err = s.readError(op, id, gen, rec, err); err == errMoved {
			return s.ReadAt(id, gen, p, off)
		}
		return 0, err
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// errMoved tells that a read is to be repeated.
var errMoved = errors.New("the record has moved")

// readError tells damage from a chunk that was deleted or moved while it was read.
func (s *Store) readError(op string, id honeyant.ChunkID, gen honeyant.Generation, rec *record, err error) error {
	entries, lookupErr := s.index.withKey(hashID(id), nil)
	i := slices.IndexFunc(entries, func(e entry) bool { return e.gen == uint64(rec.gen) })
	switch {
	case lookupErr != nil:
		return lookupErr
	case i >= 0 && entries[i].at != rec.at:
		return errMoved
	case i >= 0:
		return honeyant.E(op, honeyant.Corrupt, id.String(), err)
	case len(entries) > 0 && gen != 0:
		return honeyant.E(op, honeyant.Stale, id.String(), nil)
	}
	return honeyant.E(op, honeyant.NotExist, id.String(), nil)
}

// framePool holds frames read for the sake of a part of them.
type framePool struct{ pool sync.Pool }

func (f *framePool) get() *[honeyant.FrameSize]byte {
	if b, ok := f.pool.Get().(*[honeyant.FrameSize]byte); ok {
		return b
	}
	return new([honeyant.FrameSize]byte)
}

func (f *framePool) put(b *[honeyant.FrameSize]byte) { f.pool.Put(b) }

// readBody fills p from off on. Frames wholly wanted are read in place, together; the
// first and last may need a frame of their own.
func (seg *segment) readBody(rec *record, p []byte, off uint32) error {
	for len(p) > 0 {
		frame := off / honeyant.FrameSize
		in := off % honeyant.FrameSize
		size := rec.frameSize(frame)
		if in == 0 && len(p) >= size {
			n := size
			for next := frame + 1; int(next) < len(rec.crcs) && n+rec.frameSize(next) <= len(p); next++ {
				n += rec.frameSize(next)
			}
			if err := seg.readFrames(rec, frame, p[:n]); err != nil {
				return err
			}
			p, off = p[n:], off+uint32(n)
			continue
		}
		b := seg.frames.get()
		n := min(len(p), size-int(in))
		_, _, err := seg.readBlocks(rec, frame, int(in), int(in)+n, b[:])
		if err == nil {
			copy(p, b[in:size])
		}
		seg.frames.put(b)
		if err != nil {
			return err
		}
		p, off = p[n:], off+uint32(n)
	}
	return nil
}

// frameSize returns the number of bytes of a frame.
func (r *record) frameSize(frame uint32) int {
	return int(min(honeyant.FrameSize, r.sum.Length-frame*honeyant.FrameSize))
}

// readBodyAt fills p from an offset of the stored body, and decrypts it. It verifies nothing.
func (seg *segment) readBodyAt(rec *record, p []byte, off uint32) error {
	n, err := readFull(seg.file, p, rec.bodyOffset()+int64(off))
	if err != nil {
		return err
	}
	if n < len(p) {
		return fmt.Errorf("the segment ends inside the record")
	}
	if rec.flags&flagEncrypted != 0 {
		seg.key.XOR(p, p, rec.iv, int64(off))
	}
	return nil
}

// readFrames reads whole frames from first on into p and checks each.
func (seg *segment) readFrames(rec *record, first uint32, p []byte) error {
	from := rec.storedAt(first)
	stored := p[:rec.storedAt(first+uint32(Frames(uint32(len(p)))))-from]
	if err := seg.readBodyAt(rec, stored, from); err != nil {
		return err
	}
	if len(stored) < len(p) {
		if err := seg.codecs.expandFrames(rec, first, p); err != nil {
			return err
		}
	}
	for frame := first; len(p) > 0; frame++ {
		size := min(len(p), honeyant.FrameSize)
		if FrameCRC(rec.id, frame, p[:size]) != rec.crcs[frame] {
			return fmt.Errorf(mismatchFormat, frame)
		}
		p = p[size:]
	}
	return nil
}

// FrameRange is what ReadFrames found.
type FrameRange struct {
	Generation honeyant.Generation
	Sum        honeyant.ChunkSum // of the whole chunk
	N          int               // bytes read
	CRCs       []uint32          // of the frames read; not to be changed
}

// ReadFrames reads whole frames from number first on into p, as many as there are and fit, and
// gives their CRCs so that who gets the bytes can check them again [36]. They are verified here
// too. At or past the end N is 0. Kinds as ReadAt; Invalid if p holds not even one frame (a last
// one may be short).
func (s *Store) ReadFrames(id honeyant.ChunkID, gen honeyant.Generation, first uint32, p []byte) (FrameRange, error) {
	const op = "chunk.ReadFrames"
	seg, rec, err := s.find(op, id, gen)
	if err != nil {
		return FrameRange{}, err
	}
	defer seg.release()
	if rec.status == suspect {
		return FrameRange{}, corrupt(op, id.String(), "the record's state cannot be read")
	}
	r := FrameRange{Generation: rec.gen, Sum: rec.sum}
	if uint64(first) >= uint64(len(rec.crcs)) {
		return r, nil
	}
	last := first
	for int(last) < len(rec.crcs) && r.N+rec.frameSize(last) <= len(p) {
		r.N += rec.frameSize(last)
		last++
	}
	if r.N == 0 {
		return r, honeyant.E(op, honeyant.Invalid, id.String(), errors.New("the buffer is shorter than a frame"))
	}
	if err := seg.readFrames(rec, first, p[:r.N]); err != nil {
		if err = s.readError(op, id, gen, rec, err); err == errMoved {
			return s.ReadFrames(id, gen, first, p)
		}
		return FrameRange{}, err
	}
	r.CRCs = rec.crcs[first:last:last]
	return r, nil
}

// Expect tells that frames from number first on, n of them, will be read soon, so that the disk can
// fetch them together. A hint: what is wrong is told by the read.
func (s *Store) Expect(id honeyant.ChunkID, gen honeyant.Generation, first, n uint32) {
	seg, rec, err := s.find("chunk.Expect", id, gen)
	if err != nil {
		return
	}
	defer seg.release()
	end := uint32(min(uint64(first)+uint64(n), uint64(len(rec.crcs))))
	if rec.status == live && first < end {
		from, to := rec.storedAt(first), rec.storedAt(end)
		_ = seg.file.Expect(rec.bodyOffset()+int64(from), int64(to-from)) // see above
	}
}

// Verify reads a chunk back whole, from the disk as far as the kernel allows, and tells
// its sum. Kinds as ReadAt; Interrupted when ctx ends.
func (s *Store) Verify(ctx context.Context, id honeyant.ChunkID, gen honeyant.Generation) (honeyant.ChunkSum, error) {
	const op = "chunk.Verify"
	seg, rec, err := s.find(op, id, gen)
	if err != nil {
		return honeyant.ChunkSum{}, err
	}
	defer seg.release()
	// The state in memory must not vouch for the one on disk.
	from := seg.offset(rec.at) &^ (sectorSize - 1)
	to := (rec.bodyOffset() + rec.room() + sectorSize - 1) &^ (sectorSize - 1)
	_ = seg.file.DropCache(from, to-from) // a hint
	if fresh := seg.read(rec.at, rec.gen); fresh.status != live || fresh.id != id || rec.status != live {
		err = errors.New("the record's state cannot be read")
	} else if err = seg.verify(ctx, op, rec); err == nil {
		return rec.sum, nil
	} else if honeyant.KindOf(err) == honeyant.Interrupted {
		return honeyant.ChunkSum{}, err
	}
	if err = s.readError(op, id, gen, rec, err); err == errMoved {
		return s.Verify(ctx, id, gen)
	}
	return honeyant.ChunkSum{}, err
}

func (seg *segment) verify(ctx context.Context, op string, rec *record) error {
	b := seg.frames.get()
	defer seg.frames.put(b)
	for frame := range rec.crcs {
		if ctx.Err() != nil {
			return honeyant.E(op, honeyant.Interrupted, rec.id.String(), context.Cause(ctx))
		}
		if err := seg.readFrames(rec, uint32(frame), b[:rec.frameSize(uint32(frame))]); err != nil {
			return err
		}
	}
	return nil
}
