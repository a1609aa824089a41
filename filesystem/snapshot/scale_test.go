package snapshot_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

// bare is a Manager without machines or a leader, for which many files are cheap.
type bare struct {
	rig
	reads, ops atomic.Int64
	dirs       []honeyant.Ino // below /d; file n is in dirs[n/1000]

	mu     sync.Mutex // guards what follows
	bare   *metatest.Bare
	before func(meta.Op)
}

// countedDB counts the records that the Manager and its operations read.
type countedDB struct {
	kv.DB
	n *atomic.Int64
}

func (c countedDB) Get(key []byte) ([]byte, bool, error) {
	c.n.Add(1)
	return c.DB.Get(key)
}

func (c countedDB) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return c.DB.Scan(lower, upper, func(k, v []byte) bool { c.n.Add(1); return fn(k, v) })
}

// Do implements meta.Doer.
func (r *bare) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !meta.ReadOnly(op) {
		r.ops.Add(1)
	}
	if r.before != nil {
		r.before(op)
	}
	return r.bare.Do(op)
}

func must[R meta.Reply](r *bare, op meta.Request[R]) R {
	reply, err := meta.Do(r.t.Context(), r, op)
	if err != nil { // r.ok is slow
		r.t.Fatal(err)
	}
	return reply
}

// withFiles runs a test on a directory /d with so many files.
func withFiles(t *testing.T, files int, test func(r *bare)) {
	synctest.Test(t, func(t *testing.T) {
		var db kv.DB
		if scaletest.Full() {
			disk, err := pebblekv.Open(t.TempDir(), pebblekv.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer disk.Close()
			db = disk
		}
		r := &bare{rig: rig{t: t}, bare: metatest.NewBare(t, db)}
		r.bare.DB, r.bare.Env.Level, r.bare.Env.Session = countedDB{r.bare.DB, &r.reads}, wire.Newest, 0
		r.state = r.bare.DB
		top := must(r, &meta.Make{Volume: vol, Parent: honeyant.RootIno, Name: "d", Mode: honeyant.ModeDir | 0o755}).Attr.Ino
		r.inBulk(files, func(n int) {
			if n%1000 == 0 {
				r.dirs = append(r.dirs, must(r, &meta.Make{Volume: vol, Parent: top, Name: fmt.Sprint(n), Mode: honeyant.ModeDir | 0o755}).Attr.Ino)
			}
			r.add(n, fmt.Sprint(n))
		})
		r.lead(r)
		defer func() { r.group.Close() }()
		test(r)
	})
}

// bulkDB remembers what it has read, and writes changes late and in order. That spares the database
// most lookups and compactions.
type bulkDB struct {
	kv.DB
	read, changed map[string]kv.Change
}

func (b *bulkDB) Get(key []byte) (_ []byte, ok bool, err error) {
	c, known := b.changed[string(key)]
	if !known {
		c, known = b.read[string(key)]
	}
	if !known {
		if len(b.read) == 1000 {
			clear(b.read)
		}
		c.Value, ok, err = b.DB.Get(key)
		c.Delete = !ok
		b.read[string(key)] = c
	}
	return bytes.Clone(c.Value), !c.Delete, err
}

func (b *bulkDB) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return cmp.Or(b.Flush(), b.DB.Scan(lower, upper, fn))
}

func (b *bulkDB) ScanReverse(lower, upper []byte, fn func(key, value []byte) bool) error {
	return cmp.Or(b.Flush(), b.DB.ScanReverse(lower, upper, fn))
}

func (b *bulkDB) Apply(batch *kv.Batch) error {
	for _, c := range batch.Changes() {
		b.changed[string(c.Key)] = c
	}
	if len(b.changed) < 200_000 {
		return nil
	}
	return b.Flush()
}

func (b *bulkDB) Flush() error {
	sorted := slices.SortedFunc(maps.Values(b.changed), func(a, b kv.Change) int { return bytes.Compare(a.Key, b.Key) })
	clear(b.read)
	clear(b.changed)
	for some := range slices.Chunk(sorted, 1000) {
		if err := b.DB.Apply(kv.BatchOf(some)); err != nil {
			return err
		}
	}
	return nil
}

// inBulk runs set-up that is not measured. The Manager sleeps meanwhile.
func (r *bare) inBulk(times int, do func(n int)) {
	synctest.Wait()
	db := &bulkDB{r.bare.DB, map[string]kv.Change{}, map[string]kv.Change{}}
	r.bare.DB = db
	for n := range times {
		do(n)
	}
	r.ok(db.Flush())
	r.bare.DB = db.DB
}

func (r *bare) add(beside int, name string) honeyant.Ino {
	return must(r, &meta.Make{Volume: vol, Parent: r.dirs[beside/1000], Name: name, Mode: honeyant.ModeFile | 0o644}).Attr.Ino
}

func (r *bare) unlink(beside int, name string) {
	must(r, &meta.Unlink{Volume: vol, Parent: r.dirs[beside/1000], Name: name})
}

// measure adds the costs of some work, with all that the job does after it.
func (r *bare) measure(c scaletest.Costs, what string, work func()) {
	synctest.Wait()
	r.reads.Store(0)
	r.ops.Store(0)
	seconds := scaletest.Processor(func() {
		work()
		synctest.Wait()
	})
	if c[scaletest.Seconds] += seconds; scaletest.Full() && seconds > 1 {
		r.t.Logf("%s: %.1f processor seconds", what, seconds)
	}
	c[what+": records read"], c[what+": changes"] = float64(r.reads.Load()), float64(r.ops.Load())
}

