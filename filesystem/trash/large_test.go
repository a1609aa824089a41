package trash_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

// bare is a trash without machines or a leader, in which thousands of files are cheap. Its clock
// moves only when it is told to.
type bare struct {
	trash.Bin
	t     *testing.T
	o     trash.JobOptions
	job   worker.Job
	reads atomic.Int64

	mu     sync.Mutex // guards what follows
	b      *metatest.Bare
	before func(meta.Op) error // is called for each operation of the trash
}

// newBare returns a trash of the given level. Below level 4 it has no index until the first pass.
func newBare(t *testing.T, level wire.Level, db kv.DB) *bare {
	r := &bare{t: t, b: metatest.NewBare(t, db)}
	r.b.Env.Level = level
	r.Bin = trash.Bin{Meta: r, State: counted{r.b.DB, &r.reads}, Volume: honeyant.MainVolume}
	r.o = trash.JobOptions{
		Map:  func() *honeyant.Map { return nil },
		Full: func() bool { return r.b.Env.Full }, Now: func() time.Time { return r.b.Env.Now.Std() },
	}
	if level >= feature.TrashIndex {
		r.lead(r.o)
		return r
	}
	r.job = r.Job(r.o)
	_, err := r.Do(t.Context(), &meta.EnableTrash{Volume: r.Volume, MaxFiles: 400_000, UID: uint32(os.Geteuid()), Suffix: "older"})
	r.ok(err)
	return r
}

// counted counts the records that are read.
type counted struct {
	kv.Reader
	n *atomic.Int64
}

func (c counted) Get(key []byte) ([]byte, bool, error) {
	c.n.Add(1)
	return c.Reader.Get(key)
}

func (c counted) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	c.n.Add(1)
	return c.Reader.Scan(lower, upper, func(k, v []byte) bool { c.n.Add(1); return fn(k, v) })
}

func (c counted) ScanReverse(lower, upper []byte, fn func(key, value []byte) bool) error {
	return c.Reader.ScanReverse(lower, upper, func(k, v []byte) bool { c.n.Add(1); return fn(k, v) })
}

// Do runs an operation as the leader does.
func (r *bare) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.before != nil {
		if err := r.before(op); err != nil {
			return nil, err
		}
	}
	r.b.Env.Session = 0
	defer func() { r.b.Env.Session = 1 }()
	return r.b.Do(op)
}

func (r *bare) ok(err error) {
	if err != nil {
		r.t.Helper()
		r.t.Fatal(err)
	}
}

// lead starts the job anew, as a new leader does.
func (r *bare) lead(o trash.JobOptions) {
	r.job = r.Job(o)
	r.pass(0)
}

// pass moves the clock, and lets the job do all that it wants to.
func (r *bare) pass(d time.Duration) {
	if r.b.Env.Level < feature.TrashIndex {
		r.b.Env.Level = wire.Newest // a leader raises it before it starts the job
	}
	r.b.Env.Now = honeyant.TimeOf(r.b.Env.Now.Std().Add(d))
	var g worker.Group
	defer g.Close()
	done := make(chan error, 1)
	r.ok(g.Start(r.t.Context(), worker.Job{Name: "steps", Once: true, Run: func(ctx context.Context, p *worker.Pace) (more bool, err error) {
		for idle := 0; idle < 2 && err == nil; idle++ {
			if more, err = r.job.Run(ctx, p); more {
				idle = -1
			}
		}
		done <- err
		return false, nil
	}}))
	r.ok(<-done)
}

// program runs an operation as a program does.
func program[R meta.Reply](r *bare, op meta.Request[R]) R {
	reply, err := r.b.Do(op)
	r.ok(err)
	return reply.(R)
}

// ino returns the number at a path, or 0.
func (r *bare) ino(at string) honeyant.Ino {
	if at == "/" {
		return honeyant.RootIno
	}
	reply, err := r.b.Do(&meta.Lookup{Volume: r.Volume, Parent: r.ino(path.Dir(at)), Name: path.Base(at)})
	if err != nil {
		return 0
	}
	return reply.(*meta.EntryReply).Attr.Ino
}

