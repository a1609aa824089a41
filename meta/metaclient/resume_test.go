package metaclient_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// A session that goes on in another process keeps its locks and what it has open, also while the
// leader changes; what the first process had sent and arrives late is refused.
func TestSessionGoesOnInAnotherProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := founded(t)
		first, other := c.open(c.options()), c.open(c.options())
		gone := must(t, first, create("gone")).Attr.Ino
		shut := must(t, first, create("shut")).Attr.Ino
		for _, ino := range []honeyant.Ino{gone, shut} {
			must(t, first, &meta.Open{Volume: 1, Ino: ino})
		}
		must(t, first, &meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: "gone"})
		must(t, first, &meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: "shut"})
		lock := filelock.Lock{Kind: filelock.Flock, Write: true, Owner: 7, End: 1<<63 - 1}
		must(t, first, &meta.Lock{Volume: 1, Ino: gone, Lock: lock})
		saved, ok := first.Saved()
		if !ok {
			t.Fatal("the first process cannot be followed")
		}
		if err := first.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.stop(0)
		c.lead(1)
		time.Sleep(2 * time.Second) // others have said what they have open

		next, err := metaclient.Resume(t.Context(), c.options(), saved, []lease.OpenFile{{Volume: 1, Ino: gone}, {Volume: 1, Ino: shut}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if next.ID() != first.ID() || next.FirstChunk() == first.FirstChunk() {
			t.Errorf("session %d with chunks from %d on goes on as %d with those from %d on", first.ID(), first.FirstChunk(), next.ID(), next.FirstChunk())
		}
		if r := must(t, other, &meta.Lock{Volume: 1, Ino: gone, Lock: lock}); r.Granted {
			t.Error("its lock is somebody else's")
		}
		must(t, next, &meta.Open{Volume: 1, Ino: gone})
		next.Settled()
		time.Sleep(10 * time.Second) // the leader hears what is open, and deletes the rest
		must(t, next, &meta.GetAttr{Volume: 1, Ino: gone})
		if _, err := meta.Do(t.Context(), next, &meta.GetAttr{Volume: 1, Ino: shut}); err == nil {
			t.Error("a deleted file that nobody opened again is still there")
		}

		late := meta.Call{Session: first.ID(), Slot: 3, Seq: 5, Op: create("late")}
		if _, err := c.leaders[1].Do(t.Context(), late); !errors.Is(err, honeyant.Stale) {
			t.Errorf("a change of the first process that arrives late: %v", err)
		}
		must(t, next, create("new"))

		if err := next.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if r := must(t, other, &meta.Lock{Volume: 1, Ino: must(t, other, create("free")).Attr.Ino, Lock: lock}); !r.Granted {
			t.Error("no lock can be had")
		}
		if _, err := metaclient.Resume(t.Context(), c.options(), saved, nil, nil); !errors.Is(err, honeyant.Fenced) {
			t.Errorf("a session that was closed goes on: %v", err)
		}
	})
}

// A killed process may never have reported the files that it opened under leases. The leader must
// know them before the next process gives up any lease.
func TestResumeReportsOpenFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := founded(t)
		first, other := c.open(c.options()), c.open(c.options())
		ino := must(t, first, create("f")).Attr.Ino
		time.Sleep(2 * time.Second) // both have reported that nothing is open
		saved, _ := first.Saved()
		if err := first.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		next, err := metaclient.Resume(t.Context(), c.options(), saved, []lease.OpenFile{{Volume: 1, Ino: ino}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer next.Close(t.Context())
		must(t, other, &meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: "f"})
		must(t, next, &meta.Open{Volume: 1, Ino: ino})
	})
}
