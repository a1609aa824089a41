package metacache

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// intercepted lets a test see or answer the requests of a session.
type intercepted struct {
	session.Leased
	answer func(meta.Op) (meta.Reply, error) // nil, nil: ask the leader
}

func (l intercepted) DoLeased(ctx context.Context, op meta.Op, w meta.Want) (meta.Reply, meta.Held, error) {
	if r, err := l.answer(op); r != nil || err != nil {
		return r, meta.Held{}, err
	}
	return l.Leased.DoLeased(ctx, op, w)
}

func (m *machine) intercept(answer func(meta.Op) (meta.Reply, error)) {
	m.s.Leases = intercepted{m.s.Leases, answer}
}

func TestTaker(t *testing.T) {
	inFakeTime(t, "takes inode numbers, then the lease, then nothing", func(t *testing.T) {
		m := newMachine(t)
		for n, want := range []struct{ got, held bool }{{true, false}, {true, true}, {false, true}} {
			if got := m.taker.takeFor(t.Context(), m.s, mkfile("a"), false); got != want.got || m.Holds(root) != want.held {
				t.Errorf("request %d: got something %v, held %v", n, got, m.Holds(root))
			}
		}
	})
	inFakeTime(t, "pauses after a refusal", func(t *testing.T) {
		m := newMachine(t)
		m.intercept(func(meta.Op) (meta.Reply, error) { return &meta.TakeReply{}, nil })
		if m.taker.take(t.Context(), m.s, missingLease{ino: root}) {
			t.Fatal("granted")
		}
		if _, ok := m.taker.missingForOp(m.s, mkfile("a"), false); ok {
			t.Error("asks again at once")
		}
	})
	inFakeTime(t, "takes nothing while a flush is unsettled", func(t *testing.T) {
		m := newMachine(t)
		m.s.Unsettled.Add(1)
		if _, ok := m.taker.missingForOp(m.s, mkfile("a"), false); ok {
			t.Error("asks for a lease")
		}
	})
}

func TestApplier(t *testing.T) {
	inFakeTime(t, "does nothing without the lease", func(t *testing.T) {
		m := newMachine(t)
		if _, done, err := m.applier.Apply(t.Context(), m.s, mkfile("a")); done || err != nil || m.Stats().Records != 0 {
			t.Errorf("done %v, error %v", done, err)
		}
	})
	inFakeTime(t, "records changes and answers from them", func(t *testing.T) {
		m := newMachine(t)
		ino := m.create("a")
		r, done, err := m.applier.Apply(t.Context(), m.s, lookup(root, "a"))
		if !done || err != nil || r.(*meta.EntryReply).Attr.Ino != ino || m.Stats().Records != 1 {
			t.Errorf("reply %v, error %v, %d records", r, err, m.Stats().Records)
		}
	})
	inFakeTime(t, "returns from an isolated change only after the flush", func(t *testing.T) {
		m := newMachine(t)
		m.create("a")
		returned := make(chan error, 1)
		go func() {
			_, _, err := m.applier.apply(t.Context(), m.s, mkfile("lock"), always)
			returned <- err
		}()
		synctest.Wait()
		if len(returned) > 0 {
			t.Fatal("returned early")
		}
		m.flushNow()
		if err := <-returned; err != nil {
			t.Error(err)
		}
	})
}

func TestHoldings(t *testing.T) {
	inFakeTime(t, "keep an inode until its changes are flushed", func(t *testing.T) {
		m := newMachine(t)
		ino := m.create("a")
		if h := m.heldInodes; !h.Private(ino) || !h.MadeHere(ino) || h.MadeHere(root) || h.drop(m.s, []honeyant.Ino{ino}) {
			t.Fatal("want a private new file that cannot be dropped")
		}
		m.flushNow()
		if !m.heldInodes.drop(m.s, []honeyant.Ino{ino}) || m.Keeps(ino) {
			t.Error("kept after the flush")
		}
	})
	inFakeTime(t, "end with the session", func(t *testing.T) {
		m := newMachine(t)
		ino := m.create("a")
		m.s.End()
		if m.Holds(ino) || m.TakesCommits(ino) {
			t.Error("still held")
		}
	})
}

