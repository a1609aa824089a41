package snapshot_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/meta"
)

// What one node has just written is in a snapshot that is made elsewhere, survives the deletion of
// the originals, and comes back as it was.
func TestDeletedTreeComesBack(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		plant(t, r.a, "photos") // held by a, and not flushed yet
		s := r.create("photos", "one")
		if s.State != snapshot.Ready || s.Path != "/photos" || s.Files != 136 || len(s.Mixed) > 0 {
			t.Fatalf("%+v", s)
		}
		was := describe(t, r.a, "photos")
		same(t, "the snapshot", was, describe(t, r.b, ".snapshots/one/photos"))
		if names, err := r.b.ReadDir(""); err != nil || !slices.Equal(names, []string{"photos"}) {
			t.Errorf("the root lists %q, %v", names, err)
		}
		removeAll(t, r.b, "photos")
		time.Sleep(time.Minute)
		same(t, "the snapshot of what was deleted", was, describe(t, r.a, ".snapshots/one/photos"))
		got, err := r.restore(snapshot.Wanted{Path: "photos", Name: "one"})
		if err != nil || got.Error != "" || got.Path != "/photos" || got.Before != "" {
			t.Fatalf("%+v, %v", got, err)
		}
		same(t, "what was restored", was, describe(t, r.b, "photos"))
		save(t, r.a, "photos/dir1/file1", []byte("it can be written again"))
		if n, err := r.b.ReadDir(""); err != nil || len(n) != 1 {
			t.Errorf("something was left behind: %q, %v", n, err)
		}
	})
}

// Nobody changes a snapshot by mistake, on neither way: by the leader, or under leases in his
// journal.
func TestSnapshotsAreReadOnly(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		plant(t, r.a, "d")
		r.create("/", "all")
		was := describe(t, r.b, ".snapshots/all")
		for n, fs := range []interface {
			Mkdir(string) error
			Remove(string) error
			Rename(string, string) error
			Chmod(string, uint32) error
		}{r.a, r.b} {
			for what, err := range map[string]error{
				"mkdir":       fs.Mkdir(".snapshots/all/d/new"),
				"rm":          fs.Remove(".snapshots/all/d/large"),
				"rmdir":       fs.Remove(".snapshots/all/d/empty"),
				"mv out":      fs.Rename(".snapshots/all/d/large", "large"),
				"mv in":       fs.Rename("d/large", ".snapshots/all/d/other"),
				"chmod":       fs.Chmod(".snapshots/all/d/large", 0o777),
				"mv it all":   fs.Rename(".snapshots", "old"),
				"of my own":   fs.Mkdir(".snapshots/mine"),
				"rmdir of it": fs.Remove(".snapshots/all/d/dir1/file1"),
			} {
				if !errors.Is(err, honeyant.ReadOnly) {
					t.Errorf("%d: %s: %v", n, what, err)
				}
			}
		}
		for _, flag := range []int{os.O_RDWR, os.O_WRONLY | os.O_TRUNC} {
			if f, err := r.a.Open(".snapshots/all/d/large", flag); !errors.Is(err, honeyant.ReadOnly) {
				t.Errorf("opened for writing: %v, %v", f, err)
			}
		}
		same(t, "the snapshot", was, describe(t, r.a, ".snapshots/all"))
		if s := r.create("/", "second"); s.Files != 136 {
			t.Errorf("snapshots are in snapshots: %+v", s)
		}
	})
}