// make makes files, and directories if their paths end with a slash.
func (r *bare) make(paths ...string) {
	for _, at := range paths {
		mode := honeyant.ModeFile | 0o644
		if strings.HasSuffix(at, "/") {
			mode, at = honeyant.ModeDir|0o755, path.Clean(at)
		}
		program(r, &meta.Make{Volume: r.Volume, Parent: r.ino(path.Dir(at)), Name: path.Base(at), Mode: mode})
	}
}

// fill makes a directory with files, a thousand in each subdirectory.
func (r *bare) fill(top string, files int) {
	r.make(top + "/")
	for n, dir := 0, honeyant.Ino(0); n < files; n++ {
		if n%1000 == 0 {
			sub := fmt.Sprint(top, "/", n/1000)
			r.make(sub + "/")
			dir = r.ino(sub)
		}
		program(r, &meta.Make{Volume: r.Volume, Parent: dir, Name: fmt.Sprint("mail-", n), Mode: honeyant.ModeFile | 0o644})
	}
}

func (r *bare) entries(dir honeyant.Ino) (all []meta.DirEntry) {
	for op := (&meta.ReadDir{Volume: r.Volume, Dir: dir}); ; {
		page := program(r, op)
		if all = append(all, page.Entries...); page.EOF {
			return all
		}
		op.Cookie, op.After = all[len(all)-1].Cookie, all[len(all)-1].Name
	}
}

// remove does what rm -r does, with a pause before each name.
func (r *bare) remove(at string, pause time.Duration) {
	var remove func(parent honeyant.Ino, name string, ino honeyant.Ino, isDir bool)
	remove = func(parent honeyant.Ino, name string, ino honeyant.Ino, isDir bool) {
		var op meta.Op = &meta.Unlink{Volume: r.Volume, Parent: parent, Name: name}
		if isDir {
			for _, e := range r.entries(ino) {
				remove(ino, e.Name, e.Ino, e.Type == honeyant.ModeDir)
			}
			op = &meta.Rmdir{Volume: r.Volume, Parent: parent, Name: name}
		}
		r.b.Env.Now = honeyant.TimeOf(r.b.Env.Now.Std().Add(pause))
		_, err := r.b.Do(op)
		r.ok(err)
	}
	ino := r.ino(at)
	remove(r.ino(path.Dir(at)), path.Base(at), ino, program(r, &meta.GetAttr{Volume: r.Volume, Ino: ino}).Attr.IsDir())
}

func (r *bare) rename(from, to string) {
	program(r, &meta.Rename{Volume: r.Volume, OldParent: r.ino(path.Dir(from)), OldName: path.Base(from), NewParent: r.ino(path.Dir(to)), NewName: path.Base(to)})
}

// count returns the names below a directory.
func (r *bare) count(dir honeyant.Ino) (names int) {
	for _, e := range r.entries(dir) {
		if names++; e.Type == honeyant.ModeDir {
			names += r.count(e.Ino)
		}
	}
	return names
}

func (r *bare) list(at string) trash.Listing {
	l, err := r.List(r.t.Context(), at, 50)
	r.ok(err)
	return l
}

func (r *bare) restoreAll(w trash.Wanted) trash.Restored {
	done, err := r.RestoreAll(r.t.Context(), w)
	r.ok(err)
	return done
}

// endsEmpty checks that nothing is left of the trash once everything has expired.
func (r *bare) endsEmpty() {
	r.t.Helper()
	r.pass(0)
	r.pass(8 * day)
	r.ok(metatest.Sound(r.b.DB))
	for _, table := range []byte{record.TabDeleted, record.TabTrashIndex} {
		r.ok(r.b.DB.Scan([]byte{table}, []byte{table + 1}, func(k, _ []byte) bool {
			r.t.Errorf("%q is left", k)
			return false
		}))
	}
	if s, err := r.Status(); err != nil || s.Used != (record.TrashUsage{}) || s.Index.Size != 0 {
		r.t.Errorf("%+v, %v", s, err)
	}
}

func levels(t *testing.T, test func(t *testing.T, r *bare)) {
	for _, level := range []wire.Level{wire.Third, wire.Newest} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			r := newBare(t, level, nil)
			test(t, r)
			r.endsEmpty()
		})
	}
}

