package chunk

import (
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
)

const (
	slabBody = 256 << 10 // body bytes gathered for one write: a write for each 64 KiB frame costs 15 % more processor time
	metaSize = metaSectors * sectorSize
	slabSize = metaSize + slabBody
)

// slab is a write buffer: room for header and state in front, so that a small chunk is one write.
type slab struct {
	buf  [slabSize]byte
	used int // bytes of body in it
}

// Writer takes one chunk. It belongs to one goroutine. It ends with Commit or Abort; Abort after
// Commit is harmless, so it may be deferred.
type Writer struct {
	store   *Store
	rec     record
	place   allocation
	most    uint32
	slab    *slab
	held    []byte // the frame being filled, if it is to be compressed or encrypted
	sample  sampler
	flushed uint32 // body bytes handed to the file
	length  uint32 // bytes taken, before compression
	frame   uint32 // CRC of the frame being filled
	inFrame uint32 // bytes of it
	written bool   // header is on its way to the disk
	done    bool
	err     error // first fault; sticks
}

// Create begins a chunk of length bytes, exactly or at most, and reserves the room for it. Kinds:
// NoSpace (before any data are taken), Invalid (the zero ID), TooLarge, Unavailable (closed or
// failing), Unsupported (read-only store).
func (s *Store) Create(id honeyant.ChunkID, length uint32) (*Writer, error) {
	const op = "chunk.Create"
	if id.IsZero() {
		return nil, honeyant.E(op, honeyant.Invalid, "the zero chunk", nil)
	}
	sectors := metaSectors + sectorsFor(length)
	if length > MaxLength || int64(sectors+1)*sectorSize > s.options.SegmentSize {
		return nil, honeyant.E(op, honeyant.TooLarge, id.String(), fmt.Errorf("%d bytes", length))
	}
	if s.options.Key != nil {
		if err := s.bindKey(op); err != nil {
			return nil, err
		}
	}
	w := &Writer{store: s, most: length, frame: frameSeed(id, 0), rec: record{id: id, crcs: make([]uint32, 0, Frames(length))}}
	// The room that compression saves is freed by punching.
	w.sample.on = length >= compressFrom && s.options.Compress != nil && s.options.Compress() && !s.noPunch.Load()
	if s.options.Key != nil {
		w.rec.flags, w.rec.iv = flagEncrypted, diskkey.NewIV()
	}
	class := classLarge
	if sectors*sectorSize <= smallChunk {
		if class = classSmall; s.upgraded.Load() {
			flags := w.rec.flags
			if w.sample.on {
				flags |= flagCompressed
			}
			class, w.rec.head = classPacked, headSize(length, flags)
		}
	}
	if class == classLarge && s.blockCRCs.Load() && keepsBlockCRCs(length) {
		w.rec.blockCRCs = make([]uint32, 0, blockCRCsOf(length))
	}
	var err error
	if w.place, err = s.reserve(op, class, w.size(length), false); errors.Is(err, honeyant.NoSpace) && s.logs.yield(id) {
		w.place, err = s.reserve(op, class, w.size(length), true)
	}
	if err != nil {
		return nil, err
	}
	w.rec.gen, w.rec.at = w.place.address(), w.place.address()
	return w, nil
}

// meta returns the bytes before the body.
func (w *Writer) meta() int64 {
	if w.rec.head > 0 {
		return int64(w.rec.head)
	}
	return metaSize
}

// size returns the bytes of the record with a body of n.
func (w *Writer) size(n uint32) int64 {
	if w.rec.head > 0 {
		return packedSize(w.meta() + int64(n))
	}
	return metaSize + int64(sectorsFor(n))*sectorSize
}

// Write appends bytes; they may be in a buffer until Commit. Kinds: TooLarge (more than Create
// was told), NoSpace, Unavailable. After an error only Abort is left.
func (w *Writer) Write(p []byte) (int, error) {
	if err := w.admit("chunk.Write", len(p)); err != nil {
		return 0, err
	}
	defer w.store.wg.Done()
	for rest := p; len(rest) > 0; {
		n := min(len(rest), honeyant.FrameSize-int(w.inFrame))
		w.addToFrame(rest[:n])
		if err := w.take(rest[:n]); err != nil {
			return len(p) - len(rest), err
		}
		rest = rest[n:]
	}
	return len(p), nil
}

// WriteFrame appends one frame whose CRC came with it: honeyant.FrameSize bytes, less only
// for the last. Kind Corrupt if data do not match crc; the others as Write.
func (w *Writer) WriteFrame(data []byte, crc uint32) error {
	const op = "chunk.WriteFrame"
	if err := w.admit(op, len(data)); err != nil {
		return err
	}
	defer w.store.wg.Done()
	if err := w.verify(op, data, crc); err != nil {
		return err
	}
	return w.take(data)
}

