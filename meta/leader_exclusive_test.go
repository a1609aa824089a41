package meta_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metatest"
	stored "github.com/honeyant/honeyant/meta/record"
)

func file(ino honeyant.Ino) lease.OpenFile { return lease.OpenFile{Volume: 1, Ino: ino} }

// take asks for an exclusive lease.
func (s *leaser) take(ino honeyant.Ino, children bool) *meta.TakeReply {
	s.t.Helper()
	s.seq++
	reply, _, err := s.l.DoLeased(s.t.Context(), meta.Call{
		Session: s.id, Stamp: s.seq, Lease: true, Op: &meta.Take{Volume: 1, Ino: ino, Children: children}})
	if err != nil {
		s.t.Fatal(err)
	}
	return reply.(*meta.TakeReply)
}

func (s *leaser) mustTake(ino honeyant.Ino) {
	s.t.Helper()
	if r := s.take(ino, false); !r.Granted || r.Held[0] != ino {
		s.t.Fatalf("not granted: %+v", s.l.Holders(file(ino)))
	}
}

// returns gives leases back.
func (s *leaser) returns(inos ...honeyant.Ino) {
	s.t.Helper()
	s.seq++
	var files []lease.OpenFile
	for _, ino := range inos {
		files = append(files, file(ino))
	}
	if err := s.l.Return(s.t.Context(), s.id, s.seq, files); err != nil {
		s.t.Fatal(err)
	}
}

// flush sends a journal.
func (s *leaser) flush(records ...meta.JournalRecord) (*meta.FlushReply, error) {
	s.seq++
	reply, err := s.l.Do(s.t.Context(), meta.Call{Session: s.id, Slot: 2, Seq: s.seq, Op: &meta.Flush{Volume: 1, Records: records}})
	if err != nil {
		return nil, err
	}
	return reply.(*meta.FlushReply), nil
}

func (s *leaser) mustFlush(records ...meta.JournalRecord) {
	s.t.Helper()
	if r, err := s.flush(records...); err != nil || len(r.Refused) > 0 || r.Rest {
		s.t.Fatalf("%+v, %v", r, err)
	}
}

func (s *leaser) reserve(count uint32) honeyant.Ino {
	s.t.Helper()
	s.seq++
	reply, err := s.l.Do(s.t.Context(), meta.Call{Session: s.id, Slot: 3, Seq: s.seq, Op: &meta.ReserveInodes{Count: count}})
	if err != nil {
		s.t.Fatal(err)
	}
	return reply.(*meta.ReservedReply).First
}

func (s *leaser) reclaim(claims ...lease.ReclaimedFile) []lease.OpenFile {
	s.t.Helper()
	s.seq++
	epoch, _ := s.l.Epoch()
	lost, err := s.l.Reclaim(s.t.Context(), s.id, lease.Claim{Epoch: epoch, Stamp: s.seq, Files: claims, Last: true})
	if err != nil {
		s.t.Fatal(err)
	}
	return lost
}

// recalls polls, without acknowledging, for exclusive leases to be given back.
func (s *leaser) recalls() []honeyant.Ino {
	s.t.Helper()
	r, err := s.l.Recalls(s.t.Context(), s.id, s.term, s.ack, time.Millisecond)
	if err != nil {
		s.t.Fatal(err)
	}
	s.ack = r.Seq
	var inos []honeyant.Ino
	for _, f := range r.Exclusive {
		inos = append(inos, f.Ino)
	}
	return inos
}

func makeIn(dir honeyant.Ino, name string, ino honeyant.Ino) meta.JournalRecord {
	return meta.JournalRecord{Now: honeyant.Time{Sec: 7}, Ino: ino, Op: &meta.Make{
		Volume: 1, Parent: dir, Name: name, Mode: honeyant.ModeFile | 0o644, Exclusive: true}}
}

func record(op meta.Op) meta.JournalRecord {
	return meta.JournalRecord{Now: honeyant.Time{Sec: 8}, Op: op}
}

