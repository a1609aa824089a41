package locks_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/locks"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

var errLost = errors.New("lost on the way")

// leader has the locks of one inode, and loses requests or answers if told to.
type leader struct {
	list  filelock.List
	lose  func() bool   // nil: nothing is lost
	noted filelock.List // what a table last gave to Changed
	asked int
}

func (l *leader) do(id honeyant.SessionID, op meta.Op) (r meta.Reply, err error) {
	l.asked++
	if l.lose != nil && l.lose() {
		return nil, errLost
	}
	switch o := op.(type) {
	case *meta.Lock:
		conflict, granted, e := l.list.Lock(id, o.Lock)
		r, err = &meta.LockReply{Granted: granted, Conflict: conflict}, e
	case *meta.Unlock:
		_, err = l.list.Unlock(id, o.Lock)
		r = &meta.Done{}
	case *meta.SwapLocks:
		granted := true
		list := slices.DeleteFunc(slices.Clone(l.list), func(h filelock.Lock) bool { return h.Session == id })
		for _, want := range o.Locks {
			if _, granted, err = list.Lock(id, want); err != nil || !granted {
				break
			}
		}
		if granted {
			l.list = list
		}
		r = &meta.LockReply{Granted: granted}
	default:
		return nil, fmt.Errorf("%T", op)
	}
	if l.lose != nil && l.lose() {
		return nil, errLost
	}
	return r, err
}

// session is one of the leader's.
type session struct {
	id honeyant.SessionID
	l  *leader
}

func (s *session) ID() honeyant.SessionID                                 { return s.id }
func (s *session) Do(ctx context.Context, op meta.Op) (meta.Reply, error) { return s.l.do(s.id, op) }
func posix(owner, start, end uint64, write bool) (l filelock.Lock) {
	l = filelock.Lock{Kind: filelock.Posix, Write: write, Owner: owner, Start: start, End: end}
	return l
}
func (l *leader) table(id honeyant.SessionID, alone *honeyant.SessionID) *locks.Table {
	s := &session{id, l}
	return locks.New(locks.Options{
		Volume:    1,
		Live:      func(context.Context) (locks.Session, error) { return s, nil },
		Exclusive: func(honeyant.Ino) bool { return *alone == id },
		Held:      func(honeyant.Ino) bool { return *alone == id },
		Commit:    func(context.Context, honeyant.Ino) error { return nil },
		Changed:   func(_ honeyant.Ino, list filelock.List) { l.noted = slices.Clone(list) },
		Start:     func(func(context.Context)) {},
		Deadline:  time.Minute,
		Log:       slog.New(slog.DiscardHandler),
	})
}

const ino = 7

