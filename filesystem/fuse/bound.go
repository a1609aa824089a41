package fuse

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	periodic "github.com/honeyant/honeyant/internal/worker"
)

// A bind mount of a file uses its inode without opening it, and no request announces the mount. So
// the daemon finds such files in the mount tables, and pins them (F15).

const (
	// reviewEvery is shorter than the time for which the leader keeps a replaced file.
	reviewEvery = 500 * time.Millisecond
	// reviewFor is how long after a lookup a mount may follow without another one.
	reviewFor = kernelcache.MaxTimeout + time.Second
	// reviewIdle is added to reviewEvery while only the end of a mount is expected.
	reviewIdle = 2 * time.Second

	// Checks that hold up a call are rationed. Each uses up lineCharge for each line of the tables,
	// readCharge times that if it reads them, and at least checkCharge. checkBurst can be saved.
	checkCharge = 10 * time.Millisecond
	lineCharge  = 10 * time.Microsecond
	readCharge  = 3
	checkBurst  = 32 * checkCharge

	registersAtOnce = 64
)

// boundFiles keeps the files that are roots of bind mounts from being deleted.
type boundFiles struct {
	fs      *FS
	tables  atomic.Pointer[mountTables] // nil unless it runs
	stirred chan struct{}
	stop    func()       // ends the reviews; set with tables
	rations atomic.Int64 // the instant up to which they are used up
	found   atomic.Pointer[hiddenRoots]

	mu     sync.Mutex // guards what follows
	pins   map[honeyant.Ino]*boundFile
	pinned *mountUse // the latest whose files were pinned
	ended  bool
}

type boundFile struct {
	*vfs.Pin
	noted  bool      // in the ledger
	missed *mountUse // the reading of the tables that first lacked it
}

// hiddenRoots is the latest result of pinHidden.
type hiddenRoots struct {
	use   *mountUse
	doubt bool
}

func newBoundFiles(fs *FS) *boundFiles {
	return &boundFiles{fs: fs, stirred: make(chan struct{}, 1), pins: map[honeyant.Ino]*boundFile{}}
}

// start begins the reviews. leave ends them, and keeps the pins for the next daemon.
func (b *boundFiles) start(tables *mountTables) (leave func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { b.run(ctx, tables) })
	b.stop = func() { cancel(); running.Wait() }
	b.tables.Store(tables)
	return func() {
		b.stop()
		if b.tables.Load() != nil { // the mount goes on
			b.pinFiles(tables.current())
		}
	}
}

// stir says that a mount may follow.
func (b *boundFiles) stir() { wait.Wake(b.stirred) }

func (b *boundFiles) run(ctx context.Context, tables *mountTables) {
	for stirred := syncx.NowInstant(); ; {
		var idle <-chan time.Time
		if b.review(ctx, tables) {
			idle = periodic.After(reviewIdle)
		}
		if stirred.Age() > reviewFor {
			select {
			case <-b.stirred:
				stirred = syncx.NowInstant()
			case <-idle:
			case <-ctx.Done():
			}
		}
		if wait.For(ctx, reviewEvery) != nil {
			return
		}
		select {
		case <-b.stirred:
			stirred = syncx.NowInstant()
		default:
		}
	}
}

// check pins the files of new mounts, without a request. It returns nil if it has no ration.
func (b *boundFiles) check() *mountUse {
	tables := b.tables.Load()
	if tables == nil || syncx.Instant(b.rations.Load()).Age() < 0 {
		return nil
	}
	use, read := tables.quickly()
	charge := time.Duration(use.lines) * lineCharge
	if read {
		charge *= readCharge
	}
	used := max(syncx.Instant(b.rations.Load()), syncx.NowInstant().Add(-checkBurst))
	b.rations.Store(int64(used.Add(max(charge, checkCharge))))
	b.pinFiles(use)
	return use
}

// beforeRemoval is check for a request that may take a file's last name, and may block.
func (b *boundFiles) beforeRemoval(ctx context.Context) {
	if use := b.check(); use != nil {
		b.pinHidden(ctx, use)
	}
}

