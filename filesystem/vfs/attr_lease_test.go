package vfs_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// What was said of a file with bytes that are not committed stays true when they are, or its keeper
// is told: of its size, its times, its blocks, and of setuid, whatever is written, cut and set
// between.
func TestAttrsAreKeptOverCommits(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { keepAttrs(t, rand.New(rand.NewPCG(seed, 1))) })
		})
	}
}

func keepAttrs(t *testing.T, rng *rand.Rand) {
	c := vfstest.NewSyncLogCluster(t, 1, 1<<30)
	v, _ := c.OpenLeased(t, nil)
	other, _ := c.OpenLeased(t, nil)
	var mu sync.Mutex // guards ino and told
	var ino honeyant.Ino
	told := false
	through, stop := v.Keep(func(_ context.Context, inos []honeyant.Ino, why metacache.Cause) { // of own changes it may think that it knows
		mu.Lock()
		defer mu.Unlock()
		told = told || why != metacache.ChangedLocally && (inos == nil || slices.Contains(inos, ino))
	})
	defer stop()
	ctx := through(bg)
	d := mkdir(t, v, honeyant.RootIno, "d")
	made, f, err := v.Create(ctx, vfs.NewNode{Parent: d, Name: "f", Mode: 0o6755}, readWrite, true)
	if err != nil {
		t.Fatal(err)
	}
	mu.Lock()
	ino = made.Ino
	mu.Unlock()
	var kept honeyant.Attr
	var while int // leases on attributes of bytes that were not committed
	keep := func() {
		a, err := v.GetAttr(ctx, ino)
		if err != nil {
			t.Fatal(err)
		}
		mu.Lock()
		told = false
		mu.Unlock()
		if left := v.AttrLease(&a); left <= 0 {
			kept = honeyant.Attr{}
			return
		}
		kept = a
		if v.Stats().DirtyBytes > 0 {
			while++
		}
	}
	check := func(after string) {
		t.Helper()
		synctest.Wait() // who commits tells after that
		mu.Lock()
		good := kept.Ino != 0 && !told
		mu.Unlock()
		if !good {
			return
		}
		a, err := v.GetAttr(ctx, ino)
		if err != nil {
			t.Fatal(err)
		}
		if a.Version = kept.Version; a != kept {
			t.Fatalf("%s: the attributes are\n%+v\nand nobody was told that they are not\n%+v", after, a, kept)
		}
	}
	for range 60 {
		for range 1 + rng.IntN(3) { // calls of the keeper's own user, which it knows of
			switch rng.IntN(6) {
			default:
				if _, err := f.WriteAt(ctx, pattern(1+rng.IntN(9000), 1), int64(rng.IntN(20000)), vfs.WriteFlags{KillPriv: rng.IntN(3) == 0}); err != nil {
					t.Fatal(err)
				}
			case 0:
				if _, err := v.SetAttr(ctx, &meta.SetAttr{Ino: ino, Valid: meta.SetMode, Mode: 0o6755}); err != nil {
					t.Fatal(err)
				}
			case 1:
				if _, err := v.SetAttr(ctx, &meta.SetAttr{Ino: ino, Valid: meta.SetMtime, Mtime: honeyant.TimeOf(time.Unix(int64(rng.IntN(1e9)), 0))}); err != nil {
					t.Fatal(err)
				}
			case 2:
				if _, err := v.SetAttr(ctx, &meta.SetAttr{Ino: ino, Valid: meta.SetSize, Size: uint64(rng.IntN(20000))}); err != nil {
					t.Fatal(err)
				}
			}
			if rng.IntN(3) == 0 {
				time.Sleep(time.Duration(rng.IntN(300)) * time.Millisecond)
			}
		}
		keep()
		switch rng.IntN(4) {
		case 0:
			time.Sleep(time.Duration(rng.IntN(1500)) * time.Millisecond)
			check("a while")
		case 1:
			if err := f.Fsync(ctx, false); err != nil {
				t.Fatal(err)
			}
			check("fsync")
		case 2: // recalls it
			at, err := other.Lookup(bg, honeyant.RootIno, "d")
			if err == nil {
				at, err = other.Lookup(bg, at.Ino, "f")
			}
			if err != nil || at.Ino != ino {
				t.Fatal(at, err)
			}
			check("being asked for")
		case 3:
			time.Sleep(10 * time.Millisecond)
			check("a moment")
		}
	}
	closeFile(t, f)
	if while == 0 {
		t.Fatal("no attributes of bytes that were not committed were kept")
	}
}