func chmod(ino honeyant.Ino, mode uint32) *meta.SetAttr {
	return &meta.SetAttr{Volume: 1, Ino: ino, Valid: meta.SetMode, Mode: mode}
}

func makeDir(t *testing.T, l *meta.Leader, name string) honeyant.Ino {
	t.Helper()
	return mustDo(t, l.Direct(), &meta.Make{Volume: 1, Parent: honeyant.RootIno, Name: name, Mode: honeyant.ModeDir | 0o755, Exclusive: true}).Attr.Ino
}

func inoOf(t *testing.T, l *meta.Leader, name string) honeyant.Ino {
	t.Helper()
	return mustDo(t, l.Direct(), lookup(name)).Attr.Ino
}

// What a session holds, others see only after it was given back: their reads and changes wait
// aside, also an administrator's, and all else goes on.
func TestOthersWaitForExclusiveLeases(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		d, e := makeDir(t, l, "d"), makeDir(t, l, "e")
		a, b := newLeaser(t, l), newLeaser(t, l)
		a.mustTake(d)
		a.mustTake(d) // again
		ino := a.reserve(10)
		seen := func(run func(op meta.Op) error) func() (bool, error) {
			return background(func() error {
				err := run(&meta.Lookup{Volume: 1, Parent: d, Name: "x"})
				if errors.Is(err, honeyant.NotExist) { // the change came first
					err = nil
				}
				return err
			})
		}
		read := seen(func(op meta.Op) error { _, err := l.Do(t.Context(), meta.Call{Session: b.id, Op: op}); return err })
		admin := seen(func(op meta.Op) error { _, err := l.Direct().Do(t.Context(), op); return err })
		change := background(func() error {
			_, err := l.Do(t.Context(), meta.Call{Session: b.id, Slot: 1, Seq: 1, Op: &meta.Unlink{Volume: 1, Parent: d, Name: "x"}})
			return err
		})
		for _, over := range []func() (bool, error){read, admin, change} {
			wantOver(t, over, false)
		}
		b.mustRead(&meta.GetAttr{Volume: 1, Ino: e})
		if got := a.recalls(); !slices.Equal(got, []honeyant.Ino{d}) {
			t.Fatal(got)
		}
		if got := a.recalls(); got != nil { // once is enough
			t.Fatal(got)
		}
		if h := l.Holders(file(d)); len(h) != 1 || h[0] != (lease.Holder{Session: a.id, Exclusive: true, Recalled: true, Waited: time.Millisecond}) {
			t.Fatal(h)
		}
		a.mustFlush(makeIn(d, "x", ino))
		a.mustFlush(record(chmod(ino, 0o600))) // born under the lease
		wantOver(t, read, false)
		a.returns(d)
		for range 200 { // the change waits for x, which is held as well
			if got := a.recalls(); len(got) > 0 {
				if !slices.Equal(got, []honeyant.Ino{ino}) {
					t.Fatal(got)
				}
				break
			}
		}
		a.returns(ino)
		wantOver(t, read, true)
		wantOver(t, admin, true)
		wantOver(t, change, true)
		if s := l.Leases(); s.Exclusive != 0 || s.Taken != 0 || s.ExclusiveRecalled != 2 {
			t.Errorf("%+v", s)
		}
	})
}

// Sessions that want the same inode get it one after the other, in the order in which they asked,
// and whoever only looks at it comes before them.
func TestTakesInTurn(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		d := makeDir(t, l, "d")
		var all []*leaser
		var got []func() (bool, error)
		for n := range 4 {
			s := newLeaser(t, l)
			all = append(all, s)
			got = append(got, background(func() error {
				if r := s.take(d, false); !r.Granted {
					return fmt.Errorf("refused to %d", n)
				}
				return nil
			}))
			wantOver(t, got[n], n == 0)
		}
		look := background(func() error { _, err := l.Direct().Do(t.Context(), &meta.GetAttr{Volume: 1, Ino: d}); return err })
		for n, s := range all {
			wantOver(t, got[n], true)
			if n+1 < len(all) {
				wantOver(t, got[n+1], false)
			}
			wantOver(t, look, n > 0)
			if recalled := s.recalls(); n+1 < len(all) && !slices.Equal(recalled, []honeyant.Ino{d}) {
				t.Fatalf("%v recalled from %d", recalled, n)
			}
			s.returns(d)
		}
	})
}

