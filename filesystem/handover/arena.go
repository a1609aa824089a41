package handover

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Arena is memory for write buffers that outlives the process. A process that has its file can
// read the buffers, and find which file each belongs to (doc/format/ledger.md). Each class has
// address space for as many buffers as their pool may hand out, but only those in use take memory.
type Arena struct {
	file  *os.File
	mem   []byte
	limit int64
	seq   atomic.Uint64
}

const (
	// Classes is the number of buffer sizes.
	Classes = 6
	// Reserve is the most bytes that a pool may hand out beyond its limit.
	Reserve = 512 << 10
)

// ClassSize returns the size of a class's buffers in bytes: 4 KiB, and four times the previous one.
func ClassSize(class int) int64 { return 4 << 10 << (2 * class) }

const (
	arenaMagic  = "HYBYTES\x01" // its last byte is the version
	arenaHeader = 4096
	atLimit     = 8
	spareOf     = 2 // extra buffers per class, for while one replaces another
)

// Head describes a buffer's content. The process may be killed between any two stores, so ino is
// set last and cleared first.
type Head struct {
	ino, off atomic.Uint64
	n        atomic.Uint64 // valid bytes at the start of the buffer
	order    atomic.Uint64 // where two buffers overlap in a file, the higher order wins
	flags    atomic.Uint64
	_        [3]uint64
}

const headSize = int(unsafe.Sizeof(Head{}))

// Flags of a Head.
const (
	flagKeepTimes = 1 << iota
	flagKillPriv
	flagRepeated
)

// countOf returns the maximum number of buffers of a class.
func countOf(limit int64, class int) int {
	return int((limit+Reserve)/ClassSize(class)) + spareOf
}

// place returns the offsets of a class's heads and buffers in the arena.
func place(limit int64, class int) (heads, data int64) {
	heads = arenaHeader
	for c := range class {
		heads += int64(countOf(limit, c) * headSize)
	}
	data = arenaHeader
	for c := range Classes {
		data += int64(countOf(limit, c) * headSize)
	}
	data = (data + 4095) &^ 4095
	for c := range class {
		data += int64(countOf(limit, c)) * ClassSize(c)
	}
	return heads, data
}

// NewArena returns an arena for a pool of limit bytes.
func NewArena(limit int64) (*Arena, error) {
	fd, err := unix.MemfdCreate("honeyant-bytes", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	a := &Arena{file: os.NewFile(uintptr(fd), "bytes"), limit: limit}
	_, size := place(limit, Classes)
	if err := a.file.Truncate(size); err != nil {
		return nil, errors.Join(err, a.file.Close())
	}
	if a.mem, err = unix.Mmap(fd, 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED); err != nil {
		return nil, errors.Join(os.NewSyscallError("mmap", err), a.file.Close())
	}
	binary.LittleEndian.PutUint64(a.mem[atLimit:], uint64(limit))
	copy(a.mem, arenaMagic)
	return a, nil
}

// File returns the file from which another process can read the arena. The Arena still owns it.
func (a *Arena) File() *os.File { return a.file }

// Close releases the memory. None of its buffers may be in use.
func (a *Arena) Close() error { return errors.Join(unix.Munmap(a.mem), a.file.Close()) }

// Count returns how many buffers a class has. They are numbered from 0.
func (a *Arena) Count(class int) int { return countOf(a.limit, class) }

// Buffer returns the memory of a buffer, and its head.
func (a *Arena) Buffer(class int, number uint32) ([]byte, *Head) {
	heads, data := place(a.limit, class)
	size := ClassSize(class)
	at := data + int64(number)*size
	return a.mem[at : at+size : at+size], (*Head)(unsafe.Pointer(&a.mem[heads+int64(number)*int64(headSize)]))
}

// Free returns a buffer's pages to the kernel.
func (a *Arena) Free(class int, number uint32) {
	_, data := place(a.limit, class)
	size := ClassSize(class)
	// A failure only leaves the pages allocated.
	_ = unix.Fallocate(int(a.file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, data+int64(number)*size, size)
}

// Begin marks a buffer as empty, and assigns it to the file ino at offset off.
func (a *Arena) Begin(h *Head, ino uint64, off int64) {
	h.n.Store(0)
	h.flags.Store(0)
	h.off.Store(uint64(off))
	h.order.Store(a.seq.Add(1))
	h.ino.Store(ino)
}

// Filled records that the buffer holds n bytes.
func (h *Head) Filled(n int) { h.n.Store(uint64(n)) }

// KeepTimes records that the file's times were set after these bytes were written.
func (h *Head) KeepTimes() { h.flags.Or(flagKeepTimes) }

// KillPriv records that these bytes clear setuid and setgid.
func (h *Head) KillPriv() { h.flags.Or(flagKillPriv) }

// SetRepeated records whether all these bytes come from calls that are Repeated.
func (h *Head) SetRepeated(all bool) {
	if all {
		h.flags.Or(flagRepeated)
	} else {
		h.flags.And(^uint64(flagRepeated))
	}
}

// Clear stops the next process from restoring the buffer's bytes.
func (h *Head) Clear() { h.ino.Store(0) }

// Run is a range of a file that an earlier process had accepted but not stored.
type Run struct {
	Ino                 uint64
	Off                 int64
	Data                []byte // valid until Bytes.Close
	KeepTimes, KillPriv bool
	Repeated            bool // see Head.SetRepeated

	order uint64
}

// Bytes is what an earlier process has left in an Arena.
type Bytes struct {
	Runs []Run // oldest first; later runs override earlier ones
	mem  []byte
	file *os.File
}

// LoadBytes reads the runs from an Arena's file. On success, the result owns the file.
func LoadBytes(f *os.File) (*Bytes, error) {
	s, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if s.Size() < arenaHeader {
		return nil, fmt.Errorf("%d bytes are no arena", s.Size())
	}
	mem, err := unix.Mmap(int(f.Fd()), 0, int(s.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return nil, os.NewSyscallError("mmap", err)
	}
	limit := int64(binary.LittleEndian.Uint64(mem[atLimit:]))
	known := bytes.HasPrefix(mem, []byte(arenaMagic)) && limit > 0 && limit < s.Size()
	if known {
		_, size := place(limit, Classes)
		known = size == s.Size()
	}
	if !known {
		return nil, errors.Join(errors.New("not an arena, or one of a newer program"), unix.Munmap(mem))
	}
	l := &Bytes{mem: mem, file: f}
	for class := range Classes {
		heads, data := place(limit, class)
		for n := range countOf(limit, class) {
			h := (*Head)(unsafe.Pointer(&mem[heads+int64(n*headSize)]))
			size := min(int64(h.n.Load()), ClassSize(class))
			if h.ino.Load() == 0 || size == 0 {
				continue
			}
			at, flags := data+int64(n)*ClassSize(class), h.flags.Load()
			l.Runs = append(l.Runs, Run{
				Ino: h.ino.Load(), Off: int64(h.off.Load()), Data: mem[at : at+size], order: h.order.Load(),
				KeepTimes: flags&flagKeepTimes != 0, KillPriv: flags&flagKillPriv != 0, Repeated: flags&flagRepeated != 0,
			})
		}
	}
	slices.SortFunc(l.Runs, func(a, b Run) int { return cmp.Compare(a.order, b.order) })
	return l, nil
}

// Close releases the memory and the file.
func (l *Bytes) Close() error { return errors.Join(unix.Munmap(l.mem), l.file.Close()) }
