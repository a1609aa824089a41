package locks

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// A Session owns locks, which end with it unless Pass moves them. It must be comparable.
type Session interface {
	meta.Doer
	ID() honeyant.SessionID
}

// Options configure a Table.
type Options struct {
	Volume honeyant.VolumeID
	// Live returns the current session, and may wait for one.
	Live func(ctx context.Context) (Session, error)
	// Exclusive reports whether an inode is held exclusively and is not being returned.
	Exclusive func(ino honeyant.Ino) bool
	// Held reports whether an inode's exclusive lease has not been returned yet.
	Held func(ino honeyant.Ino) bool
	// Commit commits what was written to a file.
	Commit func(ctx context.Context, ino honeyant.Ino) error
	// BeforeRelease is called with the file whose lock is about to be freed. May be nil.
	BeforeRelease func(ctx context.Context, ino honeyant.Ino) error
	// WriteBack writes back and drops the mapped pages of a file. With compare, other machines may
	// write other parts of them until the next call. May be nil.
	WriteBack func(ctx context.Context, ino honeyant.Ino, compare bool) error
	// BeforeResume is called before ResumeAll corrects the leader's locks on a file, and may wait
	// for lock calls. It fails only when ctx ends. May be nil.
	BeforeResume func(ctx context.Context, ino honeyant.Ino) error
	// Granted is called when the leader has granted a lock or a delegation. May be nil.
	Granted func()
	// Changed receives an inode's locks after each change. It may be nil, and may be called with a
	// lock held. A list that is empty but not nil means that the leader may have a delegation: a
	// later process must call Resume for it.
	Changed func(ino honeyant.Ino, list filelock.List)
	// Agreed is called after Changed if the leader has exactly these locks. It may be nil.
	Agreed func(ino honeyant.Ino, list filelock.List)
	// WorthKeeping reports whether a file's delegation should outlive its lease. It may be nil.
	WorthKeeping func(ino honeyant.Ino) bool
	// AwaitNoRival returns true after about a second in which no other machine had or wanted a lock
	// on a file, and otherwise false at once. It is needed with WorthKeeping.
	AwaitNoRival func(ctx context.Context, ino honeyant.Ino) bool
	// Start runs a function in the background until its context ends. It is called with a lock
	// held.
	Start    func(func(ctx context.Context))
	Deadline time.Duration // for sending one inode's locks in the background
	Log      *slog.Logger
}

var errTaken = errors.New("another session was granted a lock that is held here")

const (
	maxDelegations  = 1024              // beyond this many, each lock is requested from the leader
	checkEvery      = time.Second       // interval for retrying locks that the leader lacks
	parallelReturns = meta.MaxSlots / 2 // inodes whose locks are sent concurrently
)

// Table holds the locks of a volume's programs. It is safe for concurrent use.
type Table struct {
	o Options

	mu          sync.Mutex // guards what follows
	files       map[honeyant.Ino]*file
	forfeited   map[honeyant.Ino]filelock.List // see Forfeit
	delegations int
	kept        int  // see keep.go
	leaving     bool // see Leave
	left        bool // Leave has returned
	watch       bool // retryReports is running
}

// file is an inode with locks, or with a delegation.
type file struct {
	ino   honeyant.Ino
	users int           // guarded by Table.mu
	turn  syncx.Turn    // held to query or change its locks
	heir  Session       // guarded by Table.mu; see heir.go
	owed  filelock.List // guarded by Table.mu: unlocks that got no turn or no session

	// Writers hold both turn and Table.mu, so readers need only one.
	session   Session
	list      filelock.List // the programs' locks; the leader has the same unless delegated or unsure
	delegated bool          // the leader has the delegation
	// A reply is missing: the leader may have the delegation, or locks that are not in list.
	unsure bool
	// The leader is being told of an unlock. A later process must check that it arrived.
	unlocking bool
	released  filelock.List // list as it was before that unlock
	// As unsure, but from an earlier process. Returning a lease does not wait for these, since
	// there may be very many. The next enter makes it unsure.
	inherited bool

	// Guarded by turn; see pages.go.
	written  atomic.Bool // a program has had a write lock since the pages were written back
	compares bool        // as last told to Options.WriteBack
	loosened bool        // a write lock has ended since then

	keeping
}

// New makes a Table without locks.
func New(o Options) *Table {
	return &Table{o: o, files: map[honeyant.Ino]*file{}, forfeited: map[honeyant.Ino]filelock.List{}}
}

// Lock takes a lock or changes its type. It does not wait: granted is false if another owner's lock
// conflicts. After an error, the owner has at most a read lock in the requested range.
func (t *Table) Lock(ctx context.Context, ino honeyant.Ino, want filelock.Lock) (granted bool, err error) {
	r, err := t.Try(ctx, nil, ino, want)
	return r.Granted, err
}

