package fuse

import (
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/meta"
)

// ReadsPastPages reports whether this kernel lets the readers of a changing file bypass its pages.
func ReadsPastPages() bool { return atLeast(linux(), "6.6") }

// sharedFile is a file that is open through the kernel's pages, and elsewhere.
type sharedFile struct {
	t        *testing.T
	fs       *FS
	k        *fakeKernel
	node, fh uint64
}

func newSharedFile(t *testing.T) *sharedFile {
	fs, k := newDirect(t)
	out := create(t, fs, "f", syscall.O_RDWR)
	return &sharedFile{t, fs, k, out.NodeId, out.Fh}
}

func (f *sharedFile) header(thread uint32) gofuse.InHeader {
	return gofuse.InHeader{NodeId: f.node, Caller: gofuse.Caller{Pid: thread}}
}

// writeElsewhere writes ten bytes past this kernel.
func (f *sharedFile) writeElsewhere(off int64) {
	other, err := f.fs.volume.Open(f.t.Context(), honeyant.Ino(f.node), vfs.OpenFlags{Write: true})
	if err != nil {
		f.t.Fatal(err)
	}
	defer other.Release(f.t.Context(), 0)
	if _, err := other.WriteAt(f.t.Context(), make([]byte, 10), off, vfs.WriteFlags{}); err != nil {
		f.t.Fatal(err)
	}
}

// revalidate is the GETATTR before a read.
func (f *sharedFile) revalidate(thread uint32) (out gofuse.AttrOut) {
	if s := f.fs.GetAttr(nil, &gofuse.GetAttrIn{InHeader: f.header(thread), Flags_: gofuse.FUSE_GETATTR_FH, Fh_: f.fh}, &out); s != gofuse.OK {
		f.t.Error(s)
	}
	return out
}

func (f *sharedFile) lock() gofuse.Status {
	return f.fs.SetLk(nil, &gofuse.LkIn{InHeader: f.header(0), Fh: f.fh, Owner: 1, Lk: gofuse.FileLock{End: toEnd, Typ: syscall.F_WRLCK}})
}

func (f *sharedFile) expect(drops int, sizes ...uint64) {
	f.t.Helper()
	f.k.mu.Lock()
	defer f.k.mu.Unlock()
	if len(f.k.unstored) != drops || !slices.Equal(f.k.sizes, sizes) {
		f.t.Errorf("dropped %v and raised the size to %v; want %d drops and %v", f.k.unstored, f.k.sizes, drops, sizes)
	}
}

// The size rises, and a reply shows it, only when no thread can hold the old last page.
func TestSizeRisesAfterTheLastReader(t *testing.T) {
	const reader, other = 1 << 30, 1<<30 + 1 // above all real threads
	f := newSharedFile(t)
	var preempted atomic.Bool
	looked := make(chan struct{}, 1)
	f.fs.cache.Runtime = func(thread uint32) (string, bool) {
		if thread != reader || !preempted.Load() {
			return "", false
		}
		select {
		case looked <- struct{}{}:
		default:
		}
		return "no progress", true
	}
	f.revalidate(reader)
	f.writeElsewhere(0)
	f.revalidate(reader)
	f.expect(1, 10)
	if _, s := f.fs.Read(nil, &gofuse.ReadIn{InHeader: f.header(reader), Fh: f.fh, Size: 4096}, make([]byte, 4096)); s != gofuse.OK {
		t.Fatal(s)
	}

	preempted.Store(true)
	f.writeElsewhere(10)
	replied := make(chan gofuse.AttrOut, 1)
	go func() { replied <- f.revalidate(other) }()
	for range 3 {
		select {
		case <-looked:
		case <-replied:
			t.Fatal("a reply shows the new size while a reader may hold the last page")
		}
	}
	f.expect(2, 10)
	preempted.Store(false)
	if out := <-replied; out.Size != 20 || out.Timeout() != 0 {
		t.Errorf("size %d for %v, want 20 without a timeout", out.Size, out.Timeout())
	}
	f.expect(2, 10, 20)
	if open(t, f.fs, f.node, syscall.O_RDONLY).OpenFlags&gofuse.FOPEN_DIRECT_IO == 0 {
		t.Error("a new reader of a file that keeps growing uses the kernel's pages")
	}
}

// A program whose old pages cannot be dropped is not told that it has the lock.
func TestLockWaitsForThePages(t *testing.T) {
	f := newSharedFile(t)
	f.writeElsewhere(0)
	f.k.hang, f.fs.options.Deadline = make(chan struct{}), 10*time.Millisecond
	if s := f.lock(); s != gofuse.EIO {
		t.Errorf("while a READ hangs: %v", s)
	}
	close(f.k.hang)
	f.fs.options.Deadline = time.Minute
	if s := f.lock(); s != gofuse.OK {
		t.Error(s)
	}
	f.expect(1, 10)
}

// A file that only this kernel changes needs no notification, except for its size at a first open.
func TestOwnChangesNeedNoRefresh(t *testing.T) {
	f := newSharedFile(t)
	f.k.nudge = func(nudge.Call) error {
		t.Error("a nudge after this kernel's own truncation")
		return nil
	}
	for n := range uint64(5) {
		if _, s := f.fs.Write(nil, &gofuse.WriteIn{InHeader: f.header(0), Fh: f.fh, Offset: 100 * n, Size: 100}, make([]byte, 100)); s != gofuse.OK {
			t.Fatal(s)
		}
		f.revalidate(0)
		truncate := gofuse.SetAttrIn{SetAttrInCommon: gofuse.SetAttrInCommon{InHeader: f.header(0), Valid: gofuse.FATTR_SIZE, Size: 150 * n}}
		if s := f.fs.SetAttr(nil, &truncate, new(gofuse.AttrOut)); s != gofuse.OK || f.lock() != gofuse.OK {
			t.Fatal(s)
		}
		f.revalidate(0)
	}
	f.expect(0)
	f.fs.Release(nil, &gofuse.ReleaseIn{InHeader: f.header(0), Fh: f.fh})
	if open(t, f.fs, f.node, syscall.O_RDONLY).OpenFlags&gofuse.FOPEN_DIRECT_IO != 0 {
		t.Error("a reader bypasses the kernel's pages")
	}
	f.expect(0, 600)
}