// A restore in many batches, or in many calls, keeps together what lies far apart in its order.
func TestALargeTreeComesBackWhole(t *testing.T) {
	for _, sliced := range []bool{false, true} {
		levels(t, func(t *testing.T, r *bare) {
			top := "/" + strings.Repeat("d", 100) // so that a slice ends soon
			r.fill(top, 1500)
			r.make(top+"/db", top+"/db-wal", top+"/db-a/")
			r.fill(top+"/db-b", 1100)
			for _, names := range [][2]string{{"/0/mail-1", "z"}, {"/db", "!"}} {
				program(r, &meta.Link{Volume: r.Volume, Ino: r.ino(top + names[0]), Parent: r.ino(top), Name: names[1]})
			}
			want := r.count(r.ino(top))
			r.remove(top+"/z", 0)
			r.remove(top+"/!", 0)
			r.remove(top, 0)
			restore, calls := r.RestoreAll, 0
			if sliced {
				restore = r.Restore
			}
			for next := (&trash.Wanted{Path: top}); next != nil; calls++ {
				done, err := restore(t.Context(), *next)
				if next = done.Next; err != nil || done.Skipped+done.Purged > 0 {
					t.Fatalf("%+v, %v", done.Report, err)
				}
			}
			if got := r.count(r.ino(top)); got != want || sliced != (calls > 1) || r.list("/").Files != 0 {
				t.Errorf("%d of %d names in %d calls", got, want, calls)
			}
			if r.ino(top+"/z") != r.ino(top+"/0/mail-1") || r.ino(top+"/!") != r.ino(top+"/db") {
				t.Error("the hard links lead elsewhere")
			}
		})
	}
}

// What an interrupted restore leaves has long pauses, and its target exists.
func TestAnInterruptedRestoreIsFinished(t *testing.T) {
	for _, to := range []string{"", "/rescued"} {
		for _, steps := range []int{1, 2, 30, 58, 62} {
			r := newBare(t, wire.Newest, nil)
			r.fill("/d", 60)
			r.make("/d/earlier")
			r.remove("/d/earlier", 0)
			r.pass(time.Minute)
			program(r, &meta.Link{Volume: r.Volume, Ino: r.ino("/d/0/mail-1"), Parent: r.ino("/d"), Name: "link"})
			r.remove("/d/link", 0)
			r.remove("/d", 20*time.Second)
			left, crash := steps, errors.New("crash")
			r.before = func(op meta.Op) error {
				if op.Code() == meta.CodeUndelete {
					if left--; left < 0 {
						return crash
					}
				}
				return nil
			}
			w := trash.Wanted{Path: "/d", To: to}
			if _, err := r.RestoreAll(t.Context(), w); !errors.Is(err, crash) {
				t.Fatalf("after %d steps: %v", steps, err)
			}
			r.before = nil
			done := r.restoreAll(w)
			if got := r.count(r.ino(done.Path)); got != 62 || int(done.Files) != 63-steps || done.Report.Earlier != 1 {
				t.Errorf("to %q, after %d steps: %d names, %+v", to, steps, got, done)
			}
			r.endsEmpty()
		}
	}
}

func TestTheTrashOfLevel3GetsItsIndex(t *testing.T) {
	r := newBare(t, wire.Third, nil)
	r.fill("/a", 600)
	r.remove("/a/0", 0)
	r.rename("/a", "/b")
	r.ok(r.b.DB.Scan([]byte{record.TabTrashIndex}, []byte{record.TabTrashIndex + 1}, func(k, _ []byte) bool {
		t.Errorf("level 3 has %q", k)
		return false
	}))
	old, _ := r.Status()
	r.pass(day)
	if s, _ := r.Status(); old.MaxFiles != 400_000 || s.MaxFiles != 2*limit.MaxTrash || s.Index.Last != s.Last {
		t.Errorf("was %+v, is %+v", old, s)
	}
	if done := r.restoreAll(trash.Wanted{Path: "/b/0/mail-7"}); done.Files != 2 || r.list("/b").Files != 599 {
		t.Errorf("%+v", done)
	}
	r.endsEmpty()
}

