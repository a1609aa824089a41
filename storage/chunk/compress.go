package chunk

import (
	"fmt"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/honeyant/honeyant"
)

// Frames are compressed one by one, so that a small read still costs one frame.
const (
	// compressFrom is the length of the shortest chunk that is compressed. Shorter ones come from
	// programs that wait in fsync, and would save a few sectors.
	compressFrom = honeyant.FrameSize
	// savedPart: a frame is stored compressed if that saves one part in so many.
	savedPart = 4
	// firstSkip is how many frames are stored untried after one that did not pay. It doubles with
	// each further one, so 4 of the 64 frames of an incompressible chunk are tried.
	firstSkip = 4
)

// codecs holds a store's encoders and decoders. The collector frees them when the store is idle.
type codecs struct{ encoders, decoders sync.Pool }

type encoder struct {
	*zstd.Encoder
	out []byte
}

// compress replaces the start of frame by its compressed form if that pays, and returns the length
// to store.
func (c *codecs) compress(frame []byte) int {
	e, ok := c.encoders.Get().(*encoder)
	if !ok {
		z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithEncoderCRC(false), zstd.WithWindowSize(honeyant.FrameSize), zstd.WithLowerEncoderMem(true))
		if err != nil {
			panic(err) // the options are constant
		}
		e = &encoder{Encoder: z}
	}
	defer c.encoders.Put(e)
	e.out = e.EncodeAll(frame, e.out[:0])
	if len(e.out) >= len(frame)-len(frame)/savedPart {
		return len(frame)
	}
	return copy(frame, e.out)
}

type decoder struct {
	*zstd.Decoder
	out [honeyant.FrameSize + 64]byte // with room to spare, zstd copies in whole words
}

// expand fills frame from its compressed form, which it may overlap.
func (c *codecs) expand(frame, stored []byte) error {
	d, ok := c.decoders.Get().(*decoder)
	if !ok {
		z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(2*honeyant.FrameSize))
		if err != nil {
			panic(err) // the options are constant
		}
		d = &decoder{Decoder: z}
	}
	defer c.decoders.Put(d)
	out, err := d.DecodeAll(stored, d.out[:0])
	if err == nil && len(out) != len(frame) {
		err = fmt.Errorf("a frame expands to %d bytes, want %d", len(out), len(frame))
	}
	copy(frame, out)
	return err
}

// expandFrames expands the frames from first on, whose stored bytes are at the start of p, to fill
// p. It begins with the last one, so that none is overwritten before its turn.
func (c *codecs) expandFrames(rec *record, first uint32, p []byte) error {
	base := rec.storedAt(first)
	for i := Frames(uint32(len(p))) - 1; i >= 0; i-- {
		n := first + uint32(i)
		frame, stored := p[i*honeyant.FrameSize:][:rec.frameSize(n)], p[rec.storedAt(n)-base:rec.storedAt(n+1)-base]
		if len(stored) == len(frame) {
			copy(frame, stored)
		} else if err := c.expand(frame, stored); err != nil {
			return err
		}
	}
	return nil
}

// sampler decides which frames of a chunk are worth trying to compress.
type sampler struct {
	on   bool
	skip int // frames until the next try
	last int // the previous skip; 0 after a frame that paid
}

func (s *sampler) due() bool { return s.on && s.skip == 0 }

// note takes in whether a frame was stored compressed.
func (s *sampler) note(paid bool) {
	switch {
	case s.skip > 0:
		s.skip--
	case paid:
		s.last = 0
	default:
		s.last = max(firstSkip, 2*s.last)
		s.skip = s.last
	}
}
