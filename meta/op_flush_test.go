package meta_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

// Journal records are done in order, each over those before it; what depends on a refused one is
// refused, and nothing else. The answer is kept.
func TestFlush(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		d := makeDir(t, l, "d")
		f := inoOf(t, l, "f")
		a := newLeaser(t, l)
		a.mustTake(d)
		n := a.reserve(20)
		write := func(ino honeyant.Ino) meta.JournalRecord {
			return record(&meta.Commit{Volume: 1, Ino: ino, Extents: []honeyant.Extent{{Length: 1, Inline: []byte("x")}}})
		}
		rename := func(from, to string) meta.JournalRecord {
			return record(&meta.Rename{Volume: 1, OldParent: d, OldName: from, NewParent: d, NewName: to})
		}
		op := &meta.Flush{Volume: 1, Records: []meta.JournalRecord{
			makeIn(d, "a", n),
			write(n),
			rename("a", "b"),
			makeIn(d, "a", n+1),
			makeIn(d, "b", n+2), // 4: exists
			write(n + 2),        // 5: so this is not there
			write(f),            // 6: not held
			record(&meta.Link{Volume: 1, Ino: f, Parent: d, Name: "l"}), // 7: looks at f
			rename("a", "c"),
			makeIn(d, "d", n+1),   // 9: taken
			makeIn(d, "e", n+100), // 10: not reserved
			record(&meta.Make{Volume: 1, Parent: d, Name: "h", Mode: honeyant.ModeDir | 0o700}), // 11: no number
			{Now: honeyant.Time{Sec: 7}, Ino: n + 3, Op: &meta.Make{Volume: 1, Parent: d, Name: "dir", Mode: honeyant.ModeDir | 0o700}},
			makeIn(n+3, "in", n+4),
			record(&meta.Punch{Volume: 1, Ino: n}),                // 14: not for journals
			record(&meta.Unlink{Volume: 2, Parent: d, Name: "c"}), // 15: another volume
		}}
		want := []meta.Refusal{{4, honeyant.Exist}, {5, honeyant.Exist}, {6, honeyant.Stale}, {7, honeyant.Stale}, {9, honeyant.Invalid},
			{10, honeyant.Invalid}, {11, honeyant.Invalid}, {14, honeyant.Invalid}, {15, honeyant.Invalid}}
		for i := range 2 { // sent again
			call := meta.Call{Session: a.id, Slot: 5, Seq: 1, Retry: i > 0, Op: op}
			reply, err := l.Do(t.Context(), call)
			if err != nil || !slices.Equal(reply.(*meta.FlushReply).Refused, want) || reply.(*meta.FlushReply).Rest {
				t.Fatalf("%+v, %v", reply, err)
			}
		}
		a.returns(d, n, n+1, n+3, n+4)
		for name, ino := range map[string]honeyant.Ino{"b": n, "c": n + 1, "dir": n + 3} {
			e := mustDo(t, l.Direct(), &meta.Lookup{Volume: 1, Parent: d, Name: name})
			if e.Attr.Ino != ino || name == "b" && (e.Attr.Size != 1 || e.Attr.Mtime.Sec != 8) {
				t.Errorf("%s: %+v", name, e.Attr)
			}
		}
		if a := mustDo(t, l.Direct(), &meta.GetAttr{Volume: 1, Ino: d}).Attr; a.Nlink != 3 || a.Mtime.Sec != 7 {
			t.Errorf("%+v", a)
		}
		// A flood of refusals stops at as many as fit.
		var many []meta.JournalRecord
		for range 50 {
			many = append(many, write(f))
		}
		if r, err := a.flush(many...); err != nil || len(r.Refused) != 32 || !r.Rest {
			t.Errorf("%+v, %v", r, err)
		}
		_, err := l.Do(t.Context(), meta.Call{Op: op})
		wantKind(t, err, honeyant.Invalid)
	})
}

// Data under a lease are accepted although the policy wants more copies by now; without any they
// are refused.
func TestFlushTakesWhatIsShort(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		hash := make([]byte, 32)
		mustDo(t, l.Direct(), &meta.AddToken{Token: meta.Token{Hash: hash, Name: "t", Left: 2}})
		for _, name := range []string{"two", "three"} {
			mustDo(t, l.Direct(), &meta.AddNode{Name: name, Address: name + ":1", PublicKey: []byte(name), TokenHash: hash})
		}
		store := mustDo(t, l.Direct(), &meta.AddStore{Node: 1, Key: "s", Capacity: 1 << 40}).Store.ID
		mustDo(t, l.Direct(), &meta.AddStore{Node: 2, Key: "s2", Capacity: 1 << 40})
		mustDo(t, l.Direct(), &meta.SetPolicy{Volume: 1, Policy: honeyant.Policy{Copies: 2, MinCopies: 2}})
		f := inoOf(t, l, "f")
		a := newLeaser(t, l)
		chunk := func(n uint64, replicas ...honeyant.Replica) *meta.Commit {
			id := honeyant.NewChunkID(1, a.id, n)
			return &meta.Commit{Volume: 1, Ino: f, Chunks: []honeyant.ChunkRef{{ID: id, Sum: honeyant.ChunkSum{Length: 10}, Replicas: replicas}},
				Extents: []honeyant.Extent{{Length: 10, Chunk: id}}}
		}
		one := honeyant.Replica{Store: store, Generation: 1}
		if _, err := a.change(chunk(1, one)); !errors.Is(err, honeyant.Conflict) {
			t.Fatal(err)
		}
		a.mustTake(f)
		a.mustFlush(record(chunk(2, one)))
		if n := mustDo(t, l.Direct(), &meta.Counts{Volume: 1}); n.Short != 1 {
			t.Errorf("%+v", n)
		}
		r, err := a.flush(record(chunk(3)))
		if err != nil || !slices.Equal(r.Refused, []meta.Refusal{{0, honeyant.Stale}}) {
			t.Errorf("%+v, %v", r, err)
		}
	})
}

// A Flush checks the numbers of all its new inodes at once.
func TestFlushRefusesANumberInUse(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		d, a := makeDir(t, l, "d"), newLeaser(t, l)
		a.mustTake(d)
		for taken := range honeyant.Ino(3) {
			n := a.reserve(3)
			if r, err := a.flush(makeIn(d, fmt.Sprint("old", n), n+taken)); err != nil || len(r.Refused) > 0 {
				t.Fatalf("%+v, %v", r, err)
			}
			r, err := a.flush(makeIn(d, fmt.Sprint(n), n), makeIn(d, fmt.Sprint(n+1), n+1), makeIn(d, fmt.Sprint(n+2), n+2))
			if err != nil || !slices.Equal(r.Refused, []meta.Refusal{{Index: uint32(taken), Kind: honeyant.Invalid}}) {
				t.Errorf("number %d is in use: %+v, %v", taken, r, err)
			}
		}
	})
}
