package buffers

import (
	"os"

	"github.com/honeyant/honeyant/filesystem/handover"
)

// Arena hands out a Pool's buffers from memory that outlives the process.
type Arena struct {
	mem  *handover.Arena
	free [classes][]uint32 // numbers of the free buffers; guarded by Pool.mu
}

// NewArena returns an arena for a pool of limit bytes.
func NewArena(limit int64) (*Arena, error) {
	mem, err := handover.NewArena(ceiling(limit))
	if err != nil {
		return nil, err
	}
	a := &Arena{mem: mem}
	for class := range a.free {
		for n := mem.Count(class) - 1; n >= 0; n-- {
			a.free[class] = append(a.free[class], uint32(n))
		}
	}
	return a, nil
}

// File returns the file from which another process can read the arena. The Arena still owns it.
func (a *Arena) File() *os.File { return a.mem.File() }

// Close releases the memory. None of its buffers may be in use.
func (a *Arena) Close() error { return a.mem.Close() }

// get allocates a buffer. It returns nil if the class has none left.
func (a *Arena) get(class int) *Buffer {
	n := len(a.free[class])
	if n == 0 {
		return nil
	}
	b := &Buffer{Class: class, arena: a, number: a.free[class][n-1]}
	a.free[class] = a.free[class][:n-1]
	b.B, b.head = a.mem.Buffer(class, b.number)
	return b
}

// put frees a buffer and returns its pages to the kernel.
func (a *Arena) put(b *Buffer) {
	a.free[b.Class] = append(a.free[b.Class], b.number)
	a.mem.Free(b.Class, b.number)
}

// Begin marks the buffer as empty, and assigns it to the file ino at offset off.
func (b *Buffer) Begin(ino uint64, off int64) {
	if b.head != nil {
		b.arena.mem.Begin(b.head, ino, off)
	}
}

// Filled records that the buffer holds n bytes.
func (b *Buffer) Filled(n int) {
	if b.head != nil {
		b.head.Filled(n)
	}
}

// KeepTimes records that the file's times were set after these bytes were written.
func (b *Buffer) KeepTimes() {
	if b.head != nil {
		b.head.KeepTimes()
	}
}

// KillPriv records that these bytes clear setuid and setgid.
func (b *Buffer) KillPriv() {
	if b.head != nil {
		b.head.KillPriv()
	}
}

// SetRepeated records whether the writers of all these bytes send them again after a crash.
func (b *Buffer) SetRepeated(all bool) {
	if b.head != nil {
		b.head.SetRepeated(all)
	}
}

// Disown stops the next process from restoring the buffer's bytes.
func (b *Buffer) Disown() {
	if b.head != nil {
		b.head.Clear()
	}
}