func TestFlusher(t *testing.T) {
	inFakeTime(t, "halves a batch that is too large", func(t *testing.T) {
		m := newMachine(t)
		for n := range 4 {
			m.create(fmt.Sprint(n))
		}
		m.intercept(func(op meta.Op) (meta.Reply, error) {
			if f, ok := op.(*meta.Flush); ok && len(f.Records) > 2 {
				return nil, honeyant.TooLarge
			}
			return nil, nil
		})
		m.flushNow()
		if m.Stats().Records != 2 || m.Lost() != 0 {
			t.Errorf("%d records are left, %d lost", m.Stats().Records, m.Lost())
		}
	})
	for name, answer := range map[string]func(meta.Op) (meta.Reply, error){
		"reports a refused record":   func(meta.Op) (meta.Reply, error) { return nil, honeyant.Invalid },
		"reports an unknown outcome": func(meta.Op) (meta.Reply, error) { return nil, honeyant.Unavailable },
	} {
		inFakeTime(t, name, func(t *testing.T) {
			m := newMachine(t)
			ino := m.create("a")
			m.intercept(answer)
			m.flushNow()
			names := map[honeyant.Ino]string{}
			for _, l := range m.fake.losses {
				names[l.Ino] = l.Name
			}
			if len(names) != 2 || names[ino] != "a" || m.Lost() != 1 || m.Holds(ino) || m.Stats().Records != 0 {
				t.Errorf("losses %v; want the file and its directory, and no lease", m.fake.losses)
			}
		})
	}
}

func TestReturnerKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t)
		ino := m.create("a")
		m.fake.inUse = ino
		m.intercept(func(op meta.Op) (meta.Reply, error) { return nil, m.fake.log(op.Code().String()) })
		m.returner.startReturn(m.s, []lease.OpenFile{{Volume: honeyant.MainVolume, Ino: root}})
		if m.Holds(root) {
			t.Error("changes go on")
		}
		synctest.Wait()
		m.flushNow()
		if want := []string{"commit", meta.CodeFlush.String(), "register", "locks"}; !slices.Equal(m.fake.calls, want) { // V12
			t.Errorf("calls %q, want %q", m.fake.calls, want)
		}
		began := time.Now()
		if _, err := m.other.Do(t.Context(), &meta.GetAttr{Volume: honeyant.MainVolume, Ino: root}); err != nil || time.Since(began) > 0 {
			t.Errorf("another session waited %v: %v", time.Since(began), err)
		}
		if !m.Holds(ino) {
			t.Error("the file in use went with its directory")
		}
	})
}

func TestEvictorSparesWhatIsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t)
		var inos []honeyant.Ino
		for n := range 40 {
			inos = append(inos, m.create(fmt.Sprint(n)))
			time.Sleep(time.Millisecond)
		}
		m.flushNow()
		m.o.Memory, m.fake.inUse = m.Stats().Memory/2, inos[0]
		m.journal.chmod(inos[1])
		m.evictor.evict(m.s)
		for n, want := range map[int]bool{0: true, 1: true, 2: false, 39: true} {
			if m.Holds(inos[n]) != want {
				t.Errorf("file %d: want held %v", n, want)
			}
		}
	})
}

func TestRemovalOrderFollowsTheProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, named := newMachine(t), []string{"a", "b", "c", "d", "e", "f", "g", "h"}
		m.create("file")
		for _, name := range named {
			op := mkfile(name)
			op.Mode = honeyant.ModeDir | 0o755
			if _, done, err := m.applier.Apply(t.Context(), m.s, op); !done || err != nil {
				t.Fatal(done, err)
			}
		}
		listed := slices.SortedFunc(slices.Values(named), func(a, b string) int { return cmp.Compare(meta.NameCookie(a), meta.NameCookie(b)) })
		for _, order := range [][]string{named, listed} {
			var o removalOrder
			for n, name := range order[:len(order)-1] {
				o.learnOrder(m.shadow, &meta.Rmdir{Parent: root, Name: name})
				if next := o.nextDir(m.shadow, root, name).Name; n >= 2 && next != order[n+1] {
					t.Errorf("order %v: expects %q after %q", order, next, name)
				}
			}
		}
	})
}

// The leader checks the ancestors of a moved directory, so the record needs their leases too.
func TestEvictorSparesWhatARecordHasRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t)
		m.create("file")
		a := m.mkdir(root, "a")
		b := m.mkdir(m.mkdir(a, "between"), "b")
		from := m.mkdir(root, "from")
		m.mkdir(from, "moved")
		var files []honeyant.Ino
		for n := range 40 {
			files = append(files, m.create(fmt.Sprint(n)))
		}
		m.flushNow()
		m.apply(&meta.Rename{Volume: honeyant.MainVolume, OldParent: from, OldName: "moved", NewParent: b, NewName: "moved"})
		for _, ino := range files {
			m.apply(&meta.GetAttr{Volume: honeyant.MainVolume, Ino: ino})
		}
		m.o.Memory = m.Stats().Memory / 2
		m.evictor.evict(m.s)
		if m.Holds(files[0]) {
			t.Error("nothing was evicted")
		}
		m.flushNow()
		if _, err := m.other.Do(t.Context(), lookup(b, "moved")); err != nil || len(m.fake.losses) > 0 {
			t.Errorf("the rename is lost: %v, %v", err, m.fake.losses)
		}
	})
}