// What others remember of an inode or change is waited for; while another has it open an exclusive
// lease is refused.
func TestTakeIsRefused(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, _ func()) {
		f := inoOf(t, l, "f")
		a, b := newLeaser(t, l), newLeaser(t, l)
		b.mustRead(&meta.GetAttr{Volume: 1, Ino: f})
		b.mustTake(f) // its own shared one is no obstacle, and becomes part of it
		b.returns(f)
		b.mustRead(&meta.GetAttr{Volume: 1, Ino: f})
		taken := background(func() error { a.mustTake(f); return nil })
		wantOver(t, taken, false)
		if got := b.poll(); !slices.Equal(got, []lease.OpenFile{file(f)}) {
			t.Fatal(got)
		}
		wantOver(t, taken, false) // heard, but not forgotten yet
		b.poll()
		wantOver(t, taken, true)
		a.returns(f)
		if _, err := b.read(&meta.Open{Volume: 1, Ino: f}); err != nil {
			t.Fatal(err)
		}
		b.returns(f)
		if _, err := l.RenewLeases(t.Context(), b.id, 0, false); err != nil { // gives its lease back, not its open
			t.Fatal(err)
		}
		if a.take(f, false).Granted {
			t.Fatal("granted although another has it open")
		}
		mustDo(t, l.Direct(), create("g"))
		hold := make(chan struct{})
		r.SetBefore(func() { <-hold })
		g := inoOf(t, l, "g")
		change := background(func() error { _, err := l.Direct().Do(t.Context(), chmod(g, 0o600)); return err })
		wantOver(t, change, false)
		taken = background(func() error { a.mustTake(g); return nil })
		wantOver(t, taken, false)
		close(hold)
		wantOver(t, change, true)
		wantOver(t, taken, true)
		a.returns(g)
		if reply, err := l.Do(t.Context(), meta.Call{Session: a.id, Op: &meta.Take{Volume: 1, Ino: g}}); err != nil || reply.(*meta.TakeReply).Granted {
			t.Fatal("granted without being asked for", err)
		}
		a.mustTake(g)
	})
}

// Children come along if nobody has them open. What others remember of them is recalled, of all at
// once.
func TestTakeChildren(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		d := makeDir(t, l, "d")
		in := func(name string, mode uint32) honeyant.Ino {
			return mustDo(t, l.Direct(), &meta.Make{Volume: 1, Parent: d, Name: name, Mode: mode, Target: "target", Exclusive: true}).Attr.Ino
		}
		free, sym := in("free", honeyant.ModeFile|0o644), in("sym", honeyant.ModeSymlink)
		read, open, linked, attr := in("read", honeyant.ModeFile), in("open", honeyant.ModeFile), in("linked", honeyant.ModeFile), in("attr", honeyant.ModeFile)
		in("dir", honeyant.ModeDir|0o755)
		a, b := newLeaser(t, l), newLeaser(t, l)
		mustDo(t, l.Direct(), &meta.Link{Volume: 1, Ino: linked, Parent: honeyant.RootIno, Name: "second"})
		mustDo(t, l.Direct(), &meta.SetXattr{Volume: 1, Ino: attr, Name: "user.a", Value: []byte("b")})
		b.mustRead(&meta.GetAttr{Volume: 1, Ino: read})
		if _, err := l.Do(t.Context(), meta.Call{Session: b.id, Stamp: 1, Op: &meta.Open{Volume: 1, Ino: open}}); err != nil {
			t.Fatal(err)
		}
		b.mustRead(&meta.GetAttr{Volume: 1, Ino: free})
		var r *meta.TakeReply
		taken := background(func() error { r = a.take(d, true); return nil })
		wantOver(t, taken, false)
		if recalled := b.poll(); len(recalled) != 2 {
			t.Fatal(recalled)
		}
		b.poll()
		wantOver(t, taken, true)
		got := slices.Clone(r.Held)
		slices.Sort(got)
		if !r.Granted || r.Held[0] != d || !slices.Equal(got, []honeyant.Ino{d, free, sym, read}) {
			t.Fatalf("%+v", r.Held)
		}
		if len(r.Records) != 1+7+3 { // the directory, its names, three children
			t.Errorf("%d records", len(r.Records))
		}
		for _, ino := range got {
			if h := l.Holders(file(ino)); len(h) != 1 || h[0].Session != a.id || !h[0].Exclusive {
				t.Errorf("%d: %+v", ino, h)
			}
		}
	})
}

