package snapshot_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

const night = 24 * time.Hour

// withNights runs a Manager that schedules the default. free is in per cent.
func withNights(t *testing.T, before func(*rig), test func(r *rig, free *atomic.Int64)) {
	runAs(t, false, func(_ *testing.T, r *rig) {
		var free atomic.Int64
		free.Store(50)
		if before != nil {
			before(r)
		}
		r.room = func() (snapshot.Space, error) { return snapshot.Space{Total: 1e6, Free: free.Load() * 1e4}, nil }
		r.lead(r.c.Leader.Direct())
		time.Sleep(time.Second)
		test(r, &free)
	})
}

func (r *rig) wantNights(when string, days ...int) {
	r.t.Helper()
	var want []string
	for _, n := range days {
		want = append(want, "nightly-"+time.Now().AddDate(0, 0, n).Format(time.DateOnly))
	}
	if got := r.list(); !slices.Equal(got, want) {
		r.t.Errorf("%s: %q, want %q", when, got, want)
	}
}

func TestAWeekOfNightsIsKeptUntilAPersonEndsIt(t *testing.T) {
	withNights(t, nil, func(r *rig, _ *atomic.Int64) {
		r.pass(time.Second)
		r.wantNights("on the first day")
		for day := range 8 {
			save(r.t, r.a, "notes", fmt.Append(nil, day))
			r.pass(night)
		}
		r.wantNights("after eight nights", 2, 3, 4, 5, 6, 7, 8)
		save(r.t, r.a, "notes", []byte("spoilt"))
		got, err := r.restore(snapshot.Wanted{Path: "/notes", Before: r.now(), To: "/back"})
		r.ok(err)
		if got.Error != "" || string(load(r.t, r.b, "back")) != "7" {
			t.Errorf("last night: %+v", got)
		}

		r.ok(r.keeper.RemoveSchedule(r.t.Context(), "/", ""))
		r.lead(r.c.Leader.Direct())
		r.pass(5*night + time.Hour)
		r.wantNights("five days after off", 7, 8)
	})
}

// A file that is closed or deleted today must not stay readable through a snapshot that nobody has
// asked for. Not even the root's owner or a user in its ACL gets in.
func TestOnlyRootEntersANight(t *testing.T) {
	withNights(t, nil, func(r *rig, _ *atomic.Int64) {
		ctx, leader := r.t.Context(), r.c.Leader.Direct()
		const v, root = honeyant.MainVolume, honeyant.RootIno
		_, err := leader.Do(ctx, &meta.SetAttr{Volume: v, Ino: root, Valid: meta.SetUID, UID: 1000})
		r.ok(err)
		list := acl.List{{Tag: acl.UserObj, Perm: 7}, {Tag: acl.User, ID: 1001, Perm: 7}, {Tag: acl.GroupObj, Perm: 5}, {Tag: acl.Mask, Perm: 7}, {Tag: acl.Other, Perm: 5}}
		_, err = leader.Do(ctx, &meta.SetXattr{Volume: v, Ino: root, Name: record.XattrAccess, Value: list.Bytes()})
		r.ok(err)
		live, err := meta.GateOf(ctx, leader, v, root)
		r.ok(err)
		save(r.t, r.a, "notes", []byte("mine"))
		r.pass(night)
		name := r.list()[0]
		r.create("/", "asked")
		for name, want := range map[string]acl.Gate{name: {Mode: 0o700}, "asked": live} {
			top, err := r.b.Stat(".snapshots/" + name)
			r.ok(err)
			if got, err := meta.GateOf(ctx, leader, v, top.Ino); err != nil || got != want {
				r.t.Errorf("%s has %+v, want %+v: %v", name, got, want, err)
			}
		}

		save(r.t, r.a, "notes", []byte("spoilt"))
		was, err := r.b.Stat("notes")
		r.ok(err)
		got, err := r.restore(snapshot.Wanted{Path: "/notes", Name: name, Replace: true})
		r.ok(err)
		is, err := r.b.Stat("notes")
		r.ok(err)
		if got.Error != "" || is.Mode != was.Mode || string(load(r.t, r.b, "notes")) != "mine" {
			r.t.Errorf("the restore: %+v, mode %o", got, is.Mode)
		}
	})
}