// Who is alone with a file asks the leader once for all its locks, and says what is left of them
// before it gives the file away.
func TestLocksOfWhoIsAlone(t *testing.T) {
	l, alone := &leader{}, honeyant.SessionID(1)
	a, b := l.table(1, &alone), l.table(2, &alone)
	ctx := t.Context()
	for n := range uint64(100) {
		if ok, err := a.Lock(ctx, ino, posix(n, 10*n, 10*n+5, true)); !ok || err != nil {
			t.Fatal(ok, err)
		}
		if n%2 == 0 {
			if err := a.Unlock(ctx, ino, posix(n, 0, 1<<62, false)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if ok, err := a.Lock(ctx, ino, posix(100, 15, 15, false)); ok || err != nil {
		t.Fatal("beside a writer", ok, err)
	}
	if r, known, err := a.Get(ctx, ino, posix(100, 15, 15, false)); !known || r.Granted || r.Conflict.Owner != 1 || err != nil {
		t.Fatal(r, known, err)
	}
	if l.asked != 1 {
		t.Errorf("the leader was asked %d times", l.asked)
	}
	if ok, err := b.Lock(ctx, ino, posix(1, 1e6, 1e6, false)); ok || err != nil {
		t.Fatal("beside a delegation", ok, err)
	}
	alone = 0
	a.ReturnAll(ctx)
	if len(l.list) != 50 {
		t.Errorf("the leader knows %d locks", len(l.list))
	}
	if ok, err := b.Lock(ctx, ino, posix(1, 10, 10, false)); ok || err != nil {
		t.Fatal("beside a writer of another session", ok, err)
	}
	if ok, err := b.Lock(ctx, ino, posix(1, 20, 20, true)); !ok || err != nil {
		t.Fatal("where nobody has one", ok, err)
	}
}

// A process that crashes after its programs have unlocked leaves its delegation at the leader. The
// next one continues the session, and must remove it.
func TestADelegationDoesNotOutliveACrash(t *testing.T) {
	l, alone, ctx := &leader{}, honeyant.SessionID(1), t.Context()
	crashed, whole := l.table(1, &alone), posix(1, 0, 100, true)
	if ok, err := crashed.Lock(ctx, ino, whole); !ok || errors.Join(err, crashed.Unlock(ctx, ino, whole)) != nil {
		t.Fatal(ok, err)
	}
	if l.noted == nil {
		t.Fatal("the next process is not told of the delegation")
	}
	alone = 0
	if _, err := l.table(1, &alone).Resume(ctx, ino, l.noted); err != nil || l.noted != nil {
		t.Fatal(l.noted, err)
	}
	if ok, err := l.table(2, &alone).Lock(ctx, ino, whole); !ok || err != nil {
		t.Fatal("another machine cannot lock the file", err)
	}
}

// A process may crash before its last unlock reaches the leader. The next one must still send it.
func TestAnUnlockOutlivesACrash(t *testing.T) {
	l, alone, ctx := &leader{}, honeyant.SessionID(0), t.Context()
	crashed, whole := l.table(1, &alone), posix(1, 0, 100, true)
	if ok, err := crashed.Lock(ctx, ino, whole); !ok || err != nil {
		t.Fatal(ok, err)
	}
	l.lose = func() bool {
		if len(l.list) > 0 && l.noted == nil {
			t.Error("the leader has a lock that the next process is not told of")
		}
		return false
	}
	if err := crashed.Unlock(ctx, ino, whole); err != nil || l.noted != nil {
		t.Error(l.noted, err)
	}
}

// A lock is not granted from memory once the file is not held any more: its session may be over,
// and somebody else have it.
func TestNoLocksFromMemoryWithoutALease(t *testing.T) {
	l, alone := &leader{}, honeyant.SessionID(1)
	a := l.table(1, &alone)
	if ok, err := a.Lock(t.Context(), ino, posix(1, 0, 9, true)); !ok || err != nil {
		t.Fatal(ok, err)
	}
	alone = 0
	l.lose = func() bool { return true }
	if ok, err := a.Lock(t.Context(), ino, posix(1, 20, 29, true)); ok || err == nil {
		t.Fatal("granted by nobody")
	}
	if err := a.Unlock(t.Context(), ino, posix(1, 0, 9, true)); err == nil {
		t.Error("nobody was told")
	}
	l.lose = nil
	if a.ReturnAll(t.Context()); len(l.list) != 0 {
		t.Errorf("the leader keeps %v", l.list)
	}
}

// Three sessions take and give back locks while the exclusive lease wanders, and requests and
// answers are lost: what one was granted nobody else may be granted beside it, and in the end the
// leader knows just what there is.
func TestRandomLocks(t *testing.T) {
	for seed := range uint64(500) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { randomLocks(t, rand.New(rand.NewPCG(seed, 1)), seed%2 == 0) })
	}
}

func randomLocks(t *testing.T, r *rand.Rand, faults bool) {
	l, alone := &leader{}, honeyant.SessionID(0)
	if faults {
		l.lose = func() bool { return r.IntN(10) == 0 }
	}
	tables := make([]*locks.Table, 4) // by session
	for id := honeyant.SessionID(1); id < 4; id++ {
		tables[id] = l.table(id, &alone)
	}
	var truth filelock.List // what programs were told that they have
	ctx := t.Context()
	for range 200 {
		id := honeyant.SessionID(1 + r.IntN(3))
		start := r.Uint64N(20)
		lock := posix(r.Uint64N(3), start, start+r.Uint64N(10), r.IntN(2) == 0)
		if r.IntN(4) == 0 {
			lock.Kind = filelock.Flock
		}
		switch r.IntN(8) {
		case 0: // the lease wanders; who had it says first what there is
			was := alone
			alone = 0
			if was != 0 {
				tables[was].Return(ctx, []honeyant.Ino{ino}) // what gets lost stays with the leader, and stands in the way of the next
			}
			alone = id
		case 1, 2:
			err := tables[id].Unlock(ctx, ino, lock)
			if err != nil && !faults {
				t.Fatal(err)
			}
			if _, err := truth.Unlock(id, lock); err != nil {
				t.Fatal(err)
			}
		case 3:
			if reply, known, err := tables[id].Get(ctx, ino, lock); known && err == nil {
				if _, there, _ := truth.Conflict(id, lock); there == reply.Granted {
					t.Fatalf("%+v would be granted: %v; there is %+v", lock, reply.Granted, truth)
				}
			}
		default:
			granted, err := tables[id].Lock(ctx, ino, lock)
			if err != nil {
				truth.Weaken(id, lock)
			}
			if err != nil && !faults {
				t.Fatal(err)
			}
			if _, there, _ := truth.Conflict(id, lock); granted && there {
				t.Fatalf("session %d was granted %+v beside %+v", id, lock, truth)
			} else if !granted && err == nil && !there && !faults && (alone == 0 || alone == id) {
				t.Fatalf("session %d was not granted %+v; there is %+v", id, lock, truth)
			}
			if granted {
				if _, _, err := truth.Lock(id, lock); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	l.lose, alone = nil, 0
	for _, table := range tables[1:] {
		table.ReturnAll(ctx)
	}
	if len(l.list)+len(truth) > 0 && !reflect.DeepEqual(l.list, truth) {
		t.Fatalf("the leader has %+v\nthe programs %+v", l.list, truth)
	}
}

// The mounts stop after Leave. A delegation that is still there must stay for the next process,
// which can reach the pages that were changed under it.
func TestNoWrittenDelegationEndsAfterLeave(t *testing.T) {
	l, alone, ctx := &leader{}, honeyant.SessionID(1), t.Context()
	a, whole := l.table(1, &alone), posix(1, 0, 100, true)
	if ok, err := a.Lock(ctx, ino, whole); !ok || errors.Join(err, a.Unlock(ctx, ino, whole)) != nil {
		t.Fatal(ok, err)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	a.Leave(ended)
	a.ReturnAll(ctx)
	if len(l.list) == 0 || l.noted == nil {
		t.Errorf("the leader has %v, and the next process is told of %v", l.list, l.noted)
	}
}
