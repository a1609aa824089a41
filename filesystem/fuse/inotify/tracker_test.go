package inotify_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/inotify"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

const limit = 2000

// rig is two machines in simulated time. A tracker runs on here.
type rig struct {
	*testing.T
	here, there *vfs.Volume
	session     *vfstest.Leased // of here
	tracker     *inotify.Tracker
	dir         honeyant.Ino
	finds       atomic.Int64
	cluster     *vfstest.Cluster
	deaf        atomic.Bool // recalls do not reach the tracker

	mu      sync.Mutex
	watches inotify.Watches
	cost    time.Duration
	events  []string
	stuck   chan struct{} // Raise waits for it, if set

	prefixes map[honeyant.Ino]string // of the names in events, by directory
}

type source struct {
	vfs.Observer
	r *rig
}

func (s source) Follow(stale func([]honeyant.Ino)) (stop func()) {
	_, stop = s.Keep(func(_ context.Context, inos []honeyant.Ino, _ metacache.Cause) {
		if !s.r.deaf.Load() {
			stale(inos)
		}
	})
	return stop
}

func (s source) Writing(honeyant.Ino) (uint64, bool) { return 0, false }

var maskNames = map[uint32]string{
	unix.IN_CREATE: "create", unix.IN_DELETE: "delete", unix.IN_MOVE: "move", unix.IN_MODIFY: "modify",
	unix.IN_ATTRIB: "attrib", unix.IN_CLOSE_WRITE: "close", unix.IN_DELETE_SELF: "gone",
}

func (r *rig) Rest() {}

func (r *rig) Raise(ctx context.Context, e inotify.Event) error {
	r.mu.Lock()
	stuck := r.stuck
	r.mu.Unlock()
	if stuck != nil {
		select {
		case <-stuck:
		case <-ctx.Done():
		}
	}
	if e.Current == nil || e.Current() {
		r.mu.Lock()
		defer r.mu.Unlock()
		text := maskNames[e.Mask] + " " + r.prefixes[e.Dir] + e.Name
		if e.Mask == unix.IN_MOVE {
			text += " " + r.prefixes[e.ToDir] + e.To
		}
		r.events = append(r.events, strings.TrimSpace(text))
	}
	return nil
}

func simulate(t *testing.T, test func(r *rig)) { simulateWith(t, limit, test) }

func simulateWith(t *testing.T, limit int, test func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		c, r := vfstest.NewCluster(t, 3, 1<<30), &rig{T: t, prefixes: map[honeyant.Ino]string{}}
		r.here, r.session = c.OpenLeased(t, nil)
		r.there, _ = c.OpenLeased(t, nil)
		r.cluster = c
		a, err := r.there.Make(t.Context(), vfs.NewNode{Parent: honeyant.RootIno, Name: "d", Mode: honeyant.ModeDir | 0o755})
		r.must(err)
		r.dir = a.Ino
		_, err = r.here.Lookup(t.Context(), honeyant.RootIno, "d")
		r.must(err)
		r.tracker = inotify.NewTracker(inotify.Options{
			Source: source{vfs.Observer{Volume: r.here}, r}, Raiser: r, Limit: limit, Log: slog.New(slog.DiscardHandler),
			Find: func() (inotify.Watches, time.Duration) {
				r.finds.Add(1)
				r.mu.Lock()
				defer r.mu.Unlock()
				return r.watches, r.cost
			},
		})
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { r.tracker.Run(ctx) })
		defer running.Wait()
		defer stop()
		time.Sleep(time.Second)
		test(r)
	})
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) setWatch(ino honeyant.Ino, w inotify.Watch) {
	r.mu.Lock()
	r.watches = inotify.Watches{ino: w}
	r.mu.Unlock()
	r.tracker.Used()
}

