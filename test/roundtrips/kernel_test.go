package roundtrips

import (
	"context"
	"errors"
	"math"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/test/sim"
)

// kernel is what Linux keeps for one mount. It caches pages, but no names or attributes: a real
// kernel has those only under a lease, and then the volume answers without a message too.
type kernel struct {
	t       testing.TB
	v       *vfs.Volume
	numbers atomic.Uint32 // of threads and lock owners
	closing sync.WaitGroup
	kept    []*file // see keepOpen

	mu    sync.Mutex
	locks map[honeyant.Ino]chan struct{} // of directories
	pages map[page]bool
}

type page struct {
	ino            honeyant.Ino
	version, index uint64
}

const (
	pageSize       = 4096
	firstReadAhead = 128 << 10 // the most that a read from the start of a file fetches beyond itself
)

// thread turns a program's system calls into the calls that a mount makes for them. Its paths begin
// at dir. An error fails the test.
type thread struct {
	*kernel
	ctx context.Context
	dir string
}

func mount(h *sim.Host, t testing.TB, dir string) thread {
	k := &kernel{t: t, v: h.Volume(), locks: map[honeyant.Ino]chan struct{}{}, pages: map[page]bool{}}
	return thread{kernel: k, dir: dir}.fork()
}

// fork returns another thread on the same machine.
func (p thread) fork() thread {
	p.ctx = context.WithValue(context.Background(), metacache.ThreadKey{}, p.numbers.Add(1))
	return p
}

func (p thread) in(dir string) thread {
	p.dir = path.Join(p.dir, dir)
	return p
}

// parallel shares the numbers below count among threads, in equal runs.
func (p thread) parallel(threads, count int, work func(p thread, i int)) {
	var all sync.WaitGroup
	for n := range threads {
		p := p.fork()
		all.Go(func() {
			for i := n * count / threads; i < (n+1)*count/threads; i++ {
				work(p, i)
			}
		})
	}
	all.Wait()
}

func (k *kernel) check(err error) {
	if k.t.Helper(); err != nil {
		k.t.Fatal(err)
	}
}

// lock takes the locks that Linux holds on directories while their names change.
func (k *kernel) lock(dirs ...honeyant.Ino) (unlock func()) {
	slices.Sort(dirs)
	var held []chan struct{}
	for _, dir := range slices.Compact(dirs) {
		k.mu.Lock()
		if k.locks[dir] == nil {
			k.locks[dir] = make(chan struct{}, 1)
		}
		held = append(held, k.locks[dir])
		k.mu.Unlock()
		held[len(held)-1] <- struct{}{}
	}
	return func() {
		for _, l := range held {
			<-l
		}
	}
}

func (p thread) getAttr(ino honeyant.Ino) honeyant.Attr {
	a, err := p.v.GetAttr(p.ctx, ino)
	p.check(err)
	return a
}

// lookup checks the directory's permissions, and finds a name. The inode is 0 if there is none.
// The programs own their files, so Linux asks for no ACL.
func (p thread) lookup(dir honeyant.Ino, name string) honeyant.Attr {
	p.getAttr(dir)
	a, err := p.v.Lookup(p.ctx, dir, name)
	if !errors.Is(err, honeyant.NotExist) {
		p.check(err)
	}
	return a
}

func (p thread) stat(name string) honeyant.Attr {
	a := honeyant.Attr{Ino: honeyant.RootIno}
	for part := range strings.SplitSeq(path.Join(p.dir, name), "/") {
		dir := a.Ino
		if dir == 0 || part == "." {
			break
		}
		if a = p.lookup(dir, part); a.Ino == 0 {
			p.lock(dir)() // it has no such name cached, so the lookup waits for changes
		}
	}
	return a
}

func (p thread) parent(name string) (honeyant.Ino, string) {
	return p.stat(path.Dir(name)).Ino, path.Base(name)
}

func (p thread) mkdirAll(name string) {
	if p.stat(name).Ino != 0 {
		return
	}
	name, p.dir = path.Join(p.dir, name), "."
	p.mkdirAll(path.Dir(name))
	p.make(name, vfs.NewNode{Mode: honeyant.ModeDir | 0o755})
}

func (p thread) make(name string, n vfs.NewNode) {
	n.Parent, n.Name = p.parent(name)
	defer p.lock(n.Parent)()
	p.lookup(n.Parent, n.Name)
	_, err := p.v.Make(p.ctx, n)
	p.check(err)
}

func (p thread) symlink(name string) {
	p.make(name, vfs.NewNode{Mode: honeyant.ModeSymlink | 0o777, Target: "target"})
}

func (p thread) link(from, to string) {
	ino := p.stat(from).Ino
	dir, base := p.parent(to)
	defer p.lock(dir)()
	p.lookup(dir, base)
	_, err := p.v.Link(p.ctx, ino, dir, base)
	p.check(err)
}

func (p thread) remove(name string) {
	dir, base := p.parent(name)
	defer p.lock(dir)()
	if a := p.lookup(dir, base); a.IsDir() {
		p.check(p.v.Rmdir(p.ctx, dir, base))
	} else {
		p.check(p.v.Unlink(p.ctx, dir, base))
	}
}

func (p thread) rename(from, to string) {
	op := &meta.Rename{}
	op.OldParent, op.OldName = p.parent(from)
	op.NewParent, op.NewName = p.parent(to)
	defer p.lock(op.OldParent, op.NewParent)()
	p.lookup(op.OldParent, op.OldName)
	p.lookup(op.NewParent, op.NewName)
	p.check(p.v.Rename(p.ctx, op))
}