// Who was told of size and times with bytes that are lost then is told that they are not so.
func TestLostBytesAreToldOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 1, 1<<30)
		v, _ := c.OpenLeased(t, nil)
		var mu sync.Mutex // guards told
		told := map[honeyant.Ino]bool{}
		through, stop := v.Keep(func(_ context.Context, inos []honeyant.Ino, why metacache.Cause) {
			mu.Lock()
			defer mu.Unlock()
			for _, ino := range inos {
				told[ino] = told[ino] || why != metacache.ChangedLocally
			}
		})
		defer stop()
		ctx := through(bg)
		d := mkdir(t, v, honeyant.RootIno, "d")
		made, f, err := v.Create(ctx, vfs.NewNode{Parent: d, Name: "f", Mode: 0o644}, readWrite, true)
		if err != nil {
			t.Fatal(err)
		}
		failWrites(c, honeyant.NoSpace)
		if _, err := f.WriteAt(ctx, pattern(9000, 1), 0, vfs.WriteFlags{}); err != nil {
			t.Fatal(err)
		}
		a, err := v.GetAttr(ctx, made.Ino)
		if err != nil || a.Size != 9000 || v.AttrLease(&a) <= 0 {
			t.Fatal(a, err, v.AttrLease(&a))
		}
		mu.Lock()
		clear(told)
		mu.Unlock()
		if err := f.Fsync(ctx, false); err == nil {
			t.Fatal("no store takes anything, and fsync says that all is well")
		}
		synctest.Wait()
		if a, err := v.GetAttr(ctx, made.Ino); err != nil || a.Size != 0 {
			t.Fatal(a, err)
		}
		mu.Lock()
		defer mu.Unlock()
		if !told[made.Ino] {
			t.Error("the size was told as 9,000, is 0, and nobody was told")
		}
	})
}

// What was changed here is seen by the next look, also if the file is given back while the leader's
// answer, which does not know the change yet, is on its way.
func TestAnswersOvertakenByARecall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, asked, b, d, f := changedHere(t)
		overtaken := 0
		look := func(op meta.Op, do func()) {
			do()
			switch op.(type) {
			case *meta.Lookup, *meta.ReadDir:
				if overtaken++; overtaken == 1 {
					if at, err := b.GetAttr(bg, f); err != nil || at.Mode&0o777 != 0o640 {
						t.Errorf("mode %o elsewhere, %v", at.Mode, err)
					}
				}
			}
		}
		asked.Around.Store(&look)
		at, err := a.Lookup(bg, d, "f")
		if err != nil || at.Mode&0o777 != 0o640 || overtaken == 0 {
			t.Errorf("mode %o, %v, asked %d times", at.Mode, err, overtaken)
		}
	})
}

// So it is while the change is on its way to the leader, since somebody else wants the file.
func TestOwnChangesAreSeenWhileTheyAreFlushed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, asked, b, d, f := changedHere(t)
		if err := a.SetXattr(bg, &meta.SetXattr{Ino: f, Name: "user.x", Value: []byte("new")}); err != nil {
			t.Fatal(err)
		}
		slow := func(op meta.Op, do func()) {
			if _, flush := op.(*meta.Flush); flush {
				time.Sleep(50 * time.Millisecond)
			}
			do()
		}
		asked.Around.Store(&slow)
		var all sync.WaitGroup
		all.Go(func() {
			if at, err := b.GetAttr(bg, f); err != nil || at.Mode&0o777 != 0o640 {
				t.Errorf("mode %o elsewhere, %v", at.Mode, err)
			}
		})
		time.Sleep(20 * time.Millisecond)
		all.Go(func() {
			if at, err := a.Lookup(bg, d, "f"); err != nil || at.Mode&0o777 != 0o640 {
				t.Errorf("mode %o, %v", at.Mode, err)
			}
		})
		all.Go(func() {
			if value, err := a.GetXattr(bg, f, "user.x"); err != nil || string(value) != "new" {
				t.Errorf("attribute %q, %v", value, err)
			}
		})
		all.Go(func() {
			if names, err := a.ListXattr(bg, f); err != nil || len(names) != 1 {
				t.Errorf("attributes %q, %v", names, err)
			}
		})
		all.Wait()
	})
}