// watch adds a watch a while after the last change, and lets the tracker find it.
func (r *rig) watch(ino honeyant.Ino, mask uint32) {
	r.Helper()
	time.Sleep(3 * time.Second)
	r.setWatch(ino, inotify.Watch{Mask: mask})
	r.hears()
}

func (r *rig) heard(within time.Duration) []string {
	time.Sleep(within)
	r.mu.Lock()
	defer r.mu.Unlock()
	events := r.events
	r.events = nil
	return events
}

// hears checks the events of the next second.
func (r *rig) hears(want ...string) {
	r.Helper()
	if got := r.heard(time.Second); !slices.Equal(got, want) {
		r.Fatalf("heard %q, want %q", got, want)
	}
}

func (r *rig) open(v *vfs.Volume, name string) *vfs.File {
	r.Helper()
	_, f, err := v.Create(r.Context(), vfs.NewNode{Parent: r.dir, Name: name, Mode: honeyant.ModeFile | 0o644}, vfs.OpenFlags{Write: true, Append: true}, false)
	r.must(err)
	return f
}

func (r *rig) add(f *vfs.File, text string) {
	r.Helper()
	_, err := f.WriteAt(r.Context(), []byte(text), 0, vfs.WriteFlags{})
	r.must(err)
}

func (r *rig) close(f *vfs.File) {
	r.Helper()
	r.must(f.Flush(r.Context(), 0))
	r.must(f.Release(r.Context(), 0))
}

func (r *rig) write(v *vfs.Volume, name, text string) honeyant.Ino {
	r.Helper()
	f := r.open(v, name)
	r.add(f, text)
	r.close(f)
	return f.Ino()
}

func (r *rig) rename(from, to string) {
	r.Helper()
	r.must(r.there.Rename(r.Context(), &meta.Rename{OldParent: r.dir, OldName: from, NewParent: r.dir, NewName: to}))
}

func TestEachChangeIsHeardWithinASecond(t *testing.T) {
	simulate(t, func(r *rig) {
		r.write(r.there, "old", "x")
		r.watch(r.dir, unix.IN_ALL_EVENTS)
		ino := r.write(r.there, "a", "x")
		r.hears("create a", "modify a", "close a")
		r.write(r.there, "old", "y")
		r.hears("modify old", "close old")
		_, err := r.there.SetAttr(r.Context(), &meta.SetAttr{Ino: ino, Valid: meta.SetMode, Mode: 0o600})
		r.must(err)
		r.hears("attrib a")
		r.rename("a", "a.1")
		r.hears("move a a.1")
		r.write(r.there, "a", "")
		r.hears("create a", "close a")

		r.rename("a.1", "a.2")
		r.rename("a", "a.1")
		r.write(r.there, "a", "")
		r.hears("move a.1 a.2", "move a a.1", "create a", "close a")
		r.write(r.there, "tmp", "new")
		r.rename("tmp", "a")
		r.hears("create a", "modify a", "close a")
		r.must(r.there.Unlink(r.Context(), r.dir, "a"))
		r.hears("delete a")
		r.must(r.there.Rename(r.Context(), &meta.Rename{OldParent: r.dir, OldName: "a.1", NewParent: r.dir, NewName: "a.2", Exchange: true}))
		if got := r.heard(time.Second); !slices.Contains(got, "move a.1 a.2") || !slices.Contains(got, "create a.1") {
			r.Errorf("after an exchange: %q", got)
		}
	})
}

// Bulk work stays in the other machine's journal, unless the watch makes it give up its lease.
func TestChangesUnderAnExclusiveLease(t *testing.T) {
	simulate(t, func(r *rig) {
		r.watch(r.dir, unix.IN_CREATE)
		for round := range 3 {
			var want []string
			before := r.there.Stats().Journal.Local
			for i := range 50 {
				r.write(r.there, fmt.Sprint(round, "-", i), "x")
				want = append(want, fmt.Sprint("create ", round, "-", i))
			}
			if r.there.Stats().Journal.Local == before {
				r.Fatal("nothing was changed under a lease")
			}
			if got := r.heard(500 * time.Millisecond); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
				r.Fatalf("heard %q", got)
			}
			time.Sleep(2 * time.Second)
		}
	})
}

