// This file keeps small notes in memory that outlives the process: whoever has its file
// descriptor finds them as they were when the process was killed, whatever moment that was. The
// next daemon learns from them what the kernel knows of its mounts.
//
// The memory has two halves. Notes are appended to one; when that has grown, those that count are
// copied to the other, which takes its place (doc/format/ledger.md).

package handover

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// LedgerKey names a note.
type LedgerKey struct {
	Kind uint16
	Of   uint32 // what it belongs to, such as a mount
	ID   uint64
}

// packed is a Key without padding, which a map hashes in one step.
type packed [2]uint64

func (k LedgerKey) pack() packed { return packed{uint64(k.Kind)<<32 | uint64(k.Of), k.ID} }

func (p packed) key() LedgerKey {
	return LedgerKey{Kind: uint16(p[0] >> 32), Of: uint32(p[0]), ID: p[1]}
}

const (
	ledgerMagic = "HYLEDGR\x01" // its last byte is the version
	header      = 4096
	half        = 64 << 20 // room; only what is written takes memory
	size        = header + 2*half
	tidyMin     = 4 << 20 // a half that is shorter is left alone
	tidyBy      = 4       // nor one of which a quarter counts

	noteHeader = 24
	gone       = 1 << 15 // in the kind: the note was taken back
)

// Offsets in the header.
const (
	atActive = 8  // the half in use
	atEnds   = 16 // of both halves
)

// ErrUnknownLedger says that the memory is none of a ledger that this program knows.
var ErrUnknownLedger = errors.New("not a ledger, or one of a newer program")

// Ledger is safe for concurrent use. Nil takes notes for nobody.
type Ledger struct {
	file *os.File
	mem  []byte

	mu    sync.Mutex // guards what follows
	at    map[packed]ledgerSlot
	live  int // bytes of notes that count
	fault error
	watch func()
}

// ledgerSlot is a note in the memory.
type ledgerSlot struct{ off, n int }

// NewLedger makes an empty one.
func NewLedger() (*Ledger, error) {
	fd, err := unix.MemfdCreate("honeyant-ledger", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	f := os.NewFile(uintptr(fd), "ledger")
	if err := f.Truncate(size); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	l, err := mapped(f)
	if err != nil {
		return nil, err
	}
	copy(l.mem, ledgerMagic)
	return l, nil
}

// OpenLedger goes on with one that another process had. The file is the Ledger's, unless this
// fails.
func OpenLedger(f *os.File) (*Ledger, error) {
	if s, err := f.Stat(); err != nil || s.Size() != size {
		return nil, errors.Join(ErrUnknownLedger, err)
	}
	l, err := mapped(f)
	if err != nil {
		return nil, err
	}
	if string(l.mem[:len(ledgerMagic)]) != ledgerMagic {
		return nil, errors.Join(ErrUnknownLedger, unix.Munmap(l.mem))
	}
	if err := l.read(); err != nil {
		return nil, errors.Join(err, unix.Munmap(l.mem))
	}
	return l, nil
}

func mapped(f *os.File) (*Ledger, error) {
	mem, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, os.NewSyscallError("mmap", err)
	}
	return &Ledger{file: f, mem: mem, at: map[packed]ledgerSlot{}}, nil
}

// File returns what another process needs to go on. It stays the Ledger's.
func (l *Ledger) File() *os.File { return l.file }

// Close lets the memory go; it lives on where its file is open elsewhere.
func (l *Ledger) Close() error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mem == nil {
		return nil
	}
	err := unix.Munmap(l.mem)
	l.mem, l.at = nil, nil
	return errors.Join(err, l.file.Close())
}

func (l *Ledger) number(off int) *atomic.Uint64 { return (*atomic.Uint64)(unsafe.Pointer(&l.mem[off])) }

func (l *Ledger) active() int { return int(l.number(atActive).Load() & 1) }

func (l *Ledger) end(half int) *atomic.Uint64 { return l.number(atEnds + 8*half) }

func start(n int) int { return header + n*half }

// read takes in what is there.
func (l *Ledger) read() error {
	n := l.active()
	off, end := start(n), start(n)+int(min(l.end(n).Load(), half))
	for off < end {
		key, taken, length, err := l.note(off, end)
		if err != nil {
			return err
		}
		l.index(key, l.at[key.pack()], ledgerSlot{off, length}, taken)
		off += length
	}
	return nil
}

// note reads the header of a note.
func (l *Ledger) note(off, end int) (key LedgerKey, taken bool, length int, err error) {
	if end-off < noteHeader {
		return key, false, 0, fmt.Errorf("%w: half a note", ErrUnknownLedger)
	}
	b := l.mem[off:]
	value := int(binary.LittleEndian.Uint32(b))
	kind := binary.LittleEndian.Uint16(b[4:])
	key = LedgerKey{Kind: kind &^ gone, Of: binary.LittleEndian.Uint32(b[8:]), ID: binary.LittleEndian.Uint64(b[16:])}
	length = noteLength(value)
	if value > half || length > end-off {
		return key, false, 0, fmt.Errorf("%w: a note of %d bytes", ErrUnknownLedger, value)
	}
	return key, kind&gone != 0, length, nil
}

// noteLength keeps notes aligned.
func noteLength(value int) int { return noteHeader + (value+7)&^7 }