// Try is Lock, but also returns a conflicting lock. If s is not nil, it grants nothing under a
// later session: the end of s may have fenced the caller.
func (t *Table) Try(ctx context.Context, s Session, ino honeyant.Ino, want filelock.Lock) (reply meta.LockReply, err error) {
	f, err := t.enter(ctx, ino)
	if err != nil {
		return reply, err
	}
	defer t.leave(f)
	if s != nil && s != f.session {
		return reply, honeyant.E("locks.Try", honeyant.Fenced, "", nil)
	}
	err = t.settle(ctx, f, want, true)
	f.loosened = f.loosened || weakens(f.list, want)
	if err == nil && !f.delegated && weakens(f.list, want) {
		err = t.beforeRelease(ctx, f)
	}
	if err == nil && !f.delegated {
		r, e := meta.Do(ctx, f.session, &meta.Lock{Volume: t.o.Volume, Ino: ino, Lock: want})
		if e == nil && !r.Granted {
			return *r, nil
		}
		err = e
		t.arrived()
	}
	t.change(f, func() {
		if err != nil {
			f.list.Weaken(f.session.ID(), want)
			t.markUnsure(f)
			return
		}
		reply.Conflict, reply.Granted, err = f.list.Lock(f.session.ID(), want)
		f.postpone(restTime)
		if sharesPages(f.list) && t.o.WorthKeeping != nil {
			t.startWatch()
		}
	})
	if reply.Granted {
		t.afterGrant(ctx, f, want)
	}
	return reply, err
}

// Unlock releases the owner's locks in a range. If it cannot reach the leader, it returns an error
// and the leader is updated later.
func (t *Table) Unlock(ctx context.Context, ino honeyant.Ino, give filelock.Lock) error {
	f, err := t.enter(ctx, ino)
	if err != nil {
		t.owe(ino, give)
		return err
	}
	defer t.leave(f)
	changed, kept := false, t.onlyKept(f)
	f.loosened = f.loosened || writeLocked(f.list, give)
	defer t.forgetReleased(f)
	t.change(f, func() {
		if !f.delegated {
			f.released = slices.Clone(f.list)
		}
		changed, err = f.list.Unlock(f.session.ID(), give)
		f.unlocking = changed && !f.delegated && !f.unsure
		if changed {
			f.postpone(restTime)
		}
	})
	if f.unlocking {
		defer t.change(f, func() { f.unlocking = false })
	}
	switch {
	case changed && kept:
		return t.swap(ctx, f, false)
	case err != nil || !f.unsure && (f.delegated || !changed):
		return err
	case f.unsure:
		return t.swap(ctx, f, false)
	}
	err = t.beforeRelease(ctx, f)
	if err == nil {
		_, err = meta.Do(ctx, f.session, &meta.Unlock{Volume: t.o.Volume, Ino: ino, Lock: give})
	}
	if err != nil {
		t.change(f, func() { t.markUnsure(f) })
	}
	return err
}

// Get reports whether a lock would be granted and, if not, returns a conflicting lock. If known is
// false, the caller must ask the leader.
func (t *Table) Get(ctx context.Context, ino honeyant.Ino, want filelock.Lock) (r meta.LockReply, known bool, err error) {
	f, err := t.enter(ctx, ino)
	if err != nil {
		return r, false, err
	}
	defer t.leave(f)
	if err := t.settle(ctx, f, want, false); err != nil || !f.delegated {
		return r, false, err
	}
	conflict, there, err := f.list.Conflict(f.session.ID(), want)
	return meta.LockReply{Granted: !there, Conflict: conflict}, true, err
}

// Return replaces the delegations on inos with the real locks. It first commits what was written
// under them. Failures are retried in the background. For exceptions, see keep.go.
func (t *Table) Return(ctx context.Context, inos []honeyant.Ino) {
	inos = slices.DeleteFunc(slices.Clone(inos), func(ino honeyant.Ino) bool { return !t.has(ino) })
	t.returnWhile(ctx, inos, t.returnOrKeep, func() bool { return true })
}

// returnWhile calls one for the inodes, as long as more returns true.
func (t *Table) returnWhile(ctx context.Context, inos []honeyant.Ino, one func(context.Context, honeyant.Ino) error, more func() bool) {
	var group errgroup.Group
	group.SetLimit(parallelReturns)
	for _, ino := range inos {
		if ctx.Err() != nil || !more() {
			break
		}
		group.Go(func() error { return one(ctx, ino) })
	}
	if err := group.Wait(); err != nil {
		t.o.Log.Warn("cannot report locks to the leader yet", "error", err)
	}
}