// RelayFrame is WriteFrame for a chunk that passes from store to store, so that only one of them
// compresses it. The chunk must have exactly the announced length. data is the next frame, or its
// compressed form if it is shorter. RelayFrame may compress data in place. It returns what to pass
// on, even with an error.
func (w *Writer) RelayFrame(data []byte, crc uint32) ([]byte, error) {
	const op = "chunk.RelayFrame"
	if err := w.admit(op, len(data)); err != nil {
		return data, err
	}
	defer w.store.wg.Done()
	spare := w.store.frames.get()
	defer w.store.frames.put(spare)
	size, stored := min(honeyant.FrameSize, w.most-w.length), data
	if len(data) < int(size) {
		stored = spare[:size]
		if err := w.store.codecs.expand(stored, data); err != nil {
			return data, w.stick(corrupt(op, w.rec.id.String(), "frame %d: %v", len(w.rec.crcs), err))
		}
	}
	if err := w.verify(op, stored, crc); err != nil {
		return data, err
	}
	if len(data) == int(size) && w.sample.due() {
		data = data[:w.store.codecs.compress(data)]
	}
	if w.sample.on {
		stored = data
	}
	if w.rec.flags&flagEncrypted != 0 {
		w.store.options.Key.XOR(spare[:len(stored)], stored, w.rec.iv, int64(w.rec.stored))
		stored = spare[:len(stored)]
	}
	w.length, w.inFrame = w.length+size, size
	w.recordFrame(uint32(len(stored)))
	return data, w.gather(stored)
}

// verify checks that data is the whole next frame.
func (w *Writer) verify(op string, data []byte, crc uint32) error {
	if w.inFrame != 0 || len(data) == 0 || len(data) > honeyant.FrameSize {
		return w.stick(honeyant.E(op, honeyant.Invalid, w.rec.id.String(), fmt.Errorf("a frame of %d bytes at %d", len(data), w.length)))
	}
	w.addToFrame(data)
	if w.frame != crc {
		return w.stick(corrupt(op, w.rec.id.String(), "frame %d does not match its checksum", len(w.rec.crcs)))
	}
	return nil
}

// admit refuses what cannot be taken; after nil the caller owes a wg.Done.
func (w *Writer) admit(op string, n int) error {
	switch {
	case w.err != nil:
		return w.err
	case w.done:
		return honeyant.E(op, honeyant.BadHandle, w.rec.id.String(), errors.New("the writer has ended"))
	case uint64(w.length)+uint64(n) > uint64(w.most):
		return w.stick(honeyant.E(op, honeyant.TooLarge, w.rec.id.String(), fmt.Errorf("more than the %d bytes announced", w.most)))
	}
	return w.store.begin(op)
}

func (w *Writer) stick(err error) error {
	if err != nil {
		w.err = err
	}
	return err
}

// take adds bytes to the frame being filled, and ends it when it is full.
func (w *Writer) take(p []byte) error {
	w.inFrame += uint32(len(p))
	w.length += uint32(len(p))
	if w.sample.due() || w.rec.flags&flagEncrypted != 0 {
		if w.held == nil {
			w.held = w.store.frames.get()[:0]
		}
		w.held = append(w.held, p...)
	} else if err := w.gather(p); err != nil {
		return err
	}
	if w.inFrame < honeyant.FrameSize {
		return nil
	}
	return w.endFrame()
}

// encodeHeld compresses and encrypts the held frame in place, and returns the bytes to store.
func (w *Writer) encodeHeld() []byte {
	b := w.held
	if w.sample.due() {
		b = b[:w.store.codecs.compress(b)]
	}
	if w.rec.flags&flagEncrypted != 0 {
		w.store.options.Key.XOR(b, b, w.rec.iv, int64(w.rec.stored))
	}
	return b
}

func (w *Writer) endFrame() (err error) {
	stored := w.inFrame
	if w.held != nil {
		b := w.encodeHeld()
		stored, err = uint32(len(b)), w.gather(b)
		w.store.frames.put((*[honeyant.FrameSize]byte)(w.held[:honeyant.FrameSize]))
		w.held = nil
	}
	w.recordFrame(stored)
	return err
}

// recordFrame enters the frame being filled into the record, and begins the next.
func (w *Writer) recordFrame(stored uint32) {
	w.rec.stored += stored
	if stored < w.inFrame {
		w.rec.flags |= flagCompressed
	}
	if w.sample.on {
		w.sample.note(stored < w.inFrame)
		w.rec.ends = append(w.rec.ends, w.rec.stored)
	}
	w.rec.crcs = append(w.rec.crcs, w.frame)
	w.inFrame = 0
	w.frame = frameSeed(w.rec.id, uint32(len(w.rec.crcs)))
}