// Each file of a snapshot is what it was at some moment while the snapshot was made, whoever writes
// to it.
func TestFilesAreOfOneMoment(t *testing.T) {
	seeds := uint64(8)
	if testing.Short() {
		seeds = 2
	}
	for seed := range seeds {
		run(t, func(t *testing.T, r *rig) {
			type state struct {
				sum  string
				from time.Time
			}
			const files = 12
			var mu sync.Mutex
			states := make([][]state, files)
			r.ok(r.a.Mkdir("d"))
			var writers sync.WaitGroup
			var stop atomic.Bool
			for n := range files {
				fs := r.a
				if n%2 == 1 {
					fs = r.b
				}
				rng := rand.New(rand.NewPCG(seed, uint64(n)))
				name := fmt.Sprintf("d/f%d", n)
				save(t, r.a, name, nil)
				states[n] = []state{{"", time.Now()}}
				writers.Go(func() {
					f, err := fs.Open(name, os.O_RDWR)
					if err != nil {
						t.Error(err)
						return
					}
					defer f.Close()
					var now []byte
					for !stop.Load() {
						at, data := rng.IntN(200_000), pattern(1+rng.IntN(40_000), rng.IntN(256))
						if need := at + len(data) - len(now); need > 0 {
							now = append(now, make([]byte, need)...)
						}
						copy(now[at:], data)
						mu.Lock() // it may be seen from now on, even before the call returns
						states[n] = append(states[n], state{string(now), time.Now()})
						mu.Unlock()
						if _, err := f.WriteAt(data, int64(at)); err != nil {
							t.Error(err)
							return
						}
						time.Sleep(time.Duration(rng.IntN(30)) * time.Millisecond)
					}
				})
			}
			var made []snapshot.Snapshot
			for n := range 4 {
				time.Sleep(700 * time.Millisecond)
				made = append(made, r.create("d", fmt.Sprint("s", n)))
			}
			stop.Store(true)
			writers.Wait()
			for _, s := range made {
				if s.State != snapshot.Ready {
					t.Fatalf("%+v", s)
				}
				for n := range files {
					got := string(load(t, r.b, fmt.Sprintf(".snapshots/%s/d/f%d", s.Name, n)))
					fits := slices.ContainsFunc(states[n], func(x state) bool { return x.sum == got && !x.from.After(s.Ended) })
					if !fits {
						t.Errorf("seed %d: f%d in %s, %d bytes, was never so", seed, n, s.Name, len(got))
					}
				}
			}
		})
	}
}

// failing is a leader that is none any more after so many operations.
type failing struct {
	meta.Doer
	left atomic.Int64
}

func (f *failing) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if f.left.Add(-1) < 0 {
		return nil, honeyant.E("test", honeyant.NotLeader, "", nil)
	}
	return f.Doer.Do(ctx, op)
}

// Whenever a leader stops, the next one finishes what was begun, and nothing half-made stays.
func TestLeaderChanges(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		plant(t, r.a, "d")
		for _, name := range []string{"d/large", "d/sparse", "d/dir3", "d/dir4"} {
			removeAll(t, r.a, name)
		}
		want := describe(t, r.a, "d")
		step := 2
		if testing.Short() {
			step = 7
		}
		calls := 84
		if r.state != nil {
			calls, step = 22, 1
		}
		for n := 0; n < calls; n += step {
			old := &failing{Doer: r.c.Leader.Direct()}
			old.left.Store(int64(n))
			r.lead(old)
			name := fmt.Sprint("s", n)
			s, err := r.keeper.Create(t.Context(), "d", name)
			time.Sleep(time.Second)
			r.lead(r.c.Leader.Direct())
			if err != nil {
				time.Sleep(time.Minute)
				if !slices.Contains(r.list(), name) { // who asked was told that it failed, and may find it all the same
					continue
				}
			}
			if s = r.await(name); s.State != snapshot.Ready {
				t.Fatalf("%d: %+v", n, s)
			}
			same(t, name, want, describe(t, r.b, ".snapshots/"+name+"/d"))
			r.ok(r.keeper.Remove(t.Context(), name))
		}
		time.Sleep(time.Minute)
		if names, err := r.b.ReadDir(".snapshots"); err != nil || len(names) > 0 {
			t.Errorf("left: %q, %v", names, err)
		}
	})
}