func (b *boundFiles) pinFiles(use *mountUse) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.pinned != use {
		for ino := range use.files {
			b.pinLocked(ino)
		}
	}
	b.pinned = use
}

// pinHidden pins the files that have the paths of the hidden roots, once for each reading. It
// reports whether any of those roots may be a file.
func (b *boundFiles) pinHidden(ctx context.Context, use *mountUse) (doubt bool) {
	if f := b.found.Load(); f != nil && f.use == use {
		return f.doubt
	}
	for path := range use.hidden {
		a, err := b.lookup(ctx, path)
		if err == nil && a.IsDir() {
			continue
		}
		if doubt = true; err == nil && b.known(a.Ino) {
			b.pin(a.Ino)
		}
	}
	b.found.Store(&hiddenRoots{use, doubt})
	return doubt
}

func (b *boundFiles) lookup(ctx context.Context, path string) (a honeyant.Attr, err error) {
	a.Ino = honeyant.RootIno
	for name := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '/' }) {
		if a, err = b.fs.volume.Lookup(ctx, a.Ino, name); err != nil {
			break
		}
	}
	return a, err
}

// known reports whether the kernel may have an inode. One that it lacks is certainly not bound.
func (b *boundFiles) known(ino honeyant.Ino) bool {
	known, _ := b.fs.cache.expireAttrs(uint64(ino)) // true after an error
	return known
}

func (b *boundFiles) pin(ino honeyant.Ino) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pinLocked(ino)
}

func (b *boundFiles) pinLocked(ino honeyant.Ino) {
	if b.pins[ino] == nil && !b.ended {
		b.pins[ino] = &boundFile{Pin: vfs.NewPin(b.fs.volume, ino)}
		b.note(ino)
		b.stir()
	}
}

// note tells the next daemon of a pin. b.mu is held.
func (b *boundFiles) note(ino honeyant.Ino) {
	if f := b.pins[ino]; !f.noted && b.fs.notes != nil {
		b.fs.notes.Bound(ino, true)
		f.noted = true
	}
}

// review makes the pins agree with the mount tables, and reports whether there are any.
func (b *boundFiles) review(ctx context.Context, tables *mountTables) (any bool) {
	use := tables.current()
	b.pinFiles(use)
	kept, unbound := b.sort(use, b.pinHidden(ctx, use) || use.nameless || use.partial, tables)
	b.release(ctx, unbound)
	var all errgroup.Group
	all.SetLimit(registersAtOnce)
	for _, f := range kept {
		all.Go(func() error { return f.Register(ctx) })
	}
	if err := all.Wait(); err != nil { // the next review tries again
		b.fs.options.Log.Debug("fuse: cannot register a bound file", "error", err)
	}
	return len(kept) > 0
}

// sort takes the files that are no longer bound out of b.pins. A mount can slip through one reading
// of the tables, so two must lack it. doubt means that they may lack some for good.
func (b *boundFiles) sort(use *mountUse, doubt bool, tables *mountTables) (kept, unbound []*boundFile) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for ino, f := range b.pins {
		switch {
		case use.files[ino] || b.pinned != use || doubt && b.known(ino):
			f.missed = nil
		case f.missed == nil || f.missed == use:
			f.missed = use
			tables.distrust()
			b.stir()
		default:
			delete(b.pins, ino)
			if b.fs.notes != nil {
				b.fs.notes.Bound(ino, false)
			}
			unbound = append(unbound, f)
			continue
		}
		b.note(ino)
		kept = append(kept, f)
	}
	return kept, unbound
}

func (b *boundFiles) release(ctx context.Context, files []*boundFile) {
	for _, f := range files {
		if err := f.Release(ctx); err != nil {
			b.fs.options.Log.Warn("fuse: cannot release a file that was bound", "error", err)
		}
	}
}

// end releases all pins. It is idempotent.
func (b *boundFiles) end(ctx context.Context) {
	if b.tables.Swap(nil) != nil {
		b.stop()
	}
	b.mu.Lock()
	files := slices.Collect(maps.Values(b.pins))
	b.pins, b.ended = nil, true
	b.mu.Unlock()
	b.release(ctx, files)
}
