package kernelcache

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
)

// A reply with attributes is no safe way to tell the kernel that a file has changed elsewhere. The
// kernel may discard it, and keep old pages and an old size. If it accepts the reply, it raises the
// size before it drops the pages, and a reader sees zeros in between.
//
// So before the reply, the daemon drops the pages itself and then raises the size. This is called
// refreshing the inode. An inode has one refresh at a time, and replies wait for it.

// refresh is work on an inode's pages or size that replies must wait for.
type refresh struct {
	partial bool // a whole refresh may have to follow
	lowers  bool // it only lowers the size
	keeps   bool // it only brings the mtime
	first   bool // it is a first open's
	done    chan struct{}
	err     error
}

func (f *openFile) begin(r refresh) *refresh {
	r.done = make(chan struct{})
	f.running = &r
	return &r
}

func (f *openFile) end(r *refresh) {
	f.running = nil
	close(r.done)
}

// behind reports whether the kernel's pages may be older than the file.
func (c *Cache) behind(f *openFile) bool { return !c.unchanged(f.pages, nil) }

// behindForAttrs reports whether a reply with attributes needs a refresh first. It does not if the
// file has shrunk: where no nudge has lowered the size, only this reply can, and a refresh would
// make the kernel discard it. The next reply then gets the refresh.
func (c *Cache) behindForAttrs(f *openFile) bool {
	if f.paged == 0 || !c.behind(f) {
		return false
	}
	size := f.file.State().Size
	if size >= f.cached.Size || !c.does(leaveShrunkToReply) {
		return true
	}
	if f.extending && c.does(refreshDuringWrites) { // the kernel takes no reply until that write ends
		return true
	}
	f.cached.Size = size
	if !f.file.Private() {
		f.stir()
	}
	return false
}

// BeforeAttrs is due before a reply with an inode's attributes. If the refresh takes too long, the
// kernel is made to discard the reply: stat is still right, and reads return the earlier state.
func (c *Cache) BeforeAttrs(ino honeyant.Ino, thread uint32) Plan {
	refresh := c.refresh(ino, thread, c.behindForAttrs, NotifyDeadline)
	if refresh == nil || !c.does(refreshForAttrs) {
		return nil
	}
	return func(do Do) error {
		if refresh(do) == nil || !c.does(discardForNudge) {
			return nil
		}
		return do(Action{Op: ExpireAttrs, Ino: ino})
	}
}

// Locked is due when a lock was granted. The program must not get it if the plan fails.
func (c *Cache) Locked(ino honeyant.Ino, thread uint32, patience time.Duration) Plan {
	c.with(ino, func(f *openFile) { f.noteReader(thread) })
	if !c.does(refreshForLocks) {
		return nil
	}
	return c.refresh(ino, thread, c.behind, patience)
}

// ErrBusy is the result of BeforeForcedAttrs if the kernel is not ready for them.
var ErrBusy = errors.New("the size of the file is changing")

// BeforeForcedAttrs is BeforeAttrs for a reply whose size the kernel takes however old it is. No
// other reply may show a newer size until taken is closed. The caller holds back opens meanwhile.
func (c *Cache) BeforeForcedAttrs(a *honeyant.Attr, thread uint32, patience time.Duration, taken <-chan struct{}) Plan {
	return func(do Do) error {
		var err error
		var hold func(Do)
		ready := false // a first open's refresh may be among those held back
		c.with(a.Ino, func(f *openFile) { ready = f.running == nil || !f.running.first })
		if ready {
			err = c.refresh(a.Ino, thread, c.behindForAttrs, patience).Run(do)
		}
		c.with(a.Ino, func(f *openFile) {
			old := f.file.State().Size != a.Size || f.paged > 0 && a.Size > f.cached.Size
			if err != nil || f.running != nil || old && c.does(refuseOldForcedAttrs) {
				err = ErrBusy
				return
			}
			r := f.begin(refresh{partial: true})
			hold = func(do Do) {
				if c.does(holdForForcedAttrs) {
					_ = do.wait(taken, 0)
				}
				c.locked(func() { f.end(r) })
			}
		})
		if hold != nil {
			do.start(hold)
		}
		return err
	}
}