func TestSchedules(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		ctx := t.Context()
		r.ok(r.a.Mkdir("d"))
		daily, err := snapshot.ParseSchedule("d", []string{"daily", "keep=3"})
		r.ok(err)
		r.ok(r.keeper.SetSchedule(ctx, daily))
		weekly, err := snapshot.ParseSchedule("/", []string{"weekly", "keep=15d"})
		r.ok(err)
		r.ok(r.keeper.SetSchedule(ctx, weekly))
		r.create("d", "mine")
		for day := range 30 {
			if day == 10 {
				r.lead(r.c.Leader.Direct())
			}
			r.pass(24 * time.Hour)
		}
		count := map[string]int{}
		for _, name := range r.list() {
			kind, _, _ := strings.Cut(name, "-20")
			count[kind]++
		}
		if count["d-daily"] != 3 || count["weekly"] != 3 || count["mine"] != 1 || len(count) != 3 {
			t.Errorf("%v", r.list())
		}
		today := "d-daily-" + r.now().Format("2006-01-02")
		if !slices.Contains(r.list(), today) {
			t.Errorf("no %s in %v", today, r.list())
		}
		// What a schedule cannot do is told until it can.
		r.ok(r.a.Remove("d"))
		r.pass(25 * time.Hour)
		if text := r.keeper.Trouble(); !strings.Contains(text, "/d") || !strings.Contains(text, "not there any more") {
			t.Errorf("%q", text)
		}
		r.ok(r.a.Mkdir("d"))
		time.Sleep(11 * time.Minute)
		if text := r.keeper.Trouble(); text != "" {
			t.Errorf("%q", text)
		}
		r.ok(r.keeper.RemoveSchedule(ctx, "d", ""))
		if err := r.keeper.RemoveSchedule(ctx, "d", ""); !errors.Is(err, honeyant.NotExist) {
			t.Error(err)
		}
		if list, err := r.keeper.Schedules(ctx); err != nil || len(list) != 1 || list[0].Path != "/" {
			t.Errorf("%+v, %v", list, err)
		}
	})
}

// slow takes its time to clone.
type slow struct{ meta.Doer }

func (s slow) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if _, is := op.(*meta.CloneEntries); is {
		time.Sleep(10 * time.Second)
	}
	return s.Doer.Do(ctx, op)
}

// A snapshot that is removed while something is restored from it goes when that is done.
func TestRemovedWhileItIsRestored(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("d"))
		r.ok(r.a.Mkdir("d/many"))
		for n := range 600 { // more than one operation clones
			save(t, r.a, fmt.Sprint("d/many/", n), pattern(n, n))
		}
		r.ok(r.a.Chmod("d", 0o750))
		r.create("d", "one")
		was := describe(t, r.a, "d/many")
		removeAll(t, r.a, "d")
		r.lead(slow{r.c.Leader.Direct()})
		got, err := r.keeper.Restore(t.Context(), r.group, snapshot.Wanted{Path: "d/many", Name: "one"})
		r.ok(err)
		r.ok(r.keeper.Remove(t.Context(), "one"))
		time.Sleep(5 * time.Minute)
		if got, err = r.keeper.Restored(got.ID); err != nil || !got.Done || got.Error != "" {
			t.Fatalf("%+v, %v", got, err)
		}
		same(t, "what was restored", was, describe(t, r.b, "d/many"))
		if a, err := r.b.Stat("d"); err != nil || a.Mode&0o7777 != 0o750 {
			t.Errorf("the directory above: %o, %v", a.Mode, err)
		}
		if names, err := r.a.ReadDir(".snapshots"); err != nil || len(names) > 0 {
			t.Errorf("%q, %v", names, err)
		}
	})
}

func TestASnapshotInUseExpiresLater(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		today := func() string { return "daily-" + r.now().Format("2006-01-02") }
		first := today()
		ended := make(chan struct{})
		r.inUse = func(_ context.Context, name string) bool {
			select {
			case <-ended:
				return false
			default:
				return name == first
			}
		}
		r.lead(r.c.Leader.Direct())
		s, err := snapshot.ParseSchedule("/", []string{"daily", "keep=1"})
		r.ok(err)
		r.ok(r.keeper.SetSchedule(t.Context(), s))
		time.Sleep(time.Minute)
		for range 3 {
			r.pass(24 * time.Hour)
		}
		if !slices.Equal(r.list(), []string{first, today()}) {
			t.Errorf("while it is in use: %q", r.list())
		}
		close(ended)
		time.Sleep(time.Minute)
		if !slices.Equal(r.list(), []string{today()}) {
			t.Errorf("afterwards: %q", r.list())
		}
	})
}