// holderOfTwo is a session that holds two directories and may make ten inodes, the first of which
// is ino.
func holderOfTwo(t *testing.T, l *meta.Leader) (a *leaser, d, e, ino honeyant.Ino) {
	t.Helper()
	d, e = makeDir(t, l, "d"), makeDir(t, l, "e")
	a = newLeaser(t, l)
	a.mustTake(d)
	a.mustTake(e)
	return a, d, e, a.reserve(10)
}

// A session that does not give back what somebody waits for keeps it for the limit, and then until
// nobody can think that it still uses its leases: it cannot renew them.
func TestTakenByForce(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{RecallLimit: 5 * time.Second}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		a, d, e, ino := holderOfTwo(t, l)
		b := newLeaser(t, l)
		began := time.Now()
		over := background(func() error {
			_, err := l.Direct().Do(t.Context(), chmod(d, 0o700))
			return err
		})
		for time.Since(began) < 5*time.Second {
			a.renew()
			b.renew()
			a.recalls() // heard, but not done
			wantOver(t, over, false)
			time.Sleep(250 * time.Millisecond)
		}
		old := a.term
		a.renew()
		if a.term != 0 {
			t.Fatal("its leases were renewed")
		}
		time.Sleep(1250 * time.Millisecond)
		wantOver(t, over, true)
		if s := l.Leases(); s.Taken != 1 || s.Exclusive != 1 {
			t.Errorf("%+v", s)
		}
		a.renew()
		if a.term == 0 || a.term == old {
			t.Fatal("no new term")
		}
		version := mustDo(t, l.Direct(), &meta.GetAttr{Volume: 1, Ino: d}).Attr.Version
		if lost := a.reclaim(lease.ReclaimedFile{OpenFile: file(d), Version: version - 1}, lease.ReclaimedFile{OpenFile: file(e), Version: 1}); !slices.Equal(lost, []lease.OpenFile{file(d)}) {
			t.Error(lost)
		}
		r, err := a.flush(makeIn(d, "x", ino), record(chmod(ino, 0o600)), makeIn(e, "y", ino+1), record(chmod(ino+1, 0o600)))
		if err != nil || !slices.Equal(r.Refused, []meta.Refusal{{Index: 0, Kind: honeyant.Stale}, {Index: 1, Kind: honeyant.Stale}}) {
			t.Errorf("%+v, %v", r, err)
		}
	})
}

