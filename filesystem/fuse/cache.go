package fuse

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/meta"
)

// cache carries out the actions of package kernelcache, which decides all that the kernel caches.
type cache struct {
	*kernelcache.Cache
	kernel
	volume     *vfs.Volume
	minor      *atomic.Uint32
	generation *uint32

	twins     buffers.Twins
	untwinned atomic.Bool   // a page has got no twin, and that is logged
	arrivals  atomic.Uint64 // of locks, up to which afterGrant has run

	afterLookups func(thread uint32) bool // proc.AfterLookups
}

// kernel is the notifications that a transport can send; see kernelcache.Op. Each call returns
// when the kernel has processed it, and may hang if the kernel does.
type kernel interface {
	expireName(dir uint64, name string) (known bool, err error)
	expireAttrs(ino uint64) (known bool, err error)
	expireListing(ino uint64) error
	// storesPages reports whether storePages is likely to work.
	storesPages() bool
	storePages(ino uint64, off int64, data []byte) error
	expirePages(ino uint64, off, length int64) error
	raiseSize(ino, size uint64, busy bool) error
	// runNudge runs a nudge, and nudges reports whether a thread may be running one.
	runNudge(p nudge.Call) error
	nudges(thread uint32) bool
}

// calmFor is the default of Options.Calm.
const calmFor = 500 * time.Millisecond

func newCache(v *vfs.Volume, o *Options, minor *atomic.Uint32) *cache {
	k := &cache{volume: v, minor: minor, generation: &o.Incarnation, afterLookups: proc.AfterLookups}
	k.Cache = kernelcache.New(kernelcache.Config{
		Calm: o.Calm, LazyMtime: o.LazyMtime, Log: o.Log, Idle: proc.Idle, Runtime: proc.Runtime,
		Nudges:   func(thread uint32) bool { return k.nudges(thread) },
		Siblings: func(thread uint32) []int { return proc.Of(thread).Threads() },
	})
	return k
}

// carry carries out a plan whose result changes no reply: it fails only if the connection has
// ended or the kernel hangs.
func (k *cache) carry(plan kernelcache.Plan) { _ = k.run(context.Background(), plan) }

// run carries out a plan. ctx ends its waits.
func (k *cache) run(ctx context.Context, plan kernelcache.Plan) error {
	if plan == nil {
		return nil
	}
	return plan(func(a kernelcache.Action) error { return k.do(ctx, a) })
}

// inspectAfter is how long a verification of names may take before its thread is inspected.
const inspectAfter = 2 * time.Millisecond

// beforeSearch carries out BeforeSearch. A rename or a removal checks permissions again with the
// directory locked, so that no name can be expired. It has all its names by then and need not wait.
// The reply gets no timeout, so every other use of a name asks again.
func (k *cache) beforeSearch(ctx context.Context, dir honeyant.Ino, thread uint32) error {
	plan := k.BeforeSearch(dir)
	if plan == nil {
		return nil
	}
	waiting, end := context.WithCancel(ctx)
	defer end()
	inspection := time.AfterFunc(inspectAfter, func() {
		if k.afterLookups(thread) {
			end()
		}
	})
	defer inspection.Stop()
	err := k.run(waiting, plan)
	if waiting.Err() != nil {
		return ctx.Err()
	}
	return err
}