// Renames below, of, and into a directory. The restore brings each path once, in its last version.
func TestALargeRestoreFollowsRenames(t *testing.T) {
	levels(t, func(t *testing.T, r *bare) {
		r.make("/a/", "/other/", "/other/f", "/other/g")
		r.fill("/a/x", 1300)
		r.remove("/a/x/0", 0)
		r.remove("/a/x/1", 0)
		r.remove("/other/f", 0)
		r.remove("/other/g", 0)
		r.rename("/a/x", "/a/y")
		r.rename("/other", "/a/in")
		r.rename("/a", "/b")
		r.make("/b/in/f/")
		r.remove("/b/in/f", 0)
		if l := r.list("/b"); l.Files != 1305 || r.list("/a/x").Files != 1302 || r.list("/b/y/1").Files != 301 {
			t.Errorf("%d entries", l.Files)
		}
		if done := r.restoreAll(trash.Wanted{Path: "/b"}); done.Files != 1304 || r.count(r.ino("/b/y")) != 1302 || r.count(r.ino("/b/in/f")) != 0 {
			t.Errorf("%d restored, %d skipped", done.Files, done.Skipped)
		}
	})
}

// The index must answer as a reading of the whole trash does.
func TestTheIndexAgreesWithTheLog(t *testing.T) {
	seeds := uint64(30)
	if testing.Short() {
		seeds = 3
	}
	for seed := range seeds {
		var answers [2][]string
		for n, level := range []wire.Level{wire.Third, wire.Newest} {
			r, rng, dirs := newBare(t, level, nil), rand.New(rand.NewPCG(seed, 0)), []string{"/"}
			name := func() string { return []string{"a", "a-", "a0", "b"}[rng.IntN(4)] }
			for step := range 150 {
				dirs = slices.DeleteFunc(dirs, func(at string) bool { return r.ino(at) == 0 })
				dir := dirs[rng.IntN(len(dirs))]
				at := path.Join(dir, name())
				r.b.Env.Now = honeyant.Time{Sec: 1_700_000_000 + int64(step)}
				switch choice := rng.IntN(10); {
				case r.ino(at) != 0:
					r.remove(at, 0)
				case choice < 4:
					r.make(at + "/")
					dirs = append(dirs, at)
				case choice < 6 && len(dirs) > 1:
					if from := dirs[1+rng.IntN(len(dirs)-1)]; !strings.HasPrefix(at, from+"/") && program(r, &meta.GetAttr{Volume: r.Volume, Ino: r.ino(from)}).Attr.IsDir() {
						r.rename(from, at)
						dirs = append(dirs, at)
					}
				default:
					r.make(at + ".txt")
					r.remove(at+".txt", 0)
				}
				for _, at := range []string{dir, at} {
					l, err := r.List(t.Context(), at, 1000)
					r.ok(err)
					answers[n] = append(answers[n], fmt.Sprint(at, l.Files, l.Entries))
				}
			}
		}
		for n, want := range answers[0] {
			if got := answers[1][n]; got != want {
				t.Fatalf("seed %d:\n%s\nwant\n%s", seed, got, want)
			}
		}
	}
}

func TestACheckFindsAHoleInTheIndex(t *testing.T) {
	r := newBare(t, wire.Newest, nil)
	r.make("/f")
	r.remove("/f", 0)
	r.pass(0)
	r.ok(metatest.Sound(r.b.DB))
	r.ok(r.b.DB.Apply(kv.BatchOf([]kv.Change{{Key: record.TrashIndexKey(r.Volume, record.TrashByPath, record.Numbered("/f", 1)), Delete: true}})))
	if err := metatest.Sound(r.b.DB); err == nil || !strings.Contains(err.Error(), "index") {
		t.Error(err)
	}
}

