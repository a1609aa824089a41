package meta_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	stored "github.com/honeyant/honeyant/meta/record"
)

// mined is a leader whose reads of one key go wrong.
type mined struct {
	kv.DB
	t       *testing.T
	log     *metatest.Replicas
	l       *meta.Leader
	stop    func()
	defects *worker.Defects
	mine    atomic.Pointer[mine]
	noClock atomic.Bool // the next look at the clock panics
}

type mine struct {
	key  []byte
	read func() ([]byte, bool, error)
}

func panics() ([]byte, bool, error)  { panic("a bug") }
func damaged() ([]byte, bool, error) { return []byte{0xff}, true, nil }

func (m *mined) Get(key []byte) ([]byte, bool, error) {
	if at := m.mine.Load(); at != nil && bytes.Equal(key, at.key) {
		return at.read()
	}
	return m.DB.Get(key)
}

func withMines(t *testing.T, test func(*testing.T, *mined)) {
	synctest.Test(t, func(t *testing.T) {
		log := metatest.NewReplicas(t)
		m := &mined{DB: log.DBs[0], t: t, log: log, stop: func() {}, defects: worker.NewDefects(slog.New(slog.DiscardHandler))}
		var err error
		if log.States[0], err = meta.OpenState(m); err != nil {
			t.Fatal(err)
		}
		m.lead(nil)
		bootstrap(t, m.l)
		mustDo(t, m.l.Direct(), meta.RaiseLevel(wire.Newest).(*meta.PutSetting))
		test(t, m)
		m.stop()
		log.CheckEqual(t)
	})
}

// lead starts a new leader, which has nothing in its cache.
func (m *mined) lead(with *mine) {
	m.stop()
	m.mine.Store(with)
	m.l = meta.NewLeader(m.log.States[0], m.log, meta.LeaderOptions{Now: func() time.Time {
		if m.noClock.Swap(false) {
			panic("a bug")
		}
		return time.Now()
	}})
	ctx, cancel := context.WithCancel(worker.WithDefects(m.t.Context(), m.defects))
	m.stop = func() {
		cancel()
		synctest.Wait()
	}
	go m.l.Lead(ctx, 1)
	synctest.Wait()
}

func (m *mined) wantNamed(work string) {
	m.t.Helper()
	if all := m.defects.Recent(); !slices.ContainsFunc(all, func(d worker.Defect) bool { return strings.HasSuffix(d.Work, work) }) {
		m.t.Errorf("%q is not among %v", work, all)
	}
}

// trashThree deletes three files, and returns their numbers. Open ones wait as orphans.
func (m *mined) trashThree(open bool) (inos []honeyant.Ino, s honeyant.SessionID) {
	mustDo(m.t, m.l.Direct(), &meta.EnableTrash{Volume: 1, MaxFiles: 100, Suffix: "x"})
	s = openSession(m.t, m.l)
	for n, name := range []string{"a", "b", "c"} {
		ino := mustDo(m.t, m.l.Direct(), create(name)).Attr.Ino
		inos = append(inos, ino)
		if open {
			if _, err := m.l.Do(m.t.Context(), meta.Call{Session: s, Stamp: 1, Op: &meta.Open{Volume: 1, Ino: ino}}); err != nil {
				m.t.Fatal(err)
			}
		}
		if _, err := m.l.Do(m.t.Context(), meta.Call{Session: s, Seq: uint64(n + 1), Op: &meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: name}}); err != nil {
			m.t.Fatal(err)
		}
	}
	return inos, s
}

func (m *mined) wantKeys(prefix []byte, want int) {
	m.t.Helper()
	got := 0
	err := m.Scan(prefix, kv.PrefixEnd(prefix), func(_, _ []byte) bool {
		got++
		return true
	})
	if err != nil || got != want {
		m.t.Errorf("%d keys begin with %q, want %d: %v", got, prefix, want, err)
	}
}

func TestAPanicFailsOnlyItsOperation(t *testing.T) {
	withMines(t, func(t *testing.T, m *mined) {
		m.lead(&mine{stored.DentryKey(1, honeyant.RootIno, "bad"), panics})
		results := map[meta.Op]chan error{}
		change, read := create("bad"), lookup("bad")
		for _, op := range []meta.Op{create("a"), change, create("b"), read, create("c")} {
			result := make(chan error, 1)
			results[op] = result
			go func() {
				_, err := m.l.Direct().Do(t.Context(), op)
				result <- err
			}()
		}
		for op, result := range results {
			if err := <-result; op == change || op == read {
				wantKind(t, err, honeyant.Internal)
			} else if err != nil {
				t.Error(err)
			}
		}
		m.wantNamed("Make")
		m.wantNamed("Lookup")
	})
}