func TestCloseWriteNeverComesEarly(t *testing.T) {
	simulate(t, func(r *rig) {
		r.write(r.there, "old", "x")
		r.watch(r.dir, unix.IN_CLOSE_WRITE)
		for _, name := range []string{"new", "old"} {
			_, _ = r.there.Lookup(r.Context(), r.dir, name) // the leader hears of no open under its lease
			f := r.open(r.there, name)
			r.add(f, "half")
			if got := r.heard(time.Minute); len(got) > 0 {
				r.Fatalf("%s is still open, but heard %q", name, got)
			}
			r.add(f, "the rest")
			r.close(f)
			r.hears("close " + name)
		}
	})
}

func TestAWatchOnAFile(t *testing.T) {
	simulate(t, func(r *rig) {
		r.watch(r.write(r.there, "f", "x"), unix.IN_ALL_EVENTS)
		r.write(r.there, "f", "y")
		r.hears("modify", "close")
		r.rename("f", "g")
		r.hears("attrib")
		r.must(r.there.Unlink(r.Context(), r.dir, "g"))
		r.hears("gone")
	})
}

func TestAWatchForMovesAloneHearsOfNewFiles(t *testing.T) {
	simulate(t, func(r *rig) {
		r.setWatch(r.dir, inotify.Watch{Mask: unix.IN_MOVED_TO, OnlyMoves: true})
		r.hears()
		r.write(r.there, "tmp", "x")
		r.rename("tmp", "f")
		r.hears("move .honeyant-moved f")
	})
}

// create is a local call, as the front end makes it.
func (r *rig) create(name string) {
	c := r.tracker.ChangeName(r.dir, name)
	ino := r.write(r.here, name, "x")
	r.tracker.Touch(ino)
	c.End(true)
}

func TestLocalChangesAreNotRepeated(t *testing.T) {
	simulate(t, func(r *rig) {
		r.create("before")
		r.setWatch(r.dir, inotify.Watch{Mask: unix.IN_ALL_EVENTS})
		r.hears()
		r.create("mine")
		r.hears()
		r.create("taken")
		r.must(r.there.Unlink(r.Context(), r.dir, "taken"))
		r.hears("delete taken")
		r.write(r.there, "mine", "theirs")
		r.create("mine") // it must not hide the write before it
		r.hears("modify mine", "close mine")
	})
}

func TestChangesBeforeTheWatchIsFound(t *testing.T) {
	simulate(t, func(r *rig) {
		r.write(r.there, "old", "x")
		r.write(r.there, "quiet", "x")
		time.Sleep(time.Second)
		r.setWatch(r.dir, inotify.Watch{Mask: unix.IN_CREATE | unix.IN_MODIFY})
		r.write(r.there, "new", "")
		r.write(r.there, "old", "y")
		r.hears("create new", "modify old")
	})
}

func TestAChangeJustBeforeTheFirstListing(t *testing.T) {
	simulate(t, func(r *rig) {
		var once sync.Once
		r.session.Around.Store(new(func(op meta.Op, do func()) {
			if _, lists := op.(*meta.ReadDir); lists {
				once.Do(func() { r.write(r.there, "f", "") })
			}
			do()
		}))
		r.setWatch(r.dir, inotify.Watch{Mask: unix.IN_CREATE})
		r.hears("create f")
	})
}

func TestChangesWhileLeasesWereLost(t *testing.T) {
	simulate(t, func(r *rig) {
		r.watch(r.dir, unix.IN_CREATE)
		r.deaf.Store(true)
		r.write(r.there, "f", "x")
		r.hears()
		r.cluster.CutQuorum(true)
		time.Sleep(3 * time.Second)
		r.cluster.CutQuorum(false)
		if got := r.heard(2 * time.Second); !slices.Equal(got, []string{"create f"}) {
			r.Errorf("heard %q", got)
		}
	})
}

