package fuse

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// Options configure an FS. Zero values select the defaults.
type Options struct {
	// Incarnation is the cluster's, and is the generation number of all inodes (rule 27).
	Incarnation uint32
	// Deadline limits how long Close waits for work in progress. The default is 30 s. Requests have
	// the volume's own deadline.
	Deadline time.Duration
	// KernelCache lets the kernel cache attributes and names while the volume's leases last. It
	// takes effect on a mount made by root. See decision 0006.
	KernelCache bool
	// LazyMtime lets stat on this mount show an earlier mtime for a file that programs both read
	// and write, until it is closed or idle. Reads between writes then need no request.
	LazyMtime bool
	// Calm is the longest time for which the kernel may not cache an inode after a change
	// elsewhere, since invalidating it again costs more than caching saves. The default is 500 ms,
	// and a negative value means no pause.
	Calm time.Duration
	Echo *Echo        // nil: changes made elsewhere raise no inotify events
	Log  *slog.Logger // default: discards
}

// FS answers FUSE requests from a volume. It is safe for concurrent use.
type FS struct {
	gofuse.RawFileSystem // returns ENOSYS for other requests, which the kernel then stops sending

	volume  *vfs.Volume
	options Options
	blocked func(request uint64) // tells the transport that a request may block; may be nil
	root    context.Context      // parent of all requests; canceled by stop
	stopAll context.CancelFunc

	files table[*handle]
	dirs  table[*dir]

	mu    sync.Mutex
	calls map[*call]struct{} // requests that may block; guarded by mu
	under atomic.Int64       // all requests in progress

	counts [opCount]atomic.Uint64
	outage outage
	cache  *cache
	frames chan []byte // buffers for pushes; nil until first used
	names  *names
	bound  *boundFiles
	echo   *echoer // may be nil

	failedReads failedReads

	asksKillPriv bool // the kernel says when O_TRUNC clears setuid and setgid (Linux 5.11)

	unnamed sync.Map // set of honeyant.Ino: files from Tmpfile that have no name yet

	minor     atomic.Uint32 // of the mount's device, once it is known
	lockable  lockable
	small     smallFiles
	waits     lockWaits
	lockCalls lockCalls

	notes    *notes   // set before the first request
	openedBy sync.Map // open files of an earlier daemon by the request that opened them
	resumed  bool     // an earlier daemon made the mount
}

// New returns a file system that serves v. It never closes the volume.
func New(v *vfs.Volume, o Options) *FS {
	o.Deadline = cmp.Or(o.Deadline, 30*time.Second)
	o.Calm = cmp.Or(o.Calm, calmFor)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	fs := &FS{
		RawFileSystem: gofuse.NewDefaultRawFileSystem(),
		volume:        v,
		options:       o,
		calls:         make(map[*call]struct{}),
		frames:        make(chan []byte, mostPushes),
		names:         newNames(),
	}
	for range mostPushes {
		fs.frames <- nil
	}
	fs.cache = newCache(v, &fs.options, &fs.minor)
	fs.root, fs.stopAll = context.WithCancel(context.Background())
	fs.bound = newBoundFiles(fs)
	fs.echo = newEchoer(fs)
	return fs
}

// String names the file system.
func (fs *FS) String() string { return "honeyant" }

// OnUnmount is called by the transport after the last request. It closes the files that the kernel
// could not release because the connection was aborted.
func (fs *FS) OnUnmount() { fs.releaseAll(true) }

// Forget does nothing (F1).
func (fs *FS) Forget(nodeid, nlookup uint64) {}

// interruptAll cancels the requests in progress, which then return EINTR.
func (fs *FS) interruptAll() { fs.stopAll() }

// stop releases all handles but keeps their locks. It is idempotent.
func (fs *FS) stop() { fs.releaseAll(false) }

// unlockDeadline bounds releasing the locks of an ended connection, since there may be no leader.
const unlockDeadline = 5 * time.Second

func (fs *FS) releaseAll(unlock bool) {
	files := fs.files.drain()
	if unlock {
		ctx, cancel := context.WithTimeout(context.Background(), unlockDeadline)
		defer cancel()
		for _, f := range files {
			f.abandonLocks(ctx)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), fs.options.Deadline)
	defer cancel()
	for _, f := range files {
		if err := f.Release(ctx, 0); err != nil {
			fs.options.Log.Warn("fuse: a file left open could not be flushed", "inode", uint64(f.Ino()), "error", err)
		}
	}
	fs.bound.end(ctx)
	for _, d := range fs.dirs.drain() {
		d.open.Close()
	}
	fs.stopAll()
}

// InUse counts open files and directories and requests in progress, for status.
func (fs *FS) InUse() (files, dirs, requests int) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.files.len(), fs.dirs.len(), int(fs.under.Load())
}

// fill puts attributes into a reply.
func (fs *FS) fill(a *honeyant.Attr, out *gofuse.Attr) {
	fs.cache.carry(fs.cache.Shown(a))
	*out = kernelAttr(a)
}

func kernelAttr(a *honeyant.Attr) gofuse.Attr {
	return gofuse.Attr{
		Ino:       uint64(a.Ino),
		Size:      a.Size,
		Blocks:    a.Blocks,
		Atime:     uint64(a.Atime.Sec),
		Mtime:     uint64(a.Mtime.Sec),
		Ctime:     uint64(a.Ctime.Sec),
		Atimensec: a.Atime.Nsec,
		Mtimensec: a.Mtime.Nsec,
		Ctimensec: a.Ctime.Nsec,
		Mode:      a.Mode,
		Nlink:     a.Nlink,
		Owner:     gofuse.Owner{Uid: a.UID, Gid: a.GID},
		Rdev:      a.Rdev,
		Blksize:   blockSize,
	}
}

// blockSize is st_blksize, which programs use as their buffer size. Larger buffers mean fewer
// requests.
const blockSize = 128 << 10

// entry fills in the reply for an inode that was found or created, without timeouts.
func (fs *FS) entry(a *honeyant.Attr, out *gofuse.EntryOut) {
	out.NodeId = uint64(a.Ino)
	out.Generation = generationOf(fs, a)
	out.SetEntryTimeout(0)
	out.SetAttrTimeout(0)
	fs.fill(a, &out.Attr)
	fs.bound.stir()
}

// table assigns handle numbers to open files or directories.
type table[T any] struct {
	mu   sync.RWMutex
	last uint64
	open map[uint64]T // guarded by mu
}

func (t *table[T]) add(v T) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil {
		t.open = make(map[uint64]T)
	}
	t.last++
	t.open[t.last] = v
	return t.last
}

// put adds an entry under the number that an earlier process gave it.
func (t *table[T]) put(fh uint64, v T) {
	t.skip(fh)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil {
		t.open = make(map[uint64]T)
	}
	t.open[fh] = v
}

// skip ensures that new numbers are above fh.
func (t *table[T]) skip(fh uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last = max(t.last, fh)
}

func (t *table[T]) get(fh uint64) (T, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	v, ok := t.open[fh]
	return v, ok
}

func (t *table[T]) take(fh uint64) (T, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v, ok := t.open[fh]
	delete(t.open, fh)
	return v, ok
}

func (t *table[T]) drain() []T {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := slices.Collect(maps.Values(t.open))
	t.open = nil
	return all
}

// matching returns the entries for which match holds. match must take no lock.
func (t *table[T]) matching(match func(T) bool) (found []T) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, v := range t.open {
		if match(v) {
			found = append(found, v)
		}
	}
	return found
}

func (t *table[T]) len() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.open)
}
