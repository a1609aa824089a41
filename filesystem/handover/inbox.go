// This file keeps the buffers for FUSE requests in shared memory, so that the next daemon can
// answer the requests that this one had read when it ended (doc/format/ledger.md).
//
// The kernel ties a request to the open /dev/fuse file, not to the process that read it. It copies
// the request and marks it as sent in one system call. So however a daemon ends, each request is
// either still queued in the kernel or complete in one of these buffers. FUSE_NOTIFY_RESEND would
// do the same job, but only from Linux 6.9 on.

package handover

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// SmallInboxSize is the size of the buffers for requests without file data.
const SmallInboxSize = 8 << 10

const (
	inboxMagic = "HYINBOX\x01" // the last byte is the version
	atCounts   = 8             // a uint32 for each pool
	align      = 64 << 10      // the largest page size

	// Only buffers that were used take memory. Each program that waits for a lock keeps a small
	// one.
	maxLarge = 256
	maxSmall = 32 << 10

	inHeaderSize = 40 // struct fuse_in_header
	atUnique     = 8
)

// Inbox holds the request buffers of one connection. It is safe for concurrent use.
type Inbox struct {
	Large, Small InboxPool

	file *os.File
	mem  []byte
}

// InboxPool hands out buffers of one size.
type InboxPool struct {
	size  int
	mem   []byte
	count []byte // in shared memory: the number of buffers ever used

	mu   sync.Mutex // guards count and free
	free [][]byte
}

func rounded(n int) int { return (n + align - 1) / align * align }

func fileSize(large int) int { return align + maxLarge*rounded(large) + maxSmall*SmallInboxSize }

// NewInbox creates an inbox for requests of up to large bytes.
func NewInbox(large int) (*Inbox, error) {
	fd, err := unix.MemfdCreate("honeyant-inbox", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	f := os.NewFile(uintptr(fd), "inbox")
	defer f.Close()
	_, err = f.WriteString(inboxMagic)
	if err = errors.Join(err, f.Truncate(int64(fileSize(large)))); err != nil {
		return nil, err
	}
	return OpenInbox(f, large)
}

// OpenInbox maps the inbox of an earlier process. The caller keeps f. Call Unanswered before Get.
func OpenInbox(f *os.File, large int) (*Inbox, error) {
	found := make([]byte, len(inboxMagic))
	_, err := f.ReadAt(found, 0)
	s, err2 := f.Stat()
	if err = errors.Join(err, err2); err != nil || string(found) != inboxMagic || s.Size() != int64(fileSize(large)) {
		return nil, errors.Join(errors.New("the request buffers have an unknown format"), err)
	}
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("fcntl", err)
	}
	mem, err := unix.Mmap(fd, 0, fileSize(large), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, errors.Join(os.NewSyscallError("mmap", err), unix.Close(fd))
	}
	split := align + maxLarge*rounded(large)
	return &Inbox{
		Large: InboxPool{size: rounded(large), mem: mem[align:split], count: mem[atCounts:]},
		Small: InboxPool{size: SmallInboxSize, mem: mem[split:], count: mem[atCounts+4:]},
		file:  os.NewFile(uintptr(fd), "inbox"), mem: mem,
	}, nil
}

// File returns the shared memory, for Open in another process.
func (b *Inbox) File() *os.File { return b.file }

// Close unmaps the memory. No buffer may be in use.
func (b *Inbox) Close() error { return errors.Join(unix.Munmap(b.mem), b.file.Close()) }

// Get returns a buffer, or nil if all are in use.
func (p *InboxPool) Get() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.free); n > 0 {
		b := p.free[n-1]
		p.free = p.free[:n-1]
		return b
	}
	n := p.used()
	if n == len(p.mem)/p.size {
		return nil
	}
	binary.LittleEndian.PutUint32(p.count, uint32(n+1))
	return p.buffer(n)
}

// Put returns a buffer whose request was answered or copied.
func (p *InboxPool) Put(b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, b[:p.size])
}

func (p *InboxPool) used() int {
	return min(int(binary.LittleEndian.Uint32(p.count)), len(p.mem)/p.size)
}

// buffer returns buffer n with all its pages mapped. The kernel takes no page fault for a process
// that is being killed; it would fail the request with EIO.
func (p *InboxPool) buffer(n int) []byte {
	b := p.mem[n*p.size : (n+1)*p.size : (n+1)*p.size]
	for at := 0; at < len(b); at += 4096 {
		atomic.AddUint32((*uint32)(unsafe.Pointer(&b[at])), 0)
	}
	return b
}

// InboxRequest is a request that an earlier process read and did not answer.
type InboxRequest struct {
	Unique uint64
	Data   []byte
	Pool   *InboxPool // return Data here after the reply
}

// Unanswered returns the requests for which the connection fd still expects an answer, and frees
// all other buffers. The earlier process must have ended.
func (b *Inbox) Unanswered(fd int) ([]InboxRequest, error) {
	var all []InboxRequest
	seen := map[uint64]bool{}
	// Large first: the copy in Small may be incomplete.
	for _, p := range []*InboxPool{&b.Large, &b.Small} {
		for n := range p.used() {
			data := p.buffer(n)
			length, unique := int(binary.NativeEndian.Uint32(data)), binary.NativeEndian.Uint64(data[atUnique:])
			waits, err := pending(fd, unique)
			if err != nil {
				return nil, err
			}
			if !waits || seen[unique] || length < inHeaderSize || length > len(data) {
				p.Put(data)
				continue
			}
			seen[unique] = true
			all = append(all, InboxRequest{unique, data[:length], p})
		}
	}
	return all, nil
}

// interruptBit is FUSE_INT_REQ_BIT: it turns a request's number into that of its INTERRUPT.
const interruptBit = 1

// pending reports whether the kernel waits for the reply to a request. Only the kernel knows, since
// a daemon may die between writing a reply and recording that. To find out, pending answers the
// request's INTERRUPT with EAGAIN. That leaves the request alone, and repeats the INTERRUPT if
// there was one (fuse_dev_do_write in fs/fuse/dev.c).
func pending(fd int, unique uint64) (bool, error) {
	if unique == 0 || unique&interruptBit != 0 {
		return false, nil
	}
	var out [16]byte // struct fuse_out_header
	again := -int32(unix.EAGAIN)
	binary.NativeEndian.PutUint32(out[:], uint32(len(out)))
	binary.NativeEndian.PutUint32(out[4:], uint32(again))
	binary.NativeEndian.PutUint64(out[8:], unique|interruptBit)
	for {
		switch _, err := unix.Write(fd, out[:]); err {
		case nil, unix.EINVAL: // EINVAL: it is pending and was not interrupted
			return true, nil
		case unix.ENOENT:
			return false, nil
		case unix.EINTR:
		default:
			return false, fmt.Errorf("cannot ask the kernel about request %d: %w", unique, err)
		}
	}
}