// Rule 18: a session that is out of touch is suspect. What somebody wants is taken at once, the
// rest is still its own when it comes back, also what it has in its journal.
func TestSuspects(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		a, d, e, ino := holderOfTwo(t, l)
		b := newLeaser(t, l)
		began := time.Now()
		time.Sleep(1400 * time.Millisecond)
		b.renew()
		over := background(func() error { _, err := b.read(&meta.GetAttr{Volume: 1, Ino: d}); return err })
		wantOver(t, over, false)
		time.Sleep(100 * time.Millisecond)
		wantOver(t, over, true) // as soon as a's leases have lapsed
		if took := time.Since(began); took != 1500*time.Millisecond {
			t.Error(took)
		}
		time.Sleep(5 * time.Second)
		if s := l.Leases(); s.Taken != 1 || s.Exclusive != 1 {
			t.Fatalf("%+v", s)
		}
		if _, err := b.change(chmod(d, 0o700)); err != nil {
			t.Fatal(err)
		}
		a.renew()
		lost := a.reclaim(lease.ReclaimedFile{OpenFile: file(d), Version: 1}, lease.ReclaimedFile{OpenFile: file(e), Version: 1})
		if !slices.Equal(lost, []lease.OpenFile{file(d)}) {
			t.Error(lost)
		}
		a.mustFlush(makeIn(e, "y", ino))
		time.Sleep(3 * time.Second)
		b.renew()
		if _, err := b.change(chmod(e, 0o700)); err != nil { // at once
			t.Fatal(err)
		}
		mustDo(t, l.Direct(), &meta.CloseSession{Session: a.id})
		if s := l.Leases(); s.Exclusive != 0 {
			t.Errorf("%+v", s)
		}
	})
}

// The asking session's other operations are evaluated under its own lease. What they change it has
// to give back before, unless it says that it knows.
func TestOwnOperationsOnOwnLeases(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		d := makeDir(t, l, "d")
		a := newLeaser(t, l)
		a.mustTake(d)
		a.mustRead(&meta.GetAttr{Volume: 1, Ino: d})
		if ok, err := a.change(chmod(d, 0o700), d); !ok || err != nil {
			t.Fatal(ok, err)
		}
		over := background(func() error { _, err := a.change(chmod(d, 0o750)); return err })
		wantOver(t, over, false)
		if got := a.recalls(); !slices.Equal(got, []honeyant.Ino{d}) {
			t.Fatal(got)
		}
		a.recalls()
		wantOver(t, over, false) // heard of
		a.seq++
		commit := meta.Call{Session: a.id, Slot: 7, Seq: a.seq, Cover: []lease.OpenFile{file(d)}, Op: chmod(d, 0o710)}
		wantOver(t, background(func() error { // what it asks for to give back does not wait for that
			_, err := l.Do(t.Context(), commit)
			_, looked := a.read(&meta.GetAttr{Volume: 1, Ino: d})
			return errors.Join(err, looked)
		}), true)
		a.returns(d)
		wantOver(t, over, true)
		a.mustTake(d) // no conflict with anybody
	})
}

// Rule 14: crossing operations of sessions that hold what the other needs come to an end, and
// flushes go through while they wait.
func TestCrossingOperations(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		d, e := makeDir(t, l, "d"), makeDir(t, l, "e")
		a, b := newLeaser(t, l), newLeaser(t, l)
		a.mustTake(d)
		b.mustTake(e)
		in, ib := a.reserve(1), b.reserve(1)
		move := func(s *leaser, from, to honeyant.Ino, name string) func() (bool, error) {
			return background(func() error {
				s.seq++
				_, err := l.Do(t.Context(), meta.Call{Session: s.id, Slot: 7, Seq: s.seq, Cover: []lease.OpenFile{file(from)},
					Op: &meta.Rename{Volume: 1, OldParent: from, OldName: name, NewParent: to, NewName: name + "2"}})
				return err
			})
		}
		a.mustFlush(makeIn(d, "a", in))
		b.mustFlush(makeIn(e, "b", ib))
		first, second := move(a, d, e, "a"), move(b, e, d, "b")
		wantOver(t, first, false)
		wantOver(t, second, false)
		a.mustFlush(record(chmod(in, 0o600)))
		b.mustFlush(record(chmod(ib, 0o600)))
		a.returns(d, in)
		b.returns(e, ib)
		wantOver(t, first, true)
		wantOver(t, second, true)
	})
}