func (p thread) setAttr(name string, op meta.SetAttr) {
	op.Ino = p.stat(name).Ino
	_, err := p.v.SetAttr(p.ctx, &op)
	p.check(err)
}

func (p thread) touch(name string) {
	p.setAttr(name, meta.SetAttr{Valid: meta.SetMtime, Mtime: honeyant.TimeOf(time.Now())})
}

func (p thread) getXattr(ino honeyant.Ino, name string) {
	if _, err := p.v.GetXattr(p.ctx, ino, name); !errors.Is(err, honeyant.NoAttr) {
		p.check(err)
	}
}

func (p thread) setXattr(ino honeyant.Ino, name string) {
	p.check(p.v.SetXattr(p.ctx, &meta.SetXattr{Ino: ino, Name: name, Value: noise()[:150]}))
}

func (p thread) openDir(name string) *vfs.Dir {
	d, err := p.v.OpenDir(p.ctx, p.getAttr(p.stat(name).Ino).Ino)
	p.check(err)
	return d
}

func (p thread) list(name string) []meta.DirEntry { return p.readDir(name, false) }

func (p thread) readDir(name string, plus bool) (entries []meta.DirEntry) {
	d := p.openDir(name)
	defer d.Close()
	p.check(d.Read(p.ctx, 0, plus, func(e meta.DirEntry) bool {
		entries = append(entries, e)
		return true
	}))
	return entries
}

func (p thread) syncDir(name string) {
	d := p.openDir(name)
	defer d.Close()
	p.check(d.Sync(p.ctx))
}

// file is a descriptor.
type file struct {
	thread
	*vfs.File
	flush  bool   // its close sends FLUSH
	flock  uint64 // the owner of its lock, or 0
	closed bool
}

// processOwner owns all POSIX locks.
const processOwner = math.MaxUint64

// keepOpen opens a file for reading and writing until closeAll. Only one thread may use the two.
func (p thread) keepOpen(name string) *file {
	f := p.open(name, syscall.O_RDWR)
	p.kept = append(p.kept, f)
	return f
}

func (k *kernel) closeAll() {
	for _, f := range k.kept {
		if !f.closed {
			f.close()
		}
	}
	k.kept = nil
}

func (p thread) open(name string, mode int) *file {
	access := mode & syscall.O_ACCMODE
	flags := vfs.OpenFlags{Read: access != syscall.O_WRONLY, Write: access != syscall.O_RDONLY, Truncate: mode&syscall.O_TRUNC != 0}
	f := &file{thread: p, flush: flags.Write}
	dir, base := p.parent(name)
	if mode&syscall.O_CREAT != 0 {
		defer p.lock(dir)()
	}
	var err error
	if a := p.lookup(dir, base); a.Ino != 0 || mode&syscall.O_CREAT == 0 {
		f.File, err = p.v.Open(p.ctx, a.Ino, flags)
		p.check(err)
		return f
	}
	exclusive := mode&syscall.O_EXCL != 0
	_, f.File, err = p.v.Create(p.ctx, vfs.NewNode{Parent: dir, Name: base, Mode: 0o644}, flags, exclusive)
	p.check(err)
	f.flush = !exclusive || flags.Read || !p.v.InBulkWork(p.ctx) || !f.WithoutFlush()
	return f
}

// pread fetches the pages that Linux lacks. From the start of a file it reads ahead.
func (f *file) pread(off, size uint64) {
	a := f.getAttr(f.Ino())
	if off == 0 {
		size = max(size, min(4*size, firstReadAhead))
	}
	end, missing := min(off+size, a.Size), false
	f.mu.Lock()
	for i := off / pageSize; i*pageSize < end; i++ {
		at := page{a.Ino, a.Version, i}
		missing, f.pages[at] = missing || !f.pages[at], true
	}
	f.mu.Unlock()
	if missing {
		n, err := f.ReadAt(f.ctx, make([]byte, end-off), int64(off))
		if f.check(err); n != int(end-off) {
			f.t.Fatalf("read %d bytes of %d", n, end-off)
		}
	}
}

func (f *file) pwrite(size int) { f.writeAt(0, size) }

// writeAt is pwrite(2). Only descriptors that can read too use the page cache, before which Linux
// looks for capabilities to remove.
func (f *file) writeAt(off int64, size int) {
	if f.Flags().Read {
		f.getXattr(f.Ino(), "security.capability")
	}
	_, err := f.WriteAt(f.ctx, noise()[off%(4<<20):][:size], off, vfs.WriteFlags{At: true, By: f.kernel})
	f.check(err)
}

func (f *file) seek(off int64, hole bool) int64 {
	at, err := f.Seek(f.ctx, off, hole)
	f.check(err)
	return at
}

func (f *file) copyTo(dst *file, off int64) (size int64) {
	size = int64(f.getAttr(f.Ino()).Size)
	n, err := f.CopyRange(f.ctx, 0, dst.File, off, size)
	f.check(err)
	if n != size {
		f.t.Fatalf("copied %d bytes of %d", n, size)
	}
	return size
}

func (f *file) lockWhole() {
	f.flock = uint64(f.numbers.Add(1))
	f.check(f.v.SetLock(f.Through(f.ctx), f.Ino(), filelock.Lock{Kind: filelock.Flock, Write: true, Owner: f.flock, End: math.MaxInt64}, true))
}

func (f *file) sync() { f.check(f.Fsync(f.ctx, false)) }

// close waits for FLUSH. No program waits for RELEASE.
func (f *file) close() {
	f.closed = true
	if f.flush {
		f.check(f.Flush(f.ctx, processOwner))
	}
	f.closing.Go(func() { f.check(f.Release(context.Background(), f.flock)) })
	sim.Sleep(time.Nanosecond) // lets it begin
}