func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

var manyFiles = scaletest.Sizes{Unit: "files", Short: 400, Full: 1_000_000, Synthesised: "empty files, made by operations on a database without Raft"}

// Both parts use the same files, because ten million take minutes to make.
func TestScaleSnapshots(t *testing.T) {
	afterLink := map[int]scaletest.Costs{}
	scaletest.Linear(t, manyFiles, func(t *testing.T, files int) (c scaletest.Costs) {
		withFiles(t, files, func(r *bare) {
			afterLink[files] = r.snapshotAfterARemovedHardLink()
			c = r.firstSnapshotRestoreAndRemoval(files)
		})
		return c
	})
	scaletest.Flat(t, manyFiles, func(_ *testing.T, files int) scaletest.Costs { return afterLink[files] })
}

func (r *bare) firstSnapshotRestoreAndRemoval(files int) scaletest.Costs {
	t, c := r.t, scaletest.Costs{}
	held := int64(0)
	r.before = func(op meta.Op) {
		if op.Code() == meta.CodeAddMembers {
			held = max(held, heap())
		}
	}
	r.measure(c, "first snapshot", func() { r.create("d", "one") })
	held, r.before = held-heap(), nil // the database's cache, which the walk has filled, stays
	if t.Logf("%d files: %d bytes of memory", files, held); held > 4<<20+int64(files)/2 {
		t.Error("that is too much")
	}
	r.inBulk(files, func(n int) { r.unlink(n, fmt.Sprint(n)) })
	r.measure(c, "snapshot after all have changed", func() {
		if s := r.create("d", "two"); int(s.Files) != 1+len(r.dirs) {
			t.Errorf("%+v", s)
		}
	})
	r.measure(c, "restore", func() {
		if done, err := r.restore(snapshot.Wanted{Path: "d", Name: "one"}); err != nil || done.Error != "" || int(done.Files) != 1+len(r.dirs)+files {
			t.Errorf("%+v, %v", done, err)
		}
	})
	r.measure(c, "removal", func() { r.ok(r.keeper.Remove(t.Context(), "one")) })
	if keys, _ := r.size(record.TabSaved); keys > 3 { // "two" keeps what the restore has changed in the root
		t.Errorf("%d saved values are left", keys)
	}
	return c
}

// snapshotAfterARemovedHardLink leaves the files as they were, and no snapshot.
func (r *bare) snapshotAfterARemovedHardLink() scaletest.Costs {
	const what = "snapshot after a removed hard link"
	c := scaletest.Costs{}
	must(r, &meta.Link{Volume: vol, Ino: r.add(0, "file"), Parent: r.dirs[0], Name: "link"})
	first := r.create("d", "linked")
	r.unlink(0, "file")
	r.measure(c, what, func() {
		if s := r.create("d", "unlinked"); s.Files != first.Files {
			r.t.Errorf("%d files, want %d", s.Files, first.Files)
		}
	})
	// The members are copied: a page for 4,096 files.
	both, _ := r.size(record.TabMembers)
	pages := both / 2
	c[what+": records read"] -= float64(pages)
	c[what+": changes"] -= float64(pages / meta.MaxPages)
	delete(c, scaletest.Seconds)

	r.unlink(0, "link")
	r.ok(r.keeper.Remove(r.t.Context(), "linked"))
	r.ok(r.keeper.Remove(r.t.Context(), "unlinked"))
	synctest.Wait()
	if views, _ := r.size(record.TabView); views > 0 {
		r.t.Fatalf("%d views are left", views)
	}
	return c
}

// size returns the keys and the bytes of a table, or of all if that is 0.
func (r *bare) size(table byte) (keys, bytes int) {
	upper := []byte{table + 1}
	if table == 0 {
		upper = nil
	}
	r.ok(r.state.Scan([]byte{table}, upper, func(k, v []byte) bool {
		keys, bytes = keys+1, bytes+len(k)+len(v)
		return true
	}))
	return keys, bytes
}

// Each day replaces some files, takes a snapshot and expires one.
func TestYearsOfDailySnapshotsLeaveNothing(t *testing.T) {
	days := 3653
	if testing.Short() {
		days = 365
	}
	withFiles(t, 20, func(r *bare) {
		r.ok(r.keeper.SetSchedule(t.Context(), snapshot.Schedule{Path: "/d", Every: "daily", Keep: "7"}))
		var first, last scaletest.Costs
		for day := range days {
			for n := range 3 {
				r.unlink(n, fmt.Sprint(n))
				r.add(n, fmt.Sprint(n))
			}
			last = scaletest.Costs{}
			r.measure(last, "day", func() {
				r.ahead.Add(int64(24 * time.Hour))
				r.ok(r.group.Wake(snapshot.JobName))
			})
			must(r, &meta.Reap{Volume: vol}) // as the leader does
			keys, bytes := r.size(0)
			last["keys"], last["bytes"] = float64(keys), float64(bytes)
			if delete(last, scaletest.Seconds); day == 30 {
				first = last
			}
		}
		for cost, was := range first {
			if t.Logf("%s: %v after a month, %v after %d days", cost, was, last[cost], days); last[cost] > 1.15*was {
				t.Error("it grows")
			}
		}
		if names := r.list(); len(names) != 7 {
			t.Errorf("%q", names)
		}
		r.ok(metatest.Sound(r.state))
	})
}