// Rule 17: before a new leader knows who holds what it evaluates nothing that looks at an inode. A
// flush waits until its session has said what it holds; then the session is served as before.
func TestGraceKeepsExclusiveLeases(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, stop func()) {
		d := makeDir(t, l, "d")
		a, b := newLeaser(t, l), newLeaser(t, l)
		a.mustTake(d)
		ino := a.reserve(10)
		stop()
		l, _ = r.Lead(t, 1, meta.LeaderOptions{})
		a.l, b.l = l, l
		read := background(func() error {
			_, err := meta.Do(t.Context(), l.Direct(), &meta.Lookup{Volume: 1, Parent: d, Name: "x"})
			return err
		})
		flush := background(func() error {
			reply, err := a.flush(makeIn(d, "x", ino))
			if err == nil && len(reply.Refused) > 0 {
				err = fmt.Errorf("refused %+v", reply.Refused)
			}
			return err
		})
		b.renew()
		wantOver(t, read, false)
		wantOver(t, flush, false)
		if lost := a.reclaim(lease.ReclaimedFile{OpenFile: file(d), Version: 1}, lease.ReclaimedFile{OpenFile: file(ino)}); lost != nil {
			t.Fatal(lost)
		}
		wantOver(t, flush, true)
		a.renew()
		wantOver(t, read, false) // recalled from its holder
		if got := a.recalls(); !slices.Equal(got, []honeyant.Ino{d, ino}) {
			t.Fatal(got)
		}
		a.returns(d, ino)
		wantOver(t, read, true)
	})
}

// A session that comes after the grace keeps what nobody has touched.
func TestLateClaim(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, stop func()) {
		d, e, f := makeDir(t, l, "d"), makeDir(t, l, "e"), makeDir(t, l, "g")
		a, b := newLeaser(t, l), newLeaser(t, l)
		for _, ino := range []honeyant.Ino{d, e, f} {
			a.mustTake(ino)
		}
		ino := a.reserve(10)
		stop()
		l, _ = r.Lead(t, 1, meta.LeaderOptions{})
		a.l, b.l = l, l
		b.renew()
		time.Sleep(time.Second)
		b.renew()
		time.Sleep(time.Second)
		b.renew()
		if _, err := b.change(chmod(e, 0o700)); err != nil {
			t.Fatal(err)
		}
		b.mustRead(&meta.GetAttr{Volume: 1, Ino: f})
		flush := background(func() error {
			reply, err := a.flush(makeIn(d, "x", ino), makeIn(e, "x", ino+1))
			if err == nil && !slices.Equal(reply.Refused, []meta.Refusal{{Index: 1, Kind: honeyant.Stale}}) {
				err = fmt.Errorf("refused %+v", reply.Refused)
			}
			return err
		})
		wantOver(t, flush, false)
		var claims []lease.ReclaimedFile
		for _, ino := range []honeyant.Ino{d, e, f} {
			claims = append(claims, lease.ReclaimedFile{OpenFile: file(ino), Version: 1})
		}
		if lost := a.reclaim(claims...); !slices.Equal(lost, []lease.OpenFile{file(e), file(f)}) {
			t.Fatal(lost)
		}
		wantOver(t, flush, true)
	})
}

// What a session does not claim when it says all that it holds is recalled: the answer by which it
// got it may be lost.
func TestUnclaimedLeasesAreRecalled(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		d, e := makeDir(t, l, "d"), makeDir(t, l, "e")
		a := newLeaser(t, l)
		a.mustTake(d)
		a.mustTake(e)
		if lost := a.reclaim(lease.ReclaimedFile{OpenFile: file(d), Version: 1}); lost != nil {
			t.Fatal(lost)
		}
		if got := a.recalls(); !slices.Equal(got, []honeyant.Ino{e}) {
			t.Fatalf("recalled %v, want %v", got, e)
		}
		a.returns(e)
		a.mustFlush(record(chmod(d, 0o700)))
		if s := l.Leases(); s.Exclusive != 1 || s.Taken != 0 {
			t.Errorf("%+v", s)
		}
	})
}