// A schedule that cannot be carried out keeps neither the others nor what is to be deleted
// waiting.
func TestSchedulesDoNotWaitForOneAnother(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		for _, dir := range []string{"gone", "d"} {
			r.ok(r.a.Mkdir(dir))
			s, err := snapshot.ParseSchedule(dir, []string{"daily", "keep=1"})
			r.ok(err)
			r.ok(r.keeper.SetSchedule(t.Context(), s))
		}
		time.Sleep(time.Minute)
		first := "gone-daily-" + r.now().Format("2006-01-02")
		r.ok(r.a.Remove("gone"))
		for range 3 {
			r.pass(24 * time.Hour)
		}
		want := []string{first, "d-daily-" + r.now().Format("2006-01-02")}
		if names, err := r.b.ReadDir(".snapshots"); err != nil || !slices.Equal(r.list(), want) || len(names) != 2 {
			t.Errorf("%q, %q, %v", r.list(), names, err)
		}
		if text := r.keeper.Trouble(); !strings.Contains(text, "/gone") {
			t.Errorf("%q", text)
		}
		r.ok(r.keeper.RemoveSchedule(t.Context(), "gone", ""))
		if text := r.keeper.Trouble(); text != "" {
			t.Errorf("%q", text)
		}
	})
}

// What is there stays: a restore goes beside it, or in its place, and then there is a snapshot of
// what was there.
func TestRestoreKeepsWhatIsThere(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		plant(t, r.a, "d")
		old := describe(t, r.a, "d")
		r.create("d", "old")
		r.pass(3 * time.Hour)
		removeAll(t, r.a, "d/dir1")
		save(t, r.a, "d/new", []byte("new"))
		now := describe(t, r.a, "d")

		got, err := r.restore(snapshot.Wanted{Path: "d", Before: r.now().Add(-2 * time.Hour)})
		if err != nil || got.Error != "" || got.Path != "/d@old" {
			t.Fatalf("%+v, %v", got, err)
		}
		same(t, "beside", old, describe(t, r.b, "d@old"))
		same(t, "what was there", now, describe(t, r.b, "d"))
		if _, err = r.restore(snapshot.Wanted{Path: "d", Name: "old"}); !errors.Is(err, honeyant.Exist) {
			t.Errorf("again: %v", err)
		}

		got, err = r.restore(snapshot.Wanted{Path: "d", Name: "old", Replace: true})
		if err != nil || got.Error != "" || got.Path != "/d" || got.Before == "" {
			t.Fatalf("%+v, %v", got, err)
		}
		same(t, "in its place", old, describe(t, r.b, "d"))
		same(t, "what was there before", now, describe(t, r.b, ".snapshots/"+got.Before+"/d"))
		if names, err := r.b.ReadDir(""); err != nil || len(names) != 2 {
			t.Errorf("%q, %v", names, err)
		}

		// One file of it, whose directories are gone, and all of a volume.
		removeAll(t, r.a, "d")
		got, err = r.restore(snapshot.Wanted{Path: "d/dir2/file9", Name: "old"})
		if err != nil || got.Error != "" || !slices.Equal(load(t, r.a, "d/dir2/file9"), pattern(8100, 18)) {
			t.Errorf("%+v, %v", got, err)
		}
		r.create("/", "all")
		got, err = r.restore(snapshot.Wanted{Path: "/", Name: "all", To: "else/where"})
		if err != nil || got.Error != "" {
			t.Fatalf("%+v, %v", got, err)
		}
		same(t, "all", describe(t, r.a, ".snapshots/all/d"), describe(t, r.b, "else/where/d"))

		for name, c := range map[string]struct {
			w    snapshot.Wanted
			says string
		}{
			"no such snapshot": {snapshot.Wanted{Path: "d/large", Name: "none"}, "there is no snapshot none; these have it: " + got2(t, r)},
			"too old":          {snapshot.Wanted{Path: "d/large", Before: r.now().Add(-100 * time.Hour)}, "there is no snapshot of it from before"},
			"never there":      {snapshot.Wanted{Path: "nothing", Name: "old"}, "there is no snapshot that has it"},
			"the root":         {snapshot.Wanted{Path: "/", Name: "all", Replace: true}, "cannot be replaced"},
		} {
			if _, err := r.restore(c.w); err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: %v, want %q", name, err, c.says)
			}
		}
	})
}