func (k *cache) do(ctx context.Context, a kernelcache.Action) error {
	switch ino := uint64(a.Ino); a.Op {
	case kernelcache.ExpireName:
		return unlessKnown(k.expireName(ino, a.Name))
	case kernelcache.ExpireAttrs:
		return unlessKnown(k.expireAttrs(ino))
	case kernelcache.ExpireListing:
		return k.expireListing(ino)
	case kernelcache.DropPages:
		return k.expirePages(ino, int64(a.Off), int64(a.Size))
	case kernelcache.PushPages:
		return k.storePages(ino, int64(a.Off), a.Data)
	case kernelcache.RaiseSize:
		return k.raiseSize(ino, a.Size, a.Busy)
	case kernelcache.NudgeSize, kernelcache.NudgeMtime:
		p := nudge.Call{Ino: ino, Size: a.Size, Minor: k.minor.Load(), Generation: *k.generation, Threads: a.Threads, Mtime: a.Op == kernelcache.NudgeMtime}
		if err := k.runNudge(p); err != nudge.ErrLarger {
			return err
		}
		return kernelcache.ErrLarger
	case kernelcache.Load:
		return a.File.(cachedFile).Load(ctx)
	case kernelcache.CheckName:
		return k.checkName(ctx, a.Ino, a.Name, a.Child)
	case kernelcache.CheckLease:
		if k.volume.NameLease(a.Ino, a.Name, a.Child) == 0 {
			return kernelcache.ErrUnleased
		}
		return nil
	case kernelcache.ListNames:
		return k.listNames(ctx, a)
	case kernelcache.Revalidate:
		_, err := k.volume.GetAttr(ctx, a.Ino)
		if kind := honeyant.KindOf(err); kind == honeyant.Stale || kind == honeyant.NotExist {
			return kernelcache.ErrUnknown
		}
		return err
	case kernelcache.Start:
		if plan := a.Plan; a.Time > 0 {
			time.AfterFunc(a.Time, func() { k.carry(plan) })
		} else {
			go k.carry(plan)
		}
		return nil
	}
	var late <-chan time.Time
	if a.Time > 0 {
		late = time.After(a.Time)
	}
	select {
	case <-a.Done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-late:
		return honeyant.E("fuse.Refresh", honeyant.Unavailable, "", kernelcache.ErrLate)
	}
}

func unlessKnown(known bool, err error) error {
	if known || err != nil {
		return err
	}
	return kernelcache.ErrUnknown
}

// checkName is kernelcache.CheckName.
func (k *cache) checkName(ctx context.Context, dir honeyant.Ino, name string, child honeyant.Ino) error {
	if k.volume.NameLease(dir, name, child) > 0 {
		return nil
	}
	a, err := k.volume.Lookup(ctx, dir, name)
	switch {
	case err != nil && honeyant.KindOf(err) != honeyant.NotExist:
		return err
	case a.Ino != child:
		return kernelcache.ErrChanged
	case k.volume.NameLease(dir, name, child) == 0:
		return kernelcache.ErrUnleased
	}
	return nil
}

// listNames is kernelcache.ListNames.
func (k *cache) listNames(ctx context.Context, a kernelcache.Action) error {
	d, err := k.volume.OpenDir(ctx, a.Ino)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Read(ctx, 0, false, func(e meta.DirEntry) bool { return a.Emit(e.Name, e.Ino, e.Cookie) })
}

// cachedFile is a file as one front end sees it, whose own writes are no changes.
type cachedFile struct {
	*vfs.File
	by *FS
}

func (f cachedFile) State() kernelcache.State { return kernelcache.State(f.Content(f.by)) }

// Leased is also true where no lease is to be had: in snapshots, in linked buckets, and without a
// name. Following such a file would never end.
func (f cachedFile) Leased() bool {
	ino := f.Ino()
	if ino.InSnapshot() || meta.IsLinked(ino) || f.by.volume.InodeLease(ino) > 0 {
		return true
	}
	a, _ := f.Settled() // uncommitted bytes change no link
	return a.Ino != 0 && a.Nlink == 0
}

// threadOfProcess reports whether a thread belongs to a process.
func threadOfProcess(thread uint32, pid int) bool {
	return thread != 0 && pid != 0 && unix.Tgkill(pid, int(thread), 0) == nil
}

func ownThread(thread uint32) bool { return threadOfProcess(thread, os.Getpid()) }

// KeptStats are statistics of the kernel's caching.
type KeptStats struct {
	Names, Attrs  bool   // whether it may cache them
	Given         uint64 // replies with a timeout
	Expiries      uint64 // invalidations of a name
	Invalidations uint64 // invalidations of an inode's attributes or listing
}

// Kept returns the statistics of the kernel's caching.
func (fs *FS) Kept() KeptStats { return KeptStats(fs.cache.Stats()) }
