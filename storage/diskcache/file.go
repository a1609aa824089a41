package diskcache

import (
	"encoding/binary"
	"errors"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

// A file is a table with a slot for each frame, followed by frames in the order of their arrival.
const (
	frameSize = honeyant.FrameSize
	maxFrames = honeyant.ChunkSize / frameSize
	slotSize  = 24
	tableSize = disk.SectorSize
	maxFile   = tableSize + 2*honeyant.ChunkSize // readers that race may store a frame twice
)

// slot is a frame's offset (0 if absent), CRC and IV.
type slot []byte

func (s slot) offset() int64  { return int64(binary.BigEndian.Uint32(s)) }
func (s slot) crc() []byte    { return s[4:8] }
func (s slot) iv() diskkey.IV { return diskkey.IV(s[8:]) }

var framePool = sync.Pool{New: func() any { return new([frameSize]byte) }}

// open returns a chunk's file and its slots from first on, or nil.
func (c *Cache) open(name Name, first, frames int) (disk.File, []byte) {
	if !c.touch(name) {
		return nil, nil
	}
	f, err := c.fs.Open(fileName(name))
	if err != nil {
		_ = c.remove(name) // so that its size no longer counts
		return nil, nil
	}
	slots := make([]byte, frames*slotSize)
	if _, err := f.ReadAt(slots, int64(first*slotSize)); err != nil {
		f.Close()
		return nil, nil
	}
	return f, slots
}

// frames returns a bit for each frame of the chunk that the cache seems to have.
func (c *Cache) frames(name Name) (have uint64) {
	f, slots := c.open(name, 0, maxFrames)
	if f == nil {
		return 0
	}
	defer f.Close()
	for i := range maxFrames {
		if slot(slots[i*slotSize:]).offset() != 0 {
			have |= 1 << i
		}
	}
	return have
}

// read passes length bytes to take, frame by frame from first on. It stops at an error of take, and
// at a frame that is missing or damaged.
func (c *Cache) read(name Name, first, length int, take func(frame []byte) error) {
	frames := chunk.Frames(uint32(length))
	f, slots := c.open(name, first, frames)
	if f == nil {
		return
	}
	defer f.Close()
	buf := framePool.Get().(*[frameSize]byte)
	defer framePool.Put(buf)
	for i := range frames {
		s := slot(slots[i*slotSize:])
		if s.offset() == 0 {
			return
		}
		frame := buf[:min(frameSize, length-i*frameSize)]
		n, _ := f.ReadAt(frame, s.offset())
		if c.o.Key != nil {
			c.crypt(s, frame)
		}
		if n < len(frame) || chunk.FrameCRC(name, uint32(first+i), frame) != binary.BigEndian.Uint32(s.crc()) {
			c.damaged.Add(1)
			_ = c.remove(name) // else the next read tries again
			return
		}
		if take(frame) != nil {
			return
		}
	}
}

// crypt encrypts or decrypts a frame and the CRC in its slot.
func (c *Cache) crypt(s slot, frame []byte) {
	c.o.Key.XOR(frame, frame, s.iv(), 0)
	c.o.Key.XOR(s.crc(), s.crc(), s.iv(), frameSize)
}

// store is the work of put. p belongs to the caller.
func (c *Cache) store(caller *syncx.StallCaller, name Name, first int, p []byte) {
	have := c.frames(name)
	for len(p) > 0 {
		run, had := 1, have>>first&1
		for run*frameSize < len(p) && have>>(first+run)&1 == had {
			run++
		}
		n := min(len(p), run*frameSize)
		if had == 0 {
			at, ok := c.reserve(name, sectors(int64(n)))
			if !ok {
				return
			}
			c.release(name, c.write(caller, name, first, p[:n], at))
		}
		first, p = first+run, p[n:]
	}
}

func (c *Cache) write(caller *syncx.StallCaller, name Name, first int, p []byte, at int64) error {
	f, err := c.fs.Create(fileName(name))
	if errors.Is(err, honeyant.Exist) {
		f, err = c.fs.Open(fileName(name))
	}
	if err != nil {
		return err
	}
	defer f.Close()
	buf := framePool.Get().(*[frameSize]byte)
	defer framePool.Put(buf)
	slots := make([]byte, chunk.Frames(uint32(len(p)))*slotSize)
	for i := 0; len(p) > 0; i++ {
		s, frame := slot(slots[i*slotSize:]), buf[:min(len(p), frameSize)]
		if caller.With(func() { copy(frame, p) }) != nil {
			break // the other slots stay empty
		}
		binary.BigEndian.PutUint32(s, uint32(at))
		binary.BigEndian.PutUint32(s.crc(), chunk.FrameCRC(name, uint32(first+i), frame))
		if c.o.Key != nil {
			iv := diskkey.NewIV()
			copy(s[8:], iv[:])
			c.crypt(s, frame)
		}
		if _, err := f.WriteAt(frame, at); err != nil {
			return err
		}
		p, at = p[len(frame):], at+frameSize
	}
	_, err = f.WriteAt(slots, int64(first*slotSize))
	return err
}