// A refresh does not bring back the size from before a truncation. In case it just has, a nudge
// follows.
func TestTruncationDuringARefresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFile(t)
		var nudged []uint64
		f.k.nudge = func(c nudge.Call) error { nudged = append(nudged, c.Size); return nil }
		f.writeElsewhere(90)
		f.k.hang = make(chan struct{})
		go f.lock()
		synctest.Wait()
		truncate := gofuse.SetAttrIn{SetAttrInCommon: gofuse.SetAttrInCommon{InHeader: f.header(0), Valid: gofuse.FATTR_SIZE, Size: 30}}
		if s := f.fs.SetAttr(nil, &truncate, new(gofuse.AttrOut)); s != gofuse.OK {
			t.Fatal(s)
		}
		close(f.k.hang)
		synctest.Wait()
		f.expect(1, 30)
		if f.revalidate(1); !slices.Equal(nudged, []uint64{30}) {
			t.Errorf("nudges at %v, want one at 30", nudged)
		}
	})
}

func TestLookAtThread(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	self := uint32(syscall.Gettid())
	before, runnable := proc.Runtime(self)
	time.Sleep(time.Millisecond) // the kernel counts the time when a thread stops running
	if after, _ := proc.Runtime(self); !runnable || after == before {
		t.Errorf("runnable: %v; has run for %q, then for %q", runnable, before, after)
	}
	if !slices.Contains(proc.Of(syscall.Getpid()).Threads(), int(self)) {
		t.Error("a thread is missing from its process")
	}
}

// A reply shows a smaller size only after a nudge has lowered the kernel's. The nudge's own
// requests do not wait for it.
func TestSizeFallsBeforeAReply(t *testing.T) {
	f := newSharedFile(t)
	f.writeElsewhere(90)
	f.revalidate(1)
	var nudged []uint64
	f.k.nudge = func(p nudge.Call) error {
		in, out := gofuse.OpenIn{InHeader: f.header(nudger)}, gofuse.OpenOut{}
		if s := f.fs.Open(nil, &in, &out); s != gofuse.OK || out.OpenFlags != gofuse.FOPEN_NOFLUSH {
			t.Errorf("the nudge's open: %v, flags %#x", s, out.OpenFlags)
		}
		_, before := f.k.told()
		attrs := f.revalidate(nudger)
		if _, after := f.k.told(); after == before || attrs.Timeout() != 0 {
			t.Error("the kernel may take the size from the nudge's GETATTR")
		}
		f.fs.Release(nil, &gofuse.ReleaseIn{InHeader: f.header(0), Fh: out.Fh})
		if nudged = append(nudged, p.Size); len(nudged) < 3 {
			return nudge.ErrLarger
		}
		return nil
	}
	if _, err := f.fs.volume.SetAttr(t.Context(), &meta.SetAttr{Ino: honeyant.Ino(f.node), Valid: meta.SetSize, Size: 30}); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if out := f.revalidate(1); out.Size != 30 || !slices.Equal(nudged, []uint64{30, 30, 30}) {
			t.Errorf("size %d after the nudges %v, want 30 after three", out.Size, nudged)
		}
	}
}

func TestFailedNudgesWarnOnce(t *testing.T) {
	f, log := newSharedFile(t), new(strings.Builder)
	f.fs.cache.Log = slog.New(slog.NewTextHandler(log, nil))
	f.writeElsewhere(90)
	f.revalidate(1)
	for _, size := range []uint64{30, 20} {
		if _, err := f.fs.volume.SetAttr(t.Context(), &meta.SetAttr{Ino: honeyant.Ino(f.node), Valid: meta.SetSize, Size: size}); err != nil {
			t.Fatal(err)
		}
		if out := f.revalidate(1); out.Size != size || strings.Count(log.String(), "level=WARN") != 1 {
			t.Errorf("size %d, want %d and one warning:\n%s", out.Size, size, log)
		}
	}
}

// A write drops its pages only if another thread's READ may have overtaken it.
func TestWriteDropsOvertakenPages(t *testing.T) {
	const writer, other = 1 << 30, 1<<30 + 1
	f, page := newSharedFile(t), uint32(pageSize)
	read := func(thread, at uint32) {
		in := gofuse.ReadIn{InHeader: f.header(thread), Fh: f.fh, Offset: uint64(at), Size: page}
		if _, s := f.fs.Read(nil, &in, make([]byte, page)); s != gofuse.OK {
			t.Fatal(s)
		}
	}
	write := func(at uint32, drops int) {
		t.Helper()
		in := gofuse.WriteIn{InHeader: f.header(writer), Fh: f.fh, Offset: uint64(at), Size: page}
		if _, s := f.fs.Write(nil, &in, make([]byte, page)); s != gofuse.OK {
			t.Fatal(s)
		}
		f.expect(drops)
	}
	write(100*page, 0)
	read(writer, 0)
	read(other, page)
	write(0, 0)
	write(page, 0)
	read(other, 0)
	write(0, 1)
	for n := range uint32(2 * mostPageReads) {
		read(other, n*page)
	}
	write((mostPageReads+5)*page, 2)
}