// What the snapshots have at a path, whatever became of it and of them.
func TestVersions(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("d"))
		r.create("/", "without")
		save(t, r.a, "d/f", pattern(100, 1))
		r.create("d", "small")
		save(t, r.a, "d/f", pattern(5000, 2))
		r.create("/", "large")
		r.ok(r.a.Mkdir("e"))
		r.create("e", "other")
		removeAll(t, r.a, "d")
		r.create("/", "after")

		got, err := r.keeper.Versions(t.Context(), "/d/f")
		if err != nil || len(got) != 2 || got[0].Snapshot != "small" || got[0].Size != 100 || got[1].Snapshot != "large" || got[1].Size != 5000 || !got[0].Modified.Before(got[1].Modified) {
			t.Errorf("%+v, %v", got, err)
		}
		was, err := r.a.Stat(".snapshots/large/d/f")
		if err != nil || !got[1].Modified.Equal(was.Mtime.Std()) {
			t.Errorf("%+v, %v", was, err)
		}
		got, err = r.keeper.Versions(t.Context(), "d/")
		if err != nil || len(got) != 3 || !got[0].Dir || got[0].Size != 0 {
			t.Errorf("%+v, %v", got, err)
		}
		if got, err := r.keeper.Versions(t.Context(), "/none"); err != nil || len(got) != 0 {
			t.Errorf("%+v, %v", got, err)
		}
		if _, err := r.keeper.Versions(t.Context(), "/.snapshots/large/d/f"); !errors.Is(err, honeyant.Invalid) {
			t.Errorf("%v", err)
		}
	})
}

// got2 is the newest snapshot that still has d/large.
func got2(t *testing.T, r *rig) string {
	t.Helper()
	for _, name := range slices.Backward(r.list()) {
		if _, err := r.a.Stat(".snapshots/" + name + "/d/large"); err == nil {
			return name
		}
	}
	return "?"
}

// Where there is no room, what was begun fails, says so, and leaves nothing.
func TestNoRoom(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		plant(t, r.a, "d")
		r.create("d", "first")
		r.c.Full.Store(true)
		if _, err := r.keeper.Create(t.Context(), "d", "second"); !errors.Is(err, honeyant.NoSpace) {
			t.Errorf("%v", err)
		}
		r.c.Full.Store(false)
		state := r.state
		r.most, r.state = 200, nil // there are 136 and their clones
		r.lead(r.c.Leader.Direct())
		if s := r.create("d", "second"); s.State != snapshot.Failed || !strings.Contains(s.Error, "honeyant snapshot ls") {
			t.Errorf("%+v", s)
		}
		time.Sleep(time.Minute)
		if names, err := r.a.ReadDir(".snapshots"); err != nil || !slices.Equal(names, []string{"first"}) {
			t.Errorf("%q, %v", names, err)
		}
		r.state = state
		r.lead(r.c.Leader.Direct())
		r.c.Full.Store(true) // to delete them is what helps
		r.ok(r.keeper.Remove(t.Context(), "first"))
		time.Sleep(time.Minute)
		if names, err := r.a.ReadDir(".snapshots"); err != nil || len(names) > 0 {
			t.Errorf("%q, %v", names, err)
		}
	})
}

// While there is nothing to do, the job leaves the leases of the nodes alone.
func TestIdleJobAsksForNothing(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		time.Sleep(20 * time.Second)
		r.ok(r.a.Mkdir("d"))
		save(t, r.a, "f", []byte("x"))
		time.Sleep(20 * time.Second)
		save(t, r.a, "g", []byte("x"))
		held := r.va.Stats().Journal.Held
		time.Sleep(5 * time.Minute)
		if now := r.va.Stats().Journal.Held; held < 2 || now != held {
			t.Errorf("held %d inodes, and then %d", held, now)
		}
	})
}