// gather moves bytes into the slab, and the slab to the file whenever it is full and more comes.
// Without a slab they go to the file at once: a writer never waits for the buffers that others
// hold, for those others may be waiting for a node that waits for us.
func (w *Writer) gather(p []byte) error {
	for len(p) > 0 {
		w.takeSlab()
		if w.slab == nil {
			return w.stick(w.direct(p))
		}
		if w.slab.used == slabBody {
			if err := w.flush(); err != nil {
				return w.stick(err)
			}
		}
		n := copy(w.slab.buf[metaSize+w.slab.used:], p)
		w.slab.used += n
		p = p[n:]
	}
	return nil
}

// takeSlab takes a write buffer if one is free: the pool never grows (rule 37).
func (w *Writer) takeSlab() {
	if w.slab != nil {
		return
	}
	select {
	case w.slab = <-w.store.slabs:
		if w.slab == nil {
			w.slab = new(slab)
		}
		w.slab.used = 0
	default:
	}
}

func (w *Writer) giveSlab() {
	if w.slab != nil {
		w.store.slabs <- w.slab // never blocks: it came from there
		w.slab = nil
	}
}

// direct writes body bytes without a slab.
func (w *Writer) direct(p []byte) error {
	if !w.written {
		if err := w.writeMeta(make([]byte, w.meta())); err != nil {
			return err
		}
	}
	at := w.rec.bodyOffset() + int64(w.flushed)
	w.flushed += uint32(len(p))
	return w.writeAt(p, at)
}

// flush writes the slab out, with the header before the first of the body.
func (w *Writer) flush() error {
	body := w.slab.buf[metaSize:][:w.slab.used]
	w.slab.used = 0
	if !w.written {
		w.flushed += uint32(len(body))
		return w.writeMeta(w.slab.buf[metaSize-w.meta() : metaSize+len(body)])
	}
	at := w.rec.bodyOffset() + int64(w.flushed)
	w.flushed += uint32(len(body))
	return w.writeAt(body, at)
}

// writeMeta writes header, state and the bytes of body that follow them in b.
func (w *Writer) writeMeta(b []byte) error {
	clear(b[:w.meta()])
	if w.rec.head == 0 {
		w.rec.sectors, w.rec.most = uint32(w.place.size/sectorSize), w.most
		w.rec.encodeHeader(b[:sectorSize], w.place.seg.seed)
	}
	if from, to := w.state(); w.rec.status == live {
		w.encodeState(b[from:to])
	}
	w.written = true
	return w.writeAt(b, w.place.off)
}

// state returns which bytes of the record say that it is live.
func (w *Writer) state() (from, to int64) {
	if w.rec.head > 0 {
		return 0, w.meta()
	}
	return sectorSize, metaSize
}

func (w *Writer) encodeState(b []byte) {
	if rec := w.rec.masked(w.store.options.Key); rec.head > 0 {
		rec.encodeHead(b, w.place.seg.seed)
	} else {
		rec.encodeState(b, w.place.seg.seed)
	}
}

// writeAt writes to the segment, and syncs when much has gathered.
func (w *Writer) writeAt(p []byte, off int64) error {
	if len(p) == 0 {
		return nil
	}
	seg := w.place.seg
	if _, err := seg.file.WriteAt(p, off); err != nil {
		return w.store.noteRefusal(int64(len(p)), w.store.writeError(seg, err))
	}
	seg.group.mu.Lock()
	seg.group.dirty += int64(len(p))
	due := seg.group.dirty >= syncEvery
	seg.group.mu.Unlock()
	if due {
		return w.store.sync(seg)
	}
	return nil
}

// writeError keeps a full disk apart from a broken one.
func (s *Store) writeError(seg *segment, err error) error {
	if errors.Is(err, honeyant.NoSpace) {
		return err
	}
	return s.fail(seg, err)
}

// Abort gives the chunk up and frees its room.
func (w *Writer) Abort() {
	if w.done {
		return
	}
	w.done = true
	if !w.store.enter() {
		w.giveSlab()
		w.place.seg.release()
		return
	}
	defer w.store.wg.Done()
	w.drop()
}

// drop frees the place: all of it, or what is behind header and state if they may be on disk.
func (w *Writer) drop() {
	w.giveSlab()
	keep := int64(0)
	if w.written {
		keep = w.size(0)
	}
	if w.written && w.rec.status == live {
		// The live state may have been written. Nobody was told, and a read would fail, but
		// the record is not to be listed after a restart if that can be helped.
		from, to := w.state()
		_, _ = w.place.seg.file.WriteAt(zeros[:to-from], w.place.off+from)
	}
	w.store.trim(&w.place, keep, w.written)
	w.store.finish(w.place)
}
