package metatest_test

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

// Below the level every leader must come to the same times, whichever program it runs.
func TestAChangeOfContentEndsADateInTheFuture(t *testing.T) {
	b := metatest.NewBare(t, nil)
	source, f := mk(t, b, honeyant.RootIno, "source", honeyant.ModeFile|0o644), mk(t, b, honeyant.RootIno, "f", honeyant.ModeFile|0o644)
	do(t, b, size(source, 10))
	in := func(seconds int64) honeyant.Time { return honeyant.Time{Sec: b.Env.Now.Sec + seconds} }
	commit := func(at honeyant.Time) meta.Op {
		return &meta.Commit{Volume: 1, Ino: f, At: at, Extents: []honeyant.Extent{{Length: 1, Inline: []byte("x")}}}
	}
	change := func(level wire.Level, old honeyant.Time, op meta.Op) (now honeyant.Time, a honeyant.Attr) {
		b.Env.Level = level
		do(t, b, &meta.SetAttr{Volume: 1, Ino: f, Valid: meta.SetMtime, Mtime: old})
		now = b.Env.Now
		if _, err := b.Do(op); err != nil {
			t.Fatal(err)
		}
		return now, do(t, b, &meta.GetAttr{Volume: 1, Ino: f}).Attr
	}
	future, near := in(8*3600), in(5)
	for _, op := range []meta.Op{
		commit(honeyant.Time{}),
		size(f, 20),
		&meta.Allocate{Volume: 1, Ino: f, Length: 10},
		&meta.Punch{Volume: 1, Ino: f, Length: 10},
		&meta.Clone{Volume: 1, Src: source, Dst: f, Length: 10},
	} {
		if now, a := change(feature.PresentMtime, future, op); a.Mtime != now || a.Ctime != now {
			t.Errorf("%v at %v: %+v", op.Code(), now, a)
		}
	}
	for what, k := range map[string]struct {
		level         wire.Level
		old, at, want honeyant.Time
	}{
		"below the level":     {feature.PresentMtime - 1, future, in(1), future.AfterBy1()},
		"at the level":        {feature.PresentMtime, future, in(1), in(1)},
		"a clock is ahead":    {feature.PresentMtime, near, in(1), near.AfterBy1()},
		"the writer is ahead": {feature.PresentMtime, future, future, future.AfterBy1()},
		"the commit is late":  {feature.PresentMtime, in(-1), in(-60), in(-1).AfterBy1()},
	} {
		if _, a := change(k.level, k.old, commit(k.at)); a.Mtime != k.want {
			t.Errorf("%s: mtime %v, want %v", what, a.Mtime, k.want)
		}
	}

	// A commit of an earlier level has moved the ctime too.
	change(feature.PresentMtime-1, future, commit(in(1)))
	b.Env.Level = feature.PresentMtime
	at := in(1)
	if a := do(t, b, commit(at).(*meta.Commit)).Attr; a.Mtime != at || a.Ctime != at {
		t.Errorf("both times were ahead: %+v", a)
	}
}

func TestHistoriesAtTheLevelOfPresentMtime(t *testing.T) {
	for seed := range uint64(4) {
		b := metatest.NewBare(t, nil)
		b.Env.Level = feature.PresentMtime
		metatest.Run(t, seed, b.Target(), metatest.Options{})
	}
}