// Any reports whether Return would send anything for these inodes.
func (t *Table) Any(inos []honeyant.Ino) bool { return slices.ContainsFunc(inos, t.has) }

// ReturnAll is Return for all inodes, without exceptions.
func (t *Table) ReturnAll(ctx context.Context) {
	t.mu.Lock()
	inos := t.unreported()
	t.mu.Unlock()
	t.returnWhile(ctx, inos, t.returnOne, func() bool { return true })
}

func (t *Table) returnOne(ctx context.Context, ino honeyant.Ino) error {
	return t.returnUnless(ctx, ino, func(*file) bool { return false })
}

func (t *Table) returnUnless(ctx context.Context, ino honeyant.Ino, keeps func(*file) bool) error {
	ctx, cancel := context.WithTimeout(ctx, t.o.Deadline)
	defer cancel()
	f, err := t.enter(ctx, ino)
	if err != nil {
		return err
	}
	defer t.leave(f)
	if !f.delegated && !f.unsure || f.written.Load() && t.hasLeft() {
		return nil
	}
	if keeps(f) {
		return t.storeLoosened(ctx, f)
	}
	if err := t.o.Commit(ctx, ino); err != nil {
		return err
	}
	return t.swap(ctx, f, false)
}

// has reports whether the leader's locks on an inode may differ from the real ones.
func (t *Table) has(ino honeyant.Ino) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.files[ino]
	return f != nil && (f.delegated || f.unsure || len(f.owed) > 0)
}

// unreported lists the inodes for which has is true. t.mu is held.
func (t *Table) unreported() (inos []honeyant.Ino) {
	for ino, f := range t.files {
		if f.delegated || f.unsure || len(f.owed) > 0 {
			inos = append(inos, ino)
		}
	}
	return inos
}

// retryReports periodically sends the leader the locks on files that are no longer held, in case
// Return failed. It also finds the locks that have come to rest. It ends when no file is
// delegated, unsure or twinned.
func (t *Table) retryReports(ctx context.Context) {
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		t.mu.Lock()
		inos, twinned := t.unreported(), t.twinned()
		busy := len(inos)+len(twinned) > 0
		t.watch = busy
		t.mu.Unlock()
		if !busy {
			return
		}
		for _, f := range twinned {
			t.startKeeping(f)
		}
		t.Return(ctx, slices.DeleteFunc(inos, t.o.Held))
	}
}

// Of returns the locks that programs have under a session.
func (t *Table) Of(s Session) map[honeyant.Ino]filelock.List {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := map[honeyant.Ino]filelock.List{}
	for ino, f := range t.files {
		if f.owner() == s && len(f.list) > 0 {
			all[ino] = slices.Clone(f.list)
		}
	}
	return all
}

// Files returns the files on which the leader may have locks of a session. That includes locks
// that programs have released without its knowledge.
func (t *Table) Files(s Session) map[honeyant.Ino]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := map[honeyant.Ino]bool{}
	for ino, f := range t.files {
		if f.owner() == s && f.resumable() != nil {
			all[ino] = true
		}
	}
	return all
}

// Own returns the locks that the owner of like has in its range.
func (t *Table) Own(ino honeyant.Ino, like filelock.Lock) (own filelock.List) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.files[ino]; f != nil {
		for _, l := range f.list {
			if l.Kind == like.Kind && l.Owner == like.Owner && l.Overlaps(&like) {
				own = append(own, l)
			}
		}
	}
	return own
}

// Conflict returns a lock of this machine that is in the way of want.
func (t *Table) Conflict(ino honeyant.Ino, want filelock.Lock) (conflict filelock.Lock, there bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.files[ino]; f != nil && f.session != nil {
		return f.list.Conflict(f.session.ID(), want)
	}
	return filelock.List{}.Conflict(0, want)
}

// Abandon drops the locks of a dead session, and returns the inodes that had any.
func (t *Table) Abandon(s Session) (lost map[honeyant.Ino]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	lost = map[honeyant.Ino]bool{}
	for ino, f := range t.files {
		if f.owner() != s {
			continue
		}
		if len(f.list) > 0 {
			lost[ino] = true
		}
		if f.resumable() != nil {
			t.notify(ino, nil)
		}
		if f.users == 0 { // otherwise the next enter resets it
			t.setDelegated(f, false)
			delete(t.files, ino)
		}
	}
	return lost
}

// enter takes an inode's turn. It puts the file under the live session.
func (t *Table) enter(ctx context.Context, ino honeyant.Ino) (*file, error) {
	t.mu.Lock()
	f := t.files[ino]
	if f == nil {
		f = &file{ino: ino, turn: syncx.New(1)}
		t.files[ino] = f
	}
	f.users++
	t.mu.Unlock()
	if err := f.turn.Take(ctx); err != nil {
		t.forget(f)
		return nil, err
	}
	s, err := t.o.Live(ctx)
	if err != nil {
		t.leave(f)
		return nil, err
	}
	if f.session != s {
		t.change(f, func() { t.changeSession(f, s) })
	}
	if f.inherited {
		t.change(f, func() {
			f.inherited = false
			t.markUnsure(f)
		})
	}
	t.unlockOwed(f)
	return f, nil
}