func TestAPanicFailsOnlyItsRecordOfAFlush(t *testing.T) {
	withMines(t, func(t *testing.T, m *mined) {
		d := makeDir(t, m.l, "d")
		m.lead(&mine{stored.DentryKey(1, d, "bad"), panics})
		a := newLeaser(t, m.l)
		a.mustTake(d)
		n := a.reserve(3)
		r, err := a.flush(makeIn(d, "a", n), makeIn(d, "bad", n+1), makeIn(d, "b", n+2))
		if err != nil || !slices.Equal(r.Refused, []meta.Refusal{{Index: 1, Kind: honeyant.Internal}}) {
			t.Errorf("%+v, %v", r, err)
		}
		m.wantKeys(stored.InoKey(stored.TabDentry, 1, d), 2)
		m.wantNamed("Make")
	})
}

func TestAPanicBesideTheEvaluationOpensANewEpoch(t *testing.T) {
	withMines(t, func(t *testing.T, m *mined) {
		synctest.Wait()
		before, _ := m.l.Epoch()
		m.noClock.Store(true)
		_, err := m.l.Direct().Do(t.Context(), create("a"))
		wantKind(t, err, honeyant.Internal)
		time.Sleep(time.Second)
		mustDo(t, m.l.Direct(), create("a"))
		if now, _ := m.l.Epoch(); now <= before {
			t.Errorf("the epoch was %d, and is %d", before, now)
		}
		m.wantNamed("Make")
	})
}

func TestABadEntryDoesNotHoldUpTheTrash(t *testing.T) {
	for _, read := range []func() ([]byte, bool, error){panics, damaged} {
		withMines(t, func(t *testing.T, m *mined) {
			m.trashThree(false)
			m.lead(&mine{stored.DeletedKey(1, 2), read})
			mustDo(t, m.l.Direct(), &meta.IndexTrash{Volume: 1})
			m.wantKeys(stored.TrashIndexKey(1, stored.TrashByPath, ""), 2)
			mustDo(t, m.l.Direct(), &meta.ShowTrash{Volume: 1})
			mustDo(t, m.l.Direct(), &meta.PurgeTrash{Volume: 1, IDs: []uint64{1, 2, 3}})
			m.wantKeys([]byte{stored.TabDeleted}, 1)
			for _, op := range []string{"IndexTrash", "ShowTrash", "PurgeTrash"} {
				m.wantNamed(op + ", at trash entry 2")
			}
		})
	}
}

func TestNoItemIsBlamedForTheDisk(t *testing.T) {
	withMines(t, func(t *testing.T, m *mined) {
		m.trashThree(false)
		m.lead(&mine{stored.DeletedKey(1, 2), func() ([]byte, bool, error) { return nil, false, honeyant.Corrupt }})
		_, err := m.l.Direct().Do(t.Context(), &meta.IndexTrash{Volume: 1})
		wantKind(t, err, honeyant.Corrupt)
		m.mine.Store(nil)
		mustDo(t, m.l.Direct(), &meta.IndexTrash{Volume: 1})
		m.wantKeys(stored.TrashIndexKey(1, stored.TrashByPath, ""), 3)
	})
}

func TestABadOrphanIsPassedOverAndTriedAgain(t *testing.T) {
	withMines(t, func(t *testing.T, m *mined) {
		inos, s := m.trashThree(true)
		m.lead(&mine{stored.InoKey(stored.TabInode, 1, inos[0]), panics})
		mustDo(t, m.l.Direct(), &meta.CloseSession{Session: s})
		time.Sleep(2 * time.Hour)
		m.wantKeys([]byte{stored.TabOrphan}, 1)
		m.wantNamed(fmt.Sprintf("Reap, at inode %d", uint64(inos[0])))
		m.mine.Store(nil)
		time.Sleep(2 * time.Hour)
		m.wantKeys([]byte{stored.TabOrphan}, 0)
		if err := metatest.Sound(m.DB); err != nil || len(m.defects.Recent()) > 0 {
			t.Errorf("%v, %v", err, m.defects.Recent())
		}
	})
}