// index replaces a key's old note, which may be zero.
func (l *Ledger) index(key LedgerKey, old, now ledgerSlot, taken bool) {
	if l.live -= old.n; taken {
		delete(l.at, key.pack())
		return
	}
	l.at[key.pack()] = now
	l.live += now.n
}

// Set notes a value, in place of the one there was. It counts from when Set returns.
func (l *Ledger) Set(key LedgerKey, value []byte) { l.write(key, value, false) }

// Delete takes a note back.
func (l *Ledger) Delete(key LedgerKey) { l.write(key, nil, true) }

func (l *Ledger) write(key LedgerKey, value []byte, taken bool) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mem == nil || l.fault != nil {
		return
	}
	old, there := l.at[key.pack()]
	if taken && !there {
		return
	}
	n := noteLength(len(value))
	if used := int(l.end(l.active()).Load()); used+n > tidyMin && used+n > tidyBy*(l.live+n) || used+n > half {
		l.tidy()
	}
	active := l.active()
	used := int(l.end(active).Load())
	if used+n > half {
		l.fail(fmt.Errorf("more than %d bytes of notes", half))
		return
	}
	off := start(active) + used
	b := l.mem[off : off+n]
	kind := key.Kind
	if taken {
		kind |= gone
	}
	binary.LittleEndian.PutUint32(b, uint32(len(value)))
	binary.LittleEndian.PutUint16(b[4:], kind)
	binary.LittleEndian.PutUint32(b[8:], key.Of)
	binary.LittleEndian.PutUint64(b[16:], key.ID)
	copy(b[noteHeader:], value)
	l.end(active).Store(uint64(used + n)) // from now on it counts
	l.index(key, old, ledgerSlot{off, n}, taken)
	if l.watch != nil {
		l.watch()
	}
}

// Watch makes the ledger call f after each note, while no other can be written. Tests crash there.
func (l *Ledger) Watch(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.watch = f
}

// fail makes the ledger one that nobody goes on with: half of the notes would be worse than none.
func (l *Ledger) fail(err error) {
	l.fault = err
	clear(l.mem[:len(ledgerMagic)])
}

// Taken returns the share of the room that notes take, from 0 to 1.
func (l *Ledger) Taken() float64 {
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fault != nil {
		return 1
	}
	return float64(l.live) / half
}

// Err tells why nobody can go on with it, nil if somebody can.
func (l *Ledger) Err() error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fault
}

// tidy copies what counts to the other half, and gives this one's memory back. With l.mu held.
func (l *Ledger) tidy() {
	old := l.active()
	now := 1 - old
	type note struct {
		key packed
		ledgerSlot
	}
	order := make([]note, 0, len(l.at))
	for key, p := range l.at {
		order = append(order, note{key, p})
	}
	slices.SortFunc(order, func(a, b note) int { return a.off - b.off })
	off := start(now)
	for _, p := range order {
		copy(l.mem[off:], l.mem[p.off:p.off+p.n])
		l.at[p.key] = ledgerSlot{off, p.n}
		off += p.n
	}
	l.end(now).Store(uint64(off - start(now)))
	l.number(atActive).Store(uint64(now))
	l.end(old).Store(0)
	// Without it the memory stays in use, no more.
	_ = unix.Fallocate(int(l.file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, int64(start(old)), half)
}

// Len returns the number of notes that count.
func (l *Ledger) Len() int {
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.at)
}

// Get returns a copy of a note's value.
func (l *Ledger) Get(key LedgerKey) (value []byte, ok bool) {
	if l == nil {
		return nil, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	p, ok := l.at[key.pack()]
	if !ok {
		return nil, false
	}
	return l.value(p), true
}

// Newer reports whether the note under a was made after that under b. Both must exist.
func (l *Ledger) Newer(a, b LedgerKey) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at[a.pack()].off > l.at[b.pack()].off
}

func (l *Ledger) value(p ledgerSlot) []byte {
	return slices.Clone(l.mem[p.off+noteHeader:][:binary.LittleEndian.Uint32(l.mem[p.off:])])
}

// All gives the notes of a kind that belong to something, in the order in which they were made. The
// values are copies.
func (l *Ledger) All(kind uint16, of uint32) iter.Seq2[uint64, []byte] {
	return func(yield func(uint64, []byte) bool) {
		if l == nil {
			return
		}
		type found struct {
			id    uint64
			off   int
			value []byte
		}
		var all []found
		l.mu.Lock()
		for k, p := range l.at {
			if key := k.key(); key.Kind == kind && key.Of == of {
				all = append(all, found{key.ID, p.off, l.value(p)})
			}
		}
		l.mu.Unlock()
		slices.SortFunc(all, func(a, b found) int { return a.off - b.off })
		for _, f := range all {
			if !yield(f.id, f.value) {
				return
			}
		}
	}
}

// Drop takes back all that belongs to something.
func (l *Ledger) Drop(of uint32) {
	if l == nil {
		return
	}
	var keys []LedgerKey
	l.mu.Lock()
	for k := range l.at {
		if key := k.key(); key.Of == of {
			keys = append(keys, key)
		}
	}
	l.mu.Unlock()
	for _, key := range keys {
		l.Delete(key)
	}
}