func TestARestoreFromANightKnowsThatTheRootWasClosed(t *testing.T) {
	withNights(t, nil, func(r *rig, _ *atomic.Int64) {
		chmodRoot := func(mode uint32) {
			_, err := r.c.Leader.Direct().Do(r.t.Context(), &meta.SetAttr{Volume: honeyant.MainVolume, Ino: honeyant.RootIno, Valid: meta.SetMode, Mode: mode})
			r.ok(err)
		}
		chmodRoot(0o700)
		save(r.t, r.a, "notes", []byte("mine"))
		r.pass(night)
		r.ok(r.a.Remove("notes"))
		chmodRoot(0o755)
		if got, err := r.restore(snapshot.Wanted{Path: "/notes", Before: r.now()}); err != nil || got.Kind != honeyant.Conflict {
			r.t.Errorf("%+v, %v", got, err)
		}
	})
}

func TestADailyScheduleOfTheRootGetsNoNights(t *testing.T) {
	daily := func(r *rig) {
		r.ok(r.keeper.SetSchedule(r.t.Context(), snapshot.Schedule{Path: "/", Every: "daily", Keep: "30"}))
	}
	withNights(t, daily, func(r *rig, _ *atomic.Int64) {
		r.ok(r.keeper.SetSchedule(r.t.Context(), snapshot.Schedule{Path: "/", Every: "daily"}))
		if all, err := r.keeper.Schedules(r.t.Context()); err != nil || len(all) != 1 || all[0].Keep != "30" {
			t.Errorf("%+v, %v", all, err)
		}
	})
}

func TestOnlyNightsGiveWay(t *testing.T) {
	var needed atomic.Value
	needed.Store("")
	rollback := func(r *rig) { r.inUse = func(_ context.Context, name string) bool { return name == needed.Load() } }
	withNights(t, rollback, func(r *rig, free *atomic.Int64) {
		save(r.t, r.a, "notes", []byte("mine"))
		for range 3 {
			r.pass(night)
		}
		free.Store(15)
		r.pass(time.Second)
		r.wantNights("while they hold nothing", 1, 2, 3)
		if !snapshot.GaveWay(r.keeper).IsZero() {
			t.Error("they are said to have given way")
		}
		r.create("/", "mine")
		needed.Store(r.list()[0])
		free.Store(9)
		r.pass(night)
		if got := r.list(); !slices.Equal(got, []string{needed.Load().(string), "mine"}) {
			t.Errorf("when space is short: %q", got)
		}
		r.ok(r.keeper.Remove(r.t.Context(), "mine"))
		needed.Store("")
		r.pass(time.Second)
		r.wantNights("after the rollback")

		free.Store(50)
		r.lead(r.c.Leader.Direct())
		r.pass(time.Second)
		r.wantNights("with room again", 4)
		if r.now().Sub(snapshot.GaveWay(r.keeper)) > 2*time.Hour {
			t.Errorf("the next leader knows of %v", snapshot.GaveWay(r.keeper))
		}
	})
}

func TestTheEndOfARestoreOutlastsTheNext(t *testing.T) {
	runAs(t, false, func(t *testing.T, r *rig) {
		save(r.t, r.a, "notes", []byte("mine"))
		r.create("/", "s")
		var all []snapshot.Restored
		for n := range 3 {
			got, err := r.restore(snapshot.Wanted{Path: "/notes", Name: "s", To: fmt.Sprint("/copy", n)})
			r.ok(err)
			all = append(all, got)
		}
		for _, want := range all {
			got, err := r.keeper.Restored(want.ID)
			if err != nil || !got.Done || got.Path != want.Path || !bytes.Equal(load(r.t, r.b, want.Path[1:]), []byte("mine")) {
				t.Errorf("%s: %+v, %v", want.Path, got, err)
			}
		}
	})
}