// twoNodes opens volumes with leases on two nodes; d is a directory that a has made, and the leader
// knows.
func twoNodes(t *testing.T) (a *vfs.Volume, asked *vfstest.Leased, b *vfs.Volume, d honeyant.Ino) {
	t.Helper()
	c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
	a, asked = c.OpenLeased(t, nil)
	b, _ = c.OpenLeased(t, nil)
	d = mkdir(t, a, honeyant.RootIno, "d")
	if err := a.Sync(bg); err != nil {
		t.Fatal(err)
	}
	return a, asked, b, d
}

// A symlink that is on its way to the leader can be read.
func TestOwnSymlinksAreReadWhileTheyAreFlushed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, asked, b, d := twoNodes(t)
		beginRun(t, a, d)
		link, err := a.Make(bg, vfs.NewNode{Parent: d, Name: "l", Mode: honeyant.ModeSymlink | 0o777, Target: "to"})
		if err != nil {
			t.Fatal(err)
		}
		flushes := 0
		slow := func(op meta.Op, do func()) {
			if _, flush := op.(*meta.Flush); flush {
				flushes++
				time.Sleep(50 * time.Millisecond)
			}
			do()
		}
		asked.Around.Store(&slow)
		var other sync.WaitGroup
		other.Go(func() {
			if _, err := b.Lookup(bg, d, "l"); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(20 * time.Millisecond)
		if target, err := a.ReadLink(bg, link.Ino); err != nil || target != "to" || flushes == 0 {
			t.Errorf("target %q, %v, after %d flushes", target, err, flushes)
		}
		other.Wait()
	})
}

// takeFromOthers changes a directory's mode, so that the other machines forget its names.
func takeFromOthers(t *testing.T, v *vfs.Volume, dir honeyant.Ino) {
	t.Helper()
	if _, err := v.SetAttr(bg, &meta.SetAttr{Ino: dir, Valid: meta.SetMode, Mode: 0o775}); err != nil {
		t.Fatal(err)
	}
}

// changedHere changes the mode of a file f to 0640 on a, which holds it and has not told the leader
// yet, while b remembers the directory d.
func changedHere(t *testing.T) (a *vfs.Volume, asked *vfstest.Leased, b *vfs.Volume, d, f honeyant.Ino) {
	t.Helper()
	a, asked, b, d = twoNodes(t)
	f = save(t, a, d, "f", nil)
	if err := a.Sync(bg); err != nil {
		t.Fatal(err)
	}
	chmod := func(mode uint32) {
		t.Helper()
		if _, err := a.SetAttr(bg, &meta.SetAttr{Ino: f, Valid: meta.SetMode, Mode: mode}); err != nil {
			t.Fatal(err)
		}
	}
	takeFromOthers(t, b, d)
	for range 20 { // until a holds the file, and b has a lease on the directory
		if _, err := b.Lookup(bg, d, "none"); honeyant.KindOf(err) != honeyant.NotExist {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		chmod(0o600)
	}
	local := a.Stats().Journal.Local
	chmod(0o640)
	if a.Stats().Journal.Local == local {
		t.Fatal("the file is not held: this tests nothing")
	}
	return a, asked, b, d, f
}

// One write may fill a chunk and begin the next. Both commits must leave the mtime as it was shown.
func TestMtimeStaysAfterALargeWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 1, 1<<30)
		v, _ := c.OpenLeased(t, nil)
		d := mkdir(t, v, honeyant.RootIno, "d")
		made, f, err := v.Create(bg, vfs.NewNode{Parent: d, Name: "f", Mode: 0o644}, readWrite, true)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Millisecond)
		slow := func(context.Context, honeyant.ChunkID, int) error {
			time.Sleep(10 * time.Millisecond)
			return nil
		}
		c.Chunks.BeforeWrite.Store(&slow)
		if _, err := f.WriteAt(bg, pattern(5<<20, 1), 0, vfs.WriteFlags{}); err != nil {
			t.Fatal(err)
		}
		shown, err := v.GetAttr(bg, made.Ino)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(50 * time.Millisecond) // the first chunk gets a commit of its own
		if err := f.Fsync(bg, false); err != nil {
			t.Fatal(err)
		}
		closeFile(t, f)
		if a, err := v.GetAttr(bg, made.Ino); err != nil || a.Mtime != shown.Mtime {
			t.Fatalf("the mtime was %v and is %v (%v)", shown.Mtime, a.Mtime, err)
		}
	})
}
