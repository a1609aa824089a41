package snapshot_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const vol = honeyant.MainVolume

func (r *rig) stat(name string) honeyant.Attr {
	r.t.Helper()
	a, err := r.b.Stat(name)
	r.ok(err)
	return a
}

func (r *rig) do(op meta.Op) {
	r.t.Helper()
	_, err := r.c.Leader.Direct().Do(r.t.Context(), op)
	r.ok(err)
}

// brings restores, and checks how that ends. Other stands for success.
func (r *rig) brings(w snapshot.Wanted, kind honeyant.Kind) snapshot.Restored {
	r.t.Helper()
	w.Name = "one"
	got, err := r.restore(w)
	if err != nil || got.Kind != kind || kind == honeyant.Other && got.Error != "" {
		r.t.Fatalf("%+v, %v; want %v", got, err, kind)
	}
	time.Sleep(time.Second)
	return got
}

func TestATreeComesBackWithItsSettings(t *testing.T) {
	runAs(t, false, func(t *testing.T, r *rig) {
		r.ok(errors.Join(r.a.Mkdir("d"), r.a.Mkdir("d/sub")))
		save(t, r.a, "d/sub/f", pattern(100, 1))
		r.do(&meta.SetPolicy{Volume: vol, Ino: r.stat("d").Ino, Policy: honeyant.Policy{Copies: 3}})
		r.do(&meta.SetQuota{Volume: vol, Ino: r.stat("d/sub").Ino, Limit: record.Amount{Files: 1}})
		r.do(&meta.SetRetention{Volume: vol, Ino: r.stat("d/sub").Ino, Seconds: 60})
		r.create("d/sub", "one")
		check := func(copies uint8) {
			t.Helper()
			p, err := meta.Do(t.Context(), r.c.Leader.Direct(), &meta.GetPolicy{Volume: vol, Ino: r.stat("d/sub/f").Ino})
			r.ok(err)
			keep, err := meta.Do(t.Context(), r.c.Leader.Direct(), &meta.GetRetention{Volume: vol, Ino: r.stat("d/sub").Ino})
			r.ok(err)
			if err := r.a.Mkdir("d/sub/more"); p.Policy.Copies != copies || keep.Seconds != 60 || !errors.Is(err, honeyant.Quota) {
				t.Errorf("%+v, %+v; a second file: %v", p, keep, err)
			}
		}
		removeAll(t, r.a, "d")
		r.brings(snapshot.Wanted{Path: "d/sub"}, honeyant.Other)
		check(3)
		r.do(&meta.SetPolicy{Volume: vol, Ino: r.stat("d/sub").Ino, Policy: honeyant.Policy{Copies: 1}})
		r.brings(snapshot.Wanted{Path: "d/sub", Replace: true}, honeyant.Other)
		check(1)
	})
}

func TestReplacingNeedsNoDoubleRoom(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		r.ok(errors.Join(r.a.Mkdir("q"), r.a.Mkdir("q/d")))
		save(t, r.a, "q/d/f", pattern(700, 1))
		r.do(&meta.SetQuota{Volume: vol, Ino: r.stat("q").Ino, Limit: record.Amount{Bytes: 1000}})
		r.create("q", "one")
		r.brings(snapshot.Wanted{Path: "q/d", Replace: true}, honeyant.Other)
		time.Sleep(5 * time.Second)
		r.ok(r.a.Rename("q/d/f", "q/g"))
		for _, replace := range []bool{true, false} {
			if got := r.brings(snapshot.Wanted{Path: "q/d", Replace: replace}, honeyant.Quota); !strings.HasPrefix(got.Error, "/q: quota exceeded") {
				t.Errorf("the error does not name the quota: %s", got.Error)
			}
		}
		if names, err := r.b.ReadDir("q"); len(names) != 2 {
			t.Errorf("%q, %v", names, err)
		}
	})
}

func TestARestoreOpensNothing(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		own := func(name string, uid uint32) {
			r.do(&meta.SetAttr{Volume: vol, Ino: r.stat(name).Ino, Valid: meta.SetUID | meta.SetMode, UID: uid, Mode: 0o700})
		}
		r.ok(errors.Join(r.a.Mkdir("p"), r.a.Mkdir("p/sub")))
		save(t, r.a, "p/sub/f", pattern(10, 1))
		own("p", 1001)
		r.create("/", "one")
		removeAll(t, r.a, "p")
		r.ok(r.a.Mkdir("p"))
		own("p", 1002)
		r.brings(snapshot.Wanted{Path: "p/sub/f"}, honeyant.Conflict)
		for _, name := range []string{"p/sub/f", "p/sub"} {
			got := r.brings(snapshot.Wanted{Path: name, To: "/"}, honeyant.Other)
			if a := r.stat(got.Path[1:]); a.Mode&0o077 != 0 || len(got.Notes) != 1 {
				t.Errorf("%+v has mode %o", got, a.Mode)
			}
		}
		if names, err := r.b.ReadDir("."); len(names) != 3 {
			t.Errorf("%q, %v", names, err)
		}
	})
}

func TestADatabaseMeetsNoOtherJournal(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		save(t, r.a, "db", pattern(10, 1))
		save(t, r.a, "db-wal", pattern(10, 2))
		r.create("/", "one")
		r.brings(snapshot.Wanted{Path: "db", Replace: true}, honeyant.Conflict)
		r.ok(r.a.Remove("db-wal"))
		r.brings(snapshot.Wanted{Path: "db-wal"}, honeyant.Conflict)
		if got := r.brings(snapshot.Wanted{Path: "db"}, honeyant.Other); len(got.Notes) != 1 {
			t.Errorf("%+v", got)
		}
	})
}

// replacing answers the first read of a record as if its inode had just been replaced.
type replacing struct {
	meta.Doer
	done bool
}

func (d *replacing) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if _, reads := op.(*meta.GetXattr); reads && !d.done {
		d.done = true
		return nil, honeyant.Stale
	}
	return d.Doer.Do(ctx, op)
}

// A snapshot gets a new inode when it is complete. A listing at that moment must still have it.
func TestAListingMissesNoSnapshotThatJustEnds(t *testing.T) {
	runAs(t, false, func(t *testing.T, r *rig) {
		r.create("/", "one")
		k := snapshot.New(snapshot.Options{Meta: &replacing{Doer: r.c.Leader.Direct()}, Volume: vol, State: r.state})
		if list, err := k.List(t.Context()); err != nil || len(list) != 1 {
			t.Errorf("%+v, %v", list, err)
		}
	})
}

func TestRestoresInOneSecond(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		plant(t, r.a, "d")
		r.create("d", "old")
		second := r.now().Truncate(time.Second).Add(time.Second)
		var got snapshot.Restored
		for range 3 {
			r.ahead.Store(int64(time.Until(second)))
			var err error
			if got, err = r.restore(snapshot.Wanted{Path: "d", Name: "old", Replace: true}); err != nil || got.Error != "" {
				t.Fatalf("%+v, %v", got, err)
			}
		}
		if !strings.HasSuffix(got.Before, "-3") {
			t.Error(got.Before)
		}
	})
}