// refresh ends when the kernel caches nothing older than what the volume knows now. needed decides
// whether it does.
func (c *Cache) refresh(ino honeyant.Ino, thread uint32, needed func(*openFile) bool, patience time.Duration) Plan {
	var f *openFile
	c.with(ino, func(open *openFile) {
		if open.inherited || open.running != nil || open.reads.drops.n > 0 || open.oversized(open.file.State().Size) || c.behind(open) {
			f = open
		}
	})
	if f == nil || !c.connected.Load() {
		return nil
	}
	return func(do Do) error {
		if f.inherited {
			if err := do(Action{Op: Load, File: f.file}); err != nil {
				return err
			}
		}
		began := syncx.NowInstant()
		// A refresh that is already running may be for an earlier state.
		for earlier := c.does(awaitEarlierRefresh); ; earlier = false {
			var r *refresh
			var done <-chan struct{}
			var work func(Do)
			c.with(ino, func(f *openFile) {
				if c.does(awaitOvertakenDrops) {
					done = f.reads.drops.ended()
				}
				switch {
				case f.running != nil || done != nil:
				case f.oversized(f.file.State().Size) && c.does(lowerByNudge):
					work = c.lower(f, thread)
				case needed(f):
					work = c.renew(f, thread)
					earlier = false
				}
				r = f.running
				if r != nil {
					done = r.done
				}
			})
			if work != nil {
				do.start(work)
			}
			if done == nil {
				return nil
			}
			if r != nil && r.lowers && c.Nudges(thread) {
				return ErrBusy // a nudge cannot wait for itself
			}
			if err := do.wait(done, max(1, patience-began.Age())); err != nil {
				return err
			}
			if r != nil && !earlier && !r.partial {
				return r.err
			}
		}
	}
}

// renew begins a whole refresh, and returns its work. c.files is held.
func (c *Cache) renew(f *openFile, caller uint32) func(Do) {
	r := f.begin(refresh{})
	now := f.file.State()
	grew := now.Size > f.cached.Size
	if f.paged > 0 && (grew || !f.file.Private()) {
		f.stir()
	}
	f.cached = now
	f.largest = max(f.largest, now.Size)
	f.written.wrote = 0
	f.written.cached = 0
	f.loaded = f.loaded && now.Size < f.loadedSize // no READ would tell of the rest of an overwrite
	return func(do Do) {
		if c.does(blockPushesToRefresh) {
			_ = c.blockPushes(f.ino, 0).Run(do)
		}
		r.err = c.drop(do, f, 0, 0, grew, caller)
		if r.err == nil && c.does(raiseAfterDrop) {
			r.err = do(Action{Op: RaiseSize, Ino: f.ino, Size: min(now.Size, f.file.State().Size), Busy: true})
		}
		c.locked(func() {
			f.end(r)
			if r.err != nil && c.does(repeatFailedRefresh) {
				f.cached = State{}
			}
		})
	}
}

// mayCache reports whether an inode's attributes may get a timeout. While the file keeps changing
// they get none, so that each read sends a request. The daemon then knows the readers, and no
// recall makes the kernel discard a reply.
func (c *Cache) mayCache(ino honeyant.Ino) bool {
	may := true
	c.with(ino, func(f *openFile) {
		switch {
		case f.restless.Age() < 0,
			(f.running != nil || f.reads.drops.n > 0) && c.does(askWhileRefreshing),
			f.paged > 0 && c.behind(f) && c.does(askWhileBehind), // no refresh precedes a listing
			f.oversized(f.file.State().Size) && c.does(askWhileOversized):
			may = false
		default:
			f.readers.timeouts++
		}
	})
	return may
}

// read(2) takes a page, then checks the size, then copies (filemap_read in mm/filemap.c). If a
// thread is preempted while it holds the last page and the size rises, it copies the zeros at the
// end of that page, even though the page was dropped. The thread never sleeps in that window. So
// after the drop, the size is raised only when each thread that may be reading has slept or run.

// tailReaders are the threads that may hold the last page of a file.
type tailReaders struct {
	threads map[uint32]struct{} // opened or locked the file, or sent a GETATTR before a read

	// tails counts the times that the kernel got a last page. timeouts counts the times from which
	// unknown threads may read without a request. tailsGone and timeoutsGone are their values when
	// the readers were last waited for.
	tails, timeouts         uint64
	tailsGone, timeoutsGone uint64
}

const (
	mostTailReaders = 1024
	threadPoll      = 50 * time.Microsecond
)

// noteReader notes a thread that may go on to read from the kernel's pages. sendfile does so
// without a request, even for a direct handle. c.files is held.
func (f *openFile) noteReader(thread uint32) {
	r := &f.readers
	if thread == 0 || f.paged == 0 {
		return
	}
	if r.threads == nil || len(r.threads) >= mostTailReaders {
		r.threads = map[uint32]struct{}{}
		r.timeouts++
	}
	r.threads[thread] = struct{}{}
}