func (t *Table) leave(f *file) {
	f.turn.Give()
	t.forget(f)
}

// forget drops a reference to f, and removes f if it has no state left.
func (t *Table) forget(f *file) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f.users--; f.users == 0 && f.resumable() == nil {
		delete(t.files, f.ino)
	}
}

// change runs do under t.mu and reports the new locks. The caller holds f's turn.
func (t *Table) change(f *file, do func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	had := f.resumable() != nil
	if do(); had || f.resumable() != nil {
		t.notify(f.ino, f.resumable())
	}
	if len(f.list) > 0 && !f.differs() && t.o.Agreed != nil {
		t.o.Agreed(f.ino, f.owned())
	}
}

// differs reports whether the leader may have other locks than list. Table.mu is held.
func (f *file) differs() bool { return f.delegated || f.unsure || f.unlocking || f.inherited }

// resumable returns what Options.Changed is told about f. Table.mu is held.
func (f *file) resumable() filelock.List {
	switch {
	case len(f.list) > 0:
		return f.owned()
	case f.differs():
		return filelock.List{}
	}
	return nil
}

func (t *Table) notify(ino honeyant.Ino, list filelock.List) {
	if t.o.Changed != nil {
		t.o.Changed(ino, list)
	}
}

// Forfeit keeps lost locks whose programs may not be fenced yet.
func (t *Table) Forfeit(ino honeyant.Ino, list filelock.List) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forfeited[ino] = list
	t.notify(ino, list)
}

// Forfeited returns the locks that Forfeit keeps.
func (t *Table) Forfeited() map[honeyant.Ino]filelock.List {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.forfeited)
}

// ForgetForfeited tells Options.Changed that the forfeited locks are gone. Until then, a later
// process would find them again and fence their programs.
func (t *Table) ForgetForfeited() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ino := range t.forfeited {
		if f := t.files[ino]; f == nil {
			t.notify(ino, nil)
		} else {
			t.notify(ino, f.resumable())
		}
	}
	clear(t.forfeited)
}

// settle brings the leader and the table into agreement before a lock is taken or tested. It uses a
// delegation if the inode is held exclusively, and either has one already or is about to be locked.
// Locks of NFS clients are never delegated: the leader must know each, to keep it if this node
// dies.
func (t *Table) settle(ctx context.Context, f *file, want filelock.Lock, taking bool) error {
	lend := (f.delegated || taking && t.mayDelegate()) && t.o.Exclusive(f.ino) &&
		!(taking && want.OfClient()) && !slices.ContainsFunc(f.list, filelock.Lock.OfClient)
	if lend == f.delegated && !f.unsure {
		return nil
	}
	return t.swap(ctx, f, lend)
}

func (t *Table) mayDelegate() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.leaving && t.delegations < maxDelegations
}

// swap gives the leader the delegation if lend is set, and otherwise the real locks.
func (t *Table) swap(ctx context.Context, f *file, lend bool) error {
	list, was := f.list, f.unsure
	if lend {
		list = meta.Delegation()
	} else if err := t.beforeRelease(ctx, f); err != nil {
		return err
	}
	t.change(f, func() { t.markUnsure(f) })
	r, err := meta.Do(ctx, f.session, &meta.SwapLocks{Volume: t.o.Volume, Ino: f.ino, Locks: list})
	if err != nil {
		return err
	}
	if lend && r.Granted {
		t.arrived()
	}
	t.change(f, func() {
		f.unsure = was && !r.Granted
		t.setDelegated(f, lend && r.Granted)
		if !r.Granted && !lend {
			f.list, err = nil, honeyant.E("locks.Return", honeyant.Internal, "", errTaken)
		}
	})
	return err
}

// setDelegated records whether the leader has a delegation. t.mu is held.
func (t *Table) setDelegated(f *file, lent bool) {
	switch {
	case lent && !f.delegated:
		t.delegations++
	case !lent && f.delegated:
		t.delegations--
	}
	f.delegated = lent
}

// markUnsure records that the leader's locks may differ from the local ones, and starts
// retryReports. t.mu is held.
func (t *Table) markUnsure(f *file) {
	f.unsure = true
	t.startWatch()
}

// startWatch starts retryReports, unless it runs. t.mu is held.
func (t *Table) startWatch() {
	if !t.watch {
		t.watch = true
		t.o.Start(t.retryReports)
	}
}