func TestEarlyPurgesAreTold(t *testing.T) {
	for name, c := range map[string]struct {
		why  record.Early
		lost uint64
		do   func(r *bare)
	}{
		"the limit": {record.EarlyCount, 22, func(r *bare) {
			r.remove("/d", 0)
			r.o.MaxFiles = 81
			r.lead(r.o)
		}},
		"deletions outrun the job": {record.EarlyCount, 22, func(r *bare) {
			r.o.MaxFiles = 40
			r.lead(r.o)
			r.remove("/d", 0)
		}},
		"a short disk": {record.EarlyMetadata, 10, func(r *bare) {
			r.remove("/d", 0)
			r.o.Lacks = func(context.Context) int64 { return 10 * 256 }
			r.lead(r.o.KeepingAtLeast(50))
		}},
		"a disk that is short of more than the trash gives": {record.EarlyMetadata, 20, func(r *bare) {
			r.remove("/d", 0)
			r.o.Lacks = func(context.Context) int64 { return 1 << 30 }
			r.lead(r.o.KeepingAtLeast(85))
		}},
		"a full disk": {record.EarlyMetadata, 1, func(r *bare) {
			r.b.Env.Full = true
			r.remove("/d/0/mail-1", 0)
			r.b.Env.Full = false
			r.remove("/d", 0)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newBare(t, wire.Newest, nil)
			r.fill("/d", 100)
			c.do(r)
			r.o.MaxFiles, r.o.Lacks = 0, nil
			r.lead(r.o)
			s, _ := r.Status()
			l := r.list("/d")
			if at, why := trash.LastEarly(&s); why != c.why || at.IsZero() || !l.Evicted.Equal(at) || l.Purged+l.Files != 102 || l.Purged < c.lost || l.Purged > c.lost+5 {
				t.Errorf("reason %d; %d kept, %d purged", why, l.Files, l.Purged)
			}
			stranger := r.Bin
			stranger.As = &acl.Caller{UID: 1000}
			if l, err := stranger.List(t.Context(), "/", 1); err != nil || l.Purged+r.list("/else").Purged != 0 {
				t.Errorf("told elsewhere: %+v, %v", l, err)
			}
			if done := r.restoreAll(trash.Wanted{Path: "/d"}); done.Purged != l.Purged || done.Files != l.Files {
				t.Errorf("%d restored, %d purged", done.Files, done.Purged)
			}
			if _, err := r.RestoreAll(t.Context(), trash.Wanted{Path: "/d"}); !errors.Is(err, honeyant.Stale) || !strings.Contains(err.Error(), "purged early") {
				t.Error(err)
			}
			r.pass(time.Minute)
			r.remove("/d", 0)
			if done := r.restoreAll(trash.Wanted{Path: "/d"}); done.Purged != 0 {
				t.Errorf("a later deletion lacks %d", done.Purged)
			}
			r.endsEmpty()
		})
	}
}

func TestWhatIsTooLargeForTheTrashIsTold(t *testing.T) {
	nested := func(name string, depth int) func(*bare) {
		return func(r *bare) {
			for dir, n := r.ino("/d"), 0; n < depth; n++ {
				dir = program(r, &meta.Make{Volume: r.Volume, Parent: dir, Name: name, Mode: honeyant.ModeDir | 0o755}).Attr.Ino
			}
		}
	}
	for name, spoil := range map[string]func(*bare){
		"a deep path": nested("x", 256),
		"a long path": nested(strings.Repeat("x", 255), 16),
		"many attributes": func(r *bare) {
			for n := range 129 {
				program(r, &meta.SetXattr{Volume: r.Volume, Ino: r.ino("/d/0/mail-1"), Name: fmt.Sprint("user.", n)})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newBare(t, wire.Fourth, nil) // later ones have higher limits: see long_test.go
			r.fill("/d", 3)
			spoil(r)
			r.remove("/d", 0)
			for program(r, &meta.Counts{Volume: r.Volume}).Orphans > 0 {
				_, err := r.Do(t.Context(), &meta.Reap{Volume: r.Volume})
				r.ok(err)
			}
			r.pass(0)
			if all := program(r, &meta.ListLosses{}).Losses; len(all) != 1 || !strings.HasPrefix(all[0].Path, "/d/") || all[0].Count != 1 {
				t.Errorf("on record: %+v", all)
			}
			if l := r.list("/d"); !l.Evicted.IsZero() {
				t.Error("it passes for a lack of space")
			}
			if done := r.restoreAll(trash.Wanted{Path: "/d"}); done.Purged != 1 {
				t.Errorf("%d restored, %d purged", done.Files, done.Purged)
			}
		})
	}
}

