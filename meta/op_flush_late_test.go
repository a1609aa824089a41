package meta_test

import (
	"fmt"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metatest"
)

// lateRig has a directory that only root can enter, where another machine has made three names.
type lateRig struct {
	*testing.T
	*metatest.Bare
	dir honeyant.Ino
}

type noLeases struct{}

func (noLeases) Holds(lease.OpenFile) bool               { return false }
func (noLeases) MayTake(lease.OpenFile, bool, bool) bool { return false }

func newLateRig(t *testing.T, level wire.Level) *lateRig {
	r := &lateRig{T: t, Bare: metatest.NewBare(t, nil)}
	r.Env.Level, r.Env.Leases = level, noLeases{}
	r.do(meta.RaiseLevel(level))
	r.dir = r.do(&meta.Make{Volume: 1, Parent: honeyant.RootIno, Name: "d", Mode: honeyant.ModeDir | 0o700}).(*meta.EntryReply).Attr.Ino
	for n := range 3 {
		r.do(&meta.Make{Volume: 1, Parent: r.dir, Name: fmt.Sprint(n), Mode: honeyant.ModeFile})
	}
	return r
}

func (r *lateRig) do(op meta.Op) meta.Reply {
	r.Helper()
	reply, err := r.Do(op)
	if err != nil {
		r.Fatal(err)
	}
	return reply
}

// creates sends late creates of user 7, and returns the reply as its session gets it.
func (r *lateRig) creates(exclusive bool, names ...string) (got meta.FlushReply) {
	first := r.do(&meta.ReserveInodes{Count: uint32(len(names))}).(*meta.ReservedReply).First
	op := &meta.Flush{Volume: 1, Premises: make([]meta.Premise, len(names))}
	for n, name := range names {
		mk := &meta.Make{Volume: 1, Parent: r.dir, Name: name, Mode: honeyant.ModeFile, UID: 7, Exclusive: exclusive}
		op.Records = append(op.Records, meta.JournalRecord{Ino: first + honeyant.Ino(n), Op: mk})
	}
	if err := wire.Receive(r.Env.Level.Marshal(r.do(op).Fields), got.Fields); err != nil {
		r.Fatal(err)
	}
	return got
}

func (r *lateRig) find(names ...string) (a honeyant.Attr) {
	r.Helper()
	a.Ino = honeyant.RootIno
	for _, name := range names {
		a = r.do(&meta.Lookup{Volume: 1, Parent: a.Ino, Name: name}).(*meta.EntryReply).Attr
	}
	return a
}

// Level 5 keeps its rules. Its copies stay where they are, and come under the quota with level 6.
func TestConflictsOfTheLevelBelow(t *testing.T) {
	r := newLateRig(t, feature.Conflicts-1)
	got := r.creates(false, "0", "1")
	if got.Conflict == nil || len(got.Refused) != 1 || !got.Rest || len(got.Conflicts) > 0 {
		t.Fatalf("%+v", got)
	}
	if a := r.find(".conflicts", "7", got.Conflict.Name); a.Quota != 0 {
		t.Errorf("%+v", a)
	}
	r.do(meta.RaiseLevel(feature.Conflicts))
	r.Env.Level = feature.Conflicts
	r.do(&meta.Recount{})
	r.find(".conflicts", "7", got.Conflict.Name)
	_, err := r.Do(&meta.Make{Volume: 1, Parent: got.Conflict.Dir, Name: "more", Mode: honeyant.ModeFile})
	wantKind(t, err, honeyant.Quota)
	if err := metatest.Sound(r.DB); err != nil {
		t.Error(err)
	}
}

// After a lost name, only further conflicts share the Flush.
func TestFlushAppliesNothingAfterALostName(t *testing.T) {
	for exclusive, decided := range map[bool]uint32{false: 4, true: 2} {
		r := newLateRig(t, feature.Conflicts)
		got := r.creates(exclusive, "0", "1", "free", "2")
		if got.Decided != decided || got.Rest != exclusive || len(got.Refused) > 0 {
			t.Fatalf("%+v", got)
		}
		want := meta.Conflict{Index: 1, Dir: r.find(".conflicts", "0").Ino, Lost: exclusive}
		if got.Conflicts[1] != want {
			t.Errorf("%+v, want %+v", got.Conflicts[1], want)
		}
		if _, err := r.Do(&meta.Lookup{Volume: 1, Parent: r.dir, Name: "free"}); (err != nil) != exclusive {
			t.Errorf("the free name: %v", err)
		}
	}
}