func TestCostsNothingWhileNothingHappens(t *testing.T) {
	simulate(t, func(r *rig) {
		quiet := func(when string) {
			time.Sleep(5 * time.Second)
			finds, calls := r.finds.Load(), r.session.All()
			if time.Sleep(5 * time.Minute); r.finds.Load() != finds || r.session.All() != calls {
				r.Errorf("%s: %d searches and %d calls", when, r.finds.Load()-finds, r.session.All()-calls)
			}
		}
		quiet("at first")
		r.create("f")
		quiet("after a local call")
		r.watch(r.dir, unix.IN_ALL_EVENTS)
		quiet("with a watch")

		r.mu.Lock()
		r.watches, r.cost = nil, 100*time.Millisecond
		r.mu.Unlock()
		r.write(r.there, "f", "y")
		r.hears()
		before := r.finds.Load()
		for range 1000 {
			r.tracker.Used()
			time.Sleep(100 * time.Millisecond)
		}
		if spent := time.Duration(r.finds.Load()-before) * r.cost; spent > 2200*time.Millisecond {
			r.Errorf("searched for %v in 100 s", spent)
		}
		calls := r.session.All()
		r.write(r.there, "g", "y")
		if r.hears(); r.session.All() != calls {
			r.Error("it still follows a watch that is gone")
		}
	})
}

func TestAStuckEchoBlocksNoRecall(t *testing.T) {
	simulate(t, func(r *rig) {
		r.watch(r.dir, unix.IN_ALL_EVENTS)
		r.mu.Lock()
		r.stuck = make(chan struct{})
		r.mu.Unlock()
		for i := range 10 {
			_, _ = r.here.Lookup(r.Context(), r.dir, "absent") // takes the lease again
			began := time.Now()
			if r.write(r.there, fmt.Sprint(i), ""); time.Since(began) > 100*time.Millisecond {
				r.Fatalf("a change took %v", time.Since(began))
			}
			r.hears()
		}
		c := r.tracker.ChangeName(r.dir, "0") // its creation is no news any more
		r.must(r.here.Unlink(r.Context(), r.dir, "0"))
		c.End(true)
		close(r.stuck)
		if got := r.heard(2 * time.Second); len(got) != 18 || slices.Contains(got, "create 0") {
			r.Errorf("heard %q", got)
		}
	})
}

func TestAFloodIsBounded(t *testing.T) {
	simulate(t, func(r *rig) {
		r.watch(r.dir, unix.IN_CREATE|unix.IN_MODIFY)
		f := r.open(r.there, "log")
		for range 500 {
			r.add(f, "line")
			r.must(f.Fsync(r.Context(), true))
			time.Sleep(2 * time.Millisecond)
		}
		r.close(f)
		if got := r.heard(time.Second); len(got) > 20 {
			r.Errorf("%d events for a second of writes", len(got))
		}

		const files = limit + 500
		for i := range files {
			r.write(r.there, fmt.Sprint(i), "")
		}
		first := r.heard(time.Second)
		got := append(first, r.heard(10*time.Second)...)
		if len(first) > 6*256 || len(got) >= limit || len(got) < limit-10 {
			r.Fatalf("%d events in the first second, and %d in all", len(first), len(got))
		}
		r.unfit(r.dir)
		for _, e := range got[:1000] { // the rest is heard once there is room
			name := strings.TrimPrefix(e, "create ")
			c := r.tracker.ChangeName(r.dir, name)
			r.must(r.here.Unlink(r.Context(), r.dir, name))
			c.End(true)
		}
		if got = append(got, r.heard(10*time.Second)...); len(got) != files {
			r.Errorf("heard of %d files, want %d", len(got), files)
		}
		r.unfit()
	})
}