// drop is DropPages. If the size is about to rise, it also waits until no thread holds the last
// page. It does not wait for the thread caller, which is waiting for a reply.
func (c *Cache) drop(do Do, f *openFile, off, size uint64, rise bool, caller uint32) error {
	var before, r tailReaders
	c.locked(func() { before = f.readers })
	if err := do(Action{Op: DropPages, Ino: f.ino, Off: off, Size: size}); err != nil || !rise || !c.does(awaitReaders) {
		return err
	}
	c.locked(func() {
		if f.readers.tails != f.readers.tailsGone && len(f.readers.threads) > 0 {
			f.stir()
			r = f.readers
			r.threads = maps.Clone(r.threads)
		}
	})
	if r.threads == nil {
		return nil
	}
	if r.timeouts != r.timeoutsGone && c.does(awaitSiblings) {
		r.threads = c.withSiblings(r.threads)
	}
	delete(r.threads, caller)
	c.awaitThreads(do, r.threads)
	c.locked(func() {
		f.readers.tailsGone = max(f.readers.tailsGone, before.tails)
		f.readers.timeoutsGone = max(f.readers.timeoutsGone, r.timeouts)
	})
	return nil
}

// withSiblings returns all threads of the processes of threads.
func (c *Cache) withSiblings(threads map[uint32]struct{}) map[uint32]struct{} {
	all := map[uint32]struct{}{}
	for thread := range threads {
		if _, listed := all[thread]; !listed {
			for _, sibling := range c.Siblings(thread) {
				all[uint32(sibling)] = struct{}{}
			}
		}
	}
	return all
}

// awaitThreads returns when each thread has slept, run or ended, or after NotifyDeadline.
func (c *Cache) awaitThreads(do Do, threads map[uint32]struct{}) {
	began, ran := syncx.NowInstant(), map[uint32]string{}
	for thread := range threads {
		if runtime, runnable := c.Runtime(thread); runnable {
			ran[thread] = runtime
		}
	}
	for pause := threadPoll; len(ran) > 0 && began.Age() < NotifyDeadline; pause = wait.Next(pause, 0, replyRetry) {
		do.pause(pause)
		maps.DeleteFunc(ran, func(thread uint32, before string) bool {
			if c.threads.askedSince(thread, began) {
				return true
			}
			runtime, runnable := c.Runtime(thread)
			return !runnable || runtime != before
		})
	}
}

// No notification lowers a file's size, and a reply must not. The kernel would zero the rest of the
// last page without the inode's lock (fuse_change_attributes), even while that page carries another
// thread's write to the daemon. A short READ lowers the size and zeroes nothing. So the daemon
// makes a system call on its own mount, a nudge, that reads at the new end. Replies with attributes
// wait for it.

// oversized reports whether a reply with this size may shorten a file whose pages are in use.
func (f *openFile) oversized(size uint64) bool { return f.paged > 0 && size < f.largest }

// cut notes a truncation that this kernel requested. It takes that size in any case, but a running
// refresh may raise it again. c.files is held.
func (c *Cache) cut(ino honeyant.Ino, size uint64) {
	if p := c.pagesOf(ino); p != nil && (p.open == nil || p.open.running == nil) {
		p.largest = size
		p.cached.Size = min(p.cached.Size, size)
	}
}

const (
	nudgeFailed = "fuse: cannot lower the kernel's size of a file that another machine shortened, so a stat can damage " +
		"another thread's write; check that the daemon has CAP_DAC_READ_SEARCH"
	// warnEvery bounds the warnings of a daemon whose nudges all fail.
	warnEvery = time.Hour
)

// lower begins a refresh that lowers the kernel's size by nudges, and returns its work. The kernel
// ignores a READ that a write has overtaken, so it may take several. If none succeeds, the next
// reply lowers the size. c.files is held.
func (c *Cache) lower(f *openFile, caller uint32) func(Do) {
	r := f.begin(refresh{partial: true, lowers: true})
	nudge := Action{Op: NudgeSize, Ino: f.ino, Threads: [2]uint32{caller, f.opener}}
	return func(do Do) {
		began := syncx.NowInstant()
		err := ErrLarger
		level := slog.LevelDebug
		for pause := time.Duration(0); err == ErrLarger && began.Age() < NotifyDeadline; pause = wait.Next(pause, threadPoll, replyRetry) {
			do.pause(pause)
			c.locked(func() {
				err = nil
				if f.opens > 0 { // else the volume may have forgotten the file
					f.largest = f.file.State().Size
					nudge.Size = f.largest
					err = ErrLarger
				}
			})
			if err != nil {
				err = do(nudge)
			}
		}
		defer c.locked(func() { f.end(r) })
		if err == nil {
			return
		}
		c.locked(func() {
			if f.paged > 0 && c.warned.Age() >= warnEvery { // a closed file takes no harm
				c.warned = syncx.NowInstant()
				level = slog.LevelWarn
			}
		})
		c.Log.Log(context.Background(), level, nudgeFailed, "inode", uint64(f.ino), "error", err)
	}
}