// Who has only bytes on their way to a file, and knows nothing of it, does not keep it from the one
// who took it meanwhile.
func TestVagueClaimYields(t *testing.T) {
	for _, vagueFirst := range []bool{true, false} {
		leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, stop func()) {
			d, e := makeDir(t, l, "d"), makeDir(t, l, "e")
			a, b := newLeaser(t, l), newLeaser(t, l)
			b.mustTake(d)
			ino := b.reserve(10)
			stop()
			l, _ = r.Lead(t, 1, meta.LeaderOptions{})
			a.l, b.l = l, l
			vague := func() []lease.OpenFile {
				return a.reclaim(lease.ReclaimedFile{OpenFile: file(d), Version: lease.AnyVersion}, lease.ReclaimedFile{OpenFile: file(e), Version: lease.AnyVersion})
			}
			if vagueFirst {
				if lost := vague(); lost != nil {
					t.Fatal(lost)
				}
			}
			if lost := b.reclaim(lease.ReclaimedFile{OpenFile: file(d), Version: 1}, lease.ReclaimedFile{OpenFile: file(e), Version: 9}); !slices.Equal(lost, []lease.OpenFile{file(e)}) {
				t.Fatal(lost)
			}
			if !vagueFirst {
				if lost := vague(); !slices.Equal(lost, []lease.OpenFile{file(d)}) {
					t.Fatal(lost)
				}
			}
			a.renew()
			b.renew()
			b.mustFlush(makeIn(d, "x", ino))
			read := background(func() error { _, err := b.read(&meta.GetAttr{Volume: 1, Ino: e}); return err })
			wantOver(t, read, false) // until a's bytes are there
			a.returns(e)
			wantOver(t, read, true)
		})
	}
}

// A session that misses one leader altogether has lost what others have changed under that one,
// whatever the next leader knows of it; what was not changed, or by its own flush of which it has
// no answer, it keeps.
func TestClaimAfterAMissedEpoch(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, stop func()) {
		d, e, g := makeDir(t, l, "d"), makeDir(t, l, "e"), makeDir(t, l, "g")
		a, b := newLeaser(t, l), newLeaser(t, l)
		for _, ino := range []honeyant.Ino{d, e, g} {
			a.mustTake(ino)
		}
		numbers := a.reserve(10)
		a.mustFlush(makeIn(g, "deleted", numbers+2), record(&meta.Unlink{Volume: 1, Parent: g, Name: "deleted"}), makeIn(g, "flushed", numbers)) // the answer does not arrive
		left := mustDo(t, l.Direct(), &meta.GetAttr{Volume: 1, Ino: honeyant.RootIno}).Attr
		stop()
		l, stop = r.Lead(t, 1, meta.LeaderOptions{})
		b.l = l
		for range 3 { // the grace ends without a
			b.renew()
			time.Sleep(time.Second)
		}
		if _, err := b.change(chmod(e, 0o700)); err != nil {
			t.Fatal(err)
		}
		stop()
		l, _ = r.Lead(t, 2, meta.LeaderOptions{})
		a.l, b.l = l, l
		lost := a.reclaim(
			lease.ReclaimedFile{OpenFile: file(d), Version: 1},
			lease.ReclaimedFile{OpenFile: file(e), Version: 1},
			lease.ReclaimedFile{OpenFile: file(g), Version: 1, InFlight: true, Next: 4, NextCtime: honeyant.Time{Sec: 7}},
			lease.ReclaimedFile{OpenFile: file(numbers), InFlight: true, Next: 1, NextCtime: honeyant.Time{Sec: 7}},
			lease.ReclaimedFile{OpenFile: file(numbers + 2), Version: 1, InFlight: true}, // held, and therefore an orphan still
			lease.ReclaimedFile{OpenFile: file(numbers + 1)},                             // not flushed yet
		)
		if !slices.Equal(lost, []lease.OpenFile{file(e)}) {
			t.Fatalf("lost %v, want %v alone (root is %+v)", lost, file(e), left)
		}
		if lost := a.reclaim(lease.ReclaimedFile{OpenFile: file(honeyant.RootIno), Version: 1, InFlight: true, Next: left.Version, NextCtime: honeyant.Time{Sec: 99}}); len(lost) != 1 {
			t.Error("what has the right version by chance, and another ctime, is kept")
		}
	})
}