func TestThePageListsBesideAHugeDeletion(t *testing.T) {
	trash.GatherAtMost(t, 100)
	r := newBare(t, wire.Newest, nil)
	r.fill("/small", 5)
	r.fill("/huge", 300)
	r.make("/huge-old", "/z")
	for _, at := range []string{"/huge-old", "/small", "/huge", "/z"} {
		r.remove(at, time.Millisecond)
	}
	list, err := r.Deletions(t.Context(), "/", "")
	if err != nil || len(list) != 4 || list[0].Name != "z" || list[1].Name != "huge" || list[3].Name != "huge-old" {
		t.Fatalf("%d deletions, %v", len(list), err)
	}
	if err := r.Purge(t.Context(), "/", list[1].ID); !errors.Is(err, honeyant.Conflict) {
		t.Errorf("a part was purged: %v", err)
	}
	r.ok(r.Purge(t.Context(), "/", list[2].ID))
	if done, err := r.Undo(t.Context(), "/", list[1].ID, ""); err != nil || done.Files != 302 || r.list("/").Files != 2 {
		t.Errorf("%d restored, %v", done.Files, err)
	}
}

var mails = scaletest.Sizes{Unit: "deleted files", Short: 400, Full: 1_000_000, Synthesised: "empty files, made and deleted by operations on a database without Raft"}

// deleted returns a trash with one large deletion.
func deleted(t *testing.T, files int) *bare {
	var db kv.DB
	if scaletest.Full() {
		disk, err := pebblekv.Open(t.TempDir(), pebblekv.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { disk.Close() })
		db = disk
	}
	r := newBare(t, wire.Newest, db)
	r.fill("/mail", files)
	r.remove("/mail", 0)
	r.pass(0)
	return r
}

func (r *bare) readsOf(f func()) float64 {
	r.reads.Store(0)
	f()
	return float64(r.reads.Load())
}

func TestScaleSmallThingsBesideALargeDeletion(t *testing.T) {
	scaletest.Flat(t, mails, func(t *testing.T, files int) scaletest.Costs {
		r := deleted(t, files)
		r.make("/d/", "/d/f", "/d/g")
		r.remove("/d/f", 0)
		r.remove("/d/g", 0)
		return scaletest.Costs{
			"records that a new leader's job reads in an hour": r.readsOf(func() {
				r.lead(r.o)
				for range 6 {
					r.pass(10 * time.Minute)
				}
			}),
			"records read to list the trash":     r.readsOf(func() { r.list("/") }),
			"records read to list a directory":   r.readsOf(func() { r.list("/d") }),
			"records read to restore a file":     r.readsOf(func() { r.restoreAll(trash.Wanted{Path: "/d/f"}) }),
			"records read to restore one of all": r.readsOf(func() { r.restoreAll(trash.Wanted{Path: "/mail/0/mail-7"}) }),
			"records read to purge a file": r.readsOf(func() {
				_, err := r.Empty(t.Context(), "/d/g")
				r.ok(err)
			}),
		}
	})
}

func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestScaleRestore(t *testing.T) {
	scaletest.Linear(t, mails, func(t *testing.T, files int) scaletest.Costs {
		r, ops := deleted(t, files), 0
		before, most := heap(), int64(0)
		r.before = func(meta.Op) error {
			if ops++; scaletest.Full() && ops%(files/10) == 0 { // else the database is on the heap
				most = max(most, heap()-before)
			}
			return nil
		}
		c := scaletest.Costs{}
		c[scaletest.Seconds] = scaletest.Processor(func() {
			c["records read"] = r.readsOf(func() {
				if done := r.restoreAll(trash.Wanted{Path: "/mail"}); int(done.Files) != 1+files+(files+999)/1000 {
					t.Errorf("%d restored", done.Files)
				}
			})
		})
		if c["operations"] = float64(ops); most > 8<<20 {
			t.Errorf("%d files take %d bytes of memory", files, most)
		}
		t.Logf("%d files: %d bytes of memory", files, most)
		return c
	})
}