// Rule 22: what is held counts as open. It is deleted when it is given back and nobody else has it
// open.
func TestHeldFilesOutliveTheirNames(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		d := makeDir(t, l, "d")
		a := newLeaser(t, l)
		a.mustTake(d)
		ino := a.reserve(2)
		a.mustFlush(makeIn(d, "x", ino), record(&meta.Unlink{Volume: 1, Parent: d, Name: "x"}),
			record(&meta.Commit{Volume: 1, Ino: ino, Extents: []honeyant.Extent{{Length: 3, Inline: []byte("abc")}}}))
		synctest.Wait()
		if n := orphans(t, l); n != 1 {
			t.Fatalf("%d orphans", n)
		}
		a.returns(ino)
		synctest.Wait()
		if n := orphans(t, l); n != 0 {
			t.Fatalf("%d orphans", n)
		}
	})
}

// A Return that arrives late does not give away what was taken since.
func TestLateReturn(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		d := makeDir(t, l, "d")
		a := newLeaser(t, l)
		a.mustTake(d)
		late := a.seq + 1
		a.returns(d)
		a.mustTake(d)
		if err := l.Return(t.Context(), a.id, late, []lease.OpenFile{file(d)}); err != nil || l.Leases().Exclusive != 1 {
			t.Fatal(err, l.Leases())
		}
	})
}

// A directory is told in parts when the session asks so: each begins where the last one ended, and
// all together are all names. A whole one that is too large for an answer is not granted.
func TestTakeTellsADirectoryInParts(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		const files = 5000
		d := makeDir(t, l, "d")
		a := newLeaser(t, l)
		for n := range files {
			mustDo(t, l.Direct(), &meta.Make{Volume: 1, Parent: d, Name: fmt.Sprint("f", n), Mode: honeyant.ModeFile | 0o644})
		}
		if r := a.take(d, true); r.Granted {
			t.Fatalf("%d names in one answer", len(r.Records))
		}
		names, held := map[string]bool{}, map[honeyant.Ino]bool{}
		for from, parts := uint64(0), 0; from != stored.AllNames; parts++ {
			a.seq++
			reply, _, err := l.DoLeased(t.Context(), meta.Call{Session: a.id, Stamp: a.seq, Lease: true,
				Op: &meta.Take{Volume: 1, Ino: d, Children: true, From: from, Names: 700}})
			if err != nil {
				t.Fatal(err)
			}
			r := reply.(*meta.TakeReply)
			if !r.Granted || r.From != from || r.Until <= from || parts > files/300 {
				t.Fatalf("part %d from %x: granted %v, from %x to %x", parts, from, r.Granted, r.From, r.Until)
			}
			told := 0
			for _, rec := range r.Records {
				if rec.Key[0] != 'd' {
					continue
				}
				name := string(rec.Key[21:])
				if hash := meta.NameCookie(name); names[name] || hash < r.From || hash >= r.Until {
					t.Fatalf("%s (%x) in the part from %x to %x, told before: %v", name, hash, r.From, r.Until, names[name])
				}
				names[name] = true
				told++
			}
			if told > 700 || told < 600 && r.Until != stored.AllNames {
				t.Fatalf("%d names in a part", told)
			}
			for _, ino := range r.Held[1:] {
				held[ino] = true
			}
			from = r.Until
		}
		if len(names) != files || len(held) != files {
			t.Fatalf("%d names and %d files of %d", len(names), len(held), files)
		}
	})
}

// A change that is put off again and again ends at its deadline, after few tries.
func TestParkedChangeReachesItsDeadline(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		a, b := newLeaser(t, l), newLeaser(t, l)
		a.mustTake(honeyant.RootIno)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		for seq := range uint64(10) {
			if _, _, err := l.DoLeased(ctx, meta.Call{Session: b.id, Seq: seq + 1, Op: create("f")}); errors.Is(err, honeyant.Unavailable) {
				return
			}
		}
		t.Error("it is still put off")
	})
}
