package metacache

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	keys "github.com/honeyant/honeyant/meta/record"
)

// An exclusive lease costs a request and may cost others a recall, so it is requested only where
// more changes are likely. That choice affects only speed. The installation affects safety: a grant
// is not used for an inode that this volume has changed at the leader since the request, has
// deleted, or is returning.

// taker decides which exclusive leases are worth having, requests them and installs them.
type taker struct {
	o        *Options
	journal  *journal
	held     *heldInodes
	cache    *cache
	usage    *usage
	returner *returner

	mu      *syncx.SpinMutex // the State's lock; guards refused, fragmented and removals
	refused RefusedLeases
	// Files whose lease comes without extents, and so is useless for commits.
	fragmented RefusedLeases
	removals   removalOrder // predicts which directory is removed next

	reserving syncx.Turn    // see reserveOnce
	taken     atomic.Uint64 // leases granted on request
}

const (
	reserveInodes = 4096 // numbers per request
	fewInodes     = 1024 // request more below this many
)

// refill reserves more inode numbers if few are left, and reports whether it got any.
func (tk *taker) refill(s *session.Session) bool {
	tk.mu.Lock()
	few := tk.held.owner == s && tk.held.shadow.Len() > 0 && tk.held.inodes.left() < fewInodes
	tk.mu.Unlock()
	return few && tk.reserve(tk.o.Context, s)
}

// reserveOnce is reserve for operations that lack inode numbers. They share one request.
func (tk *taker) reserveOnce(ctx context.Context, s *session.Session) bool {
	ctx, cancel := session.Within(ctx, tk.o.Deadline)
	defer cancel()
	if tk.reserving.Take(ctx) != nil {
		return false
	}
	defer tk.reserving.Give()
	return !tk.needsInodes(s) || tk.reserve(ctx, s)
}

func (tk *taker) reserve(ctx context.Context, s *session.Session) bool {
	ctx, cancel := session.Within(ctx, tk.o.Deadline)
	defer cancel()
	r, err := meta.Do(ctx, s.Meta, &meta.ReserveInodes{Count: reserveInodes})
	if err != nil {
		return false
	}
	tk.mu.Lock()
	defer tk.mu.Unlock()
	if tk.held.owner == s {
		tk.held.inodes.next = r.First
		tk.held.inodes.end = r.First + reserveInodes
		tk.held.inodes.ranges = append(tk.held.inodes.ranges, inodeRange{r.First, r.First + reserveInodes})
	}
	return true
}

// missingLease is what an operation lacks to run locally: the lease on an inode, more names of a
// held directory, or the leases on that directory's files.
type missingLease struct {
	evenIfOpen bool // on other machines
	ino        honeyant.Ino
	// The name needed from a held directory; names arrive in parts, in cookie order.
	name      string
	withFiles bool   // also take the leases on the files in that range
	from      uint64 // the cookie to start at
}

// maxTakes limits the lease requests for one operation.
const maxTakes = 6

// takeFor requests the inode numbers or exclusive leases that an operation lacks. It returns false
// if it got none and there is nothing else to try. Unless the caller is hurried, it leaves
// other machines their leases on directories.
func (tk *taker) takeFor(ctx context.Context, s *session.Session, op meta.Op, hurried bool) bool {
	l, ok := tk.missingForOp(s, op, hurried)
	if tk.needsInodes(s) {
		return tk.reserveOnce(ctx, s)
	}
	return ok && tk.takeMissing(ctx, s, l)
}

// hurried reports whether the caller's next change is worth a turn.
func (tk *taker) hurried(ctx context.Context, op meta.Op) bool {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	return tk.usage.paces.hurried(ThreadOf(ctx), InodeOf(op))
}

// TakeFile requests a file's lease if it is missing, and reports whether the file is then Private.
// A file with many extents loses the lease at each commit, which only the leader can evaluate.
func (tk *taker) TakeFile(ctx context.Context, s *session.Session, ino honeyant.Ino) bool {
	tk.mu.Lock()
	may := tk.held.leasesValid(s) && s.Unsettled.Load() == 0 && !tk.held.shadow.Has(ino) && tk.held.returning[ino] == 0 && tk.mayTake(ino)
	tk.mu.Unlock()
	if may {
		tk.takeMissing(ctx, s, missingLease{ino: ino})
	}
	return tk.held.Private(ino)
}

// TakeName requests the leases that the removal of a name would. The kernel runs one rename between
// directories at a time, so a program can overlap those requests only by asking beforehand.
func (tk *taker) TakeName(ctx context.Context, s *session.Session, dir honeyant.Ino, name string) {
	ctx, cancel := session.Within(ctx, tk.o.Deadline)
	defer cancel()
	op := &meta.Unlink{Volume: tk.o.Volume, Parent: dir, Name: name}
	for n := 0; n < maxTakes && s != nil && s.Exclusive && tk.takeFor(ctx, s, op, true); n++ {
	}
}

// takeMissing requests a missing lease, and reports whether the caller should try again. If another
// call is requesting leases on the same inode, it waits for that call and returns true.
func (tk *taker) takeMissing(ctx context.Context, s *session.Session, l missingLease) bool {
	done := make(chan struct{})
	tk.mu.Lock()
	underway := tk.held.taking[l.ino]
	if underway == nil {
		tk.held.taking[l.ino] = done
	}
	tk.mu.Unlock()
	if underway != nil {
		select {
		case <-underway:
			return true
		case <-ctx.Done():
			return false
		}
	}
	defer func() {
		tk.mu.Lock()
		delete(tk.held.taking, l.ino)
		tk.mu.Unlock()
		close(done)
	}()
	if l.name != "" {
		return tk.takeNames(ctx, s, l)
	}
	// If the directory itself is held, its files can be leased one by one.
	return tk.take(ctx, s, l) || l.withFiles && tk.held.Keeps(l.ino)
}

// takeNames fetches the names of a held directory, part by part, until l.name is covered. It gives
// up for a while if the names before that would take too much memory.
func (tk *taker) takeNames(ctx context.Context, s *session.Session, l missingLease) bool {
	for {
		tk.mu.Lock()
		held := tk.held.shadow.Holds(l.ino)
		l.from = tk.held.shadow.Until(l.ino)
		ahead, whole := tk.held.shadow.Ahead(l.ino, l.name)
		room := (tk.o.Memory - tk.held.shadow.Bytes()) / nameBytes
		// A program that removes files proceeds in order, and removed names take no memory. One
		// that creates files soon needs all names.
		fits := int64(whole) <= room/2 || l.withFiles && ahead <= takeChildren && room > takeChildren
		if held && ahead > 0 && !fits {
			tk.refused.GiveUp(l.ino)
		}
		tk.mu.Unlock()
		if held && ahead == 0 {
			return true
		}
		if !held || !fits || !tk.take(ctx, s, l) {
			return false
		}
	}
}

const (
	nameBytes    = 160  // approximate memory per name of a held directory
	takeChildren = 1024 // names per request if their files are leased too; the limit of one reply
)

// take requests a lease, or more names of a held directory. It returns false if that is refused.
//
// The leader's reply lacks the changes that are still in the journal. That is harmless, because
// only two things are installed. One is names beyond the known range, which no record involves. The
// other is files that this session did not hold at the leader, which no record can have deleted.
func (tk *taker) take(ctx context.Context, s *session.Session, l missingLease) bool {
	names := tk.o.TakeNames
	if l.withFiles {
		names = min(names, takeChildren)
	}
	tk.mu.Lock()
	open := l.evenIfOpen || tk.usage.of(l.ino).locking()
	held := tk.held.shadow.Holds(l.ino) && tk.held.shadow.IsDir(l.ino)
	tk.mu.Unlock()
	since, err := tk.awaitReturned(ctx, l.ino)
	if err != nil {
		return false
	}
	r, _, err := s.Leases.DoLeased(ctx, &meta.Take{Volume: tk.o.Volume, Ino: l.ino, Children: l.withFiles, From: l.from, Names: uint32(names), Open: open, Held: held}, meta.Want{Recalled: true})
	take, ok := r.(*meta.TakeReply)
	if err != nil || !ok {
		tk.noteAnswer(l.ino, false)
		return false
	}
	if take.Wanted {
		tk.mu.Lock()
		tk.usage.noteShared(l.ino) // before the lease is used
		tk.mu.Unlock()
	}
	got := take.Granted && tk.accept(s, take, since, func() bool {
		if held && !tk.held.shadow.Holds(l.ino) {
			return false
		}
		tk.usage.noteGrant(l.ino, len(take.Records))
		return tk.install(s, take)
	})
	if held && !tk.held.Holds(l.ino) {
		return true // its turn ended, which is not a refusal: try again
	}
	tk.noteAnswer(l.ino, got)
	return got
}

// accept handles a grant that was requested at generation since, and reports whether it gained
// anything. It calls install with mu held, unless the grant is out of date.
func (tk *taker) accept(s *session.Session, take *meta.TakeReply, since uint64, install func() bool) bool {
	granted := slices.Clone(take.Held)
	got := tk.cache.ifUnchanged(s, take.Held, since, func(but []honeyant.Ino) bool {
		take.Deny(but) // these are requested again, one by one
		return install()
	})
	tk.mu.Lock()
	defer tk.mu.Unlock()
	tk.returner.noteUnused(s, granted)
	if got {
		tk.taken.Add(uint64(len(take.Held)))
	}
	if got && !take.Complete {
		tk.fragmented.GiveUp(granted[0])
	}
	return got
}

// takeForLookup handles a lookup in a held directory that is being changed. It requests the leases
// on the file and its siblings. Otherwise the changes would have to be flushed before the leader
// could answer. Also, a program that walks the directory usually changes each file next, as rm -r
// does.
func (tk *taker) takeForLookup(ctx context.Context, s *session.Session, op meta.Op) bool {
	if l, ok := tk.missingInTurn(ctx, s, op); ok {
		return tk.takeMissing(ctx, s, l)
	}
	lookup, ok := op.(*meta.Lookup)
	if !ok {
		return false
	}
	l, ok := tk.missingForLookup(s, lookup)
	if !ok {
		return false
	}
	return tk.takeMissing(ctx, s, l)
}

// missingForLookup returns the lease that a lookup lacks, in a held directory that is being
// changed. ok is true if it may be requested now.
func (tk *taker) missingForLookup(s *session.Session, lookup *meta.Lookup) (l missingLease, ok bool) {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	dir := lookup.Parent
	if !tk.held.leasesValid(s) || s.Unsettled.Load() != 0 || tk.journal.pending[dir] == 0 && !tk.usage.of(dir).busy() || !tk.held.shadow.Holds(dir) {
		return missingLease{}, false
	}
	if !tk.held.shadow.Knows(dir, lookup.Name) {
		return missingLease{ino: dir, name: lookup.Name, withFiles: true}, tk.mayTake(dir)
	}
	child, kind, there := tk.held.shadow.Child(dir, lookup.Name)
	if !there || tk.held.shadow.Has(child) {
		return missingLease{}, false
	}
	if kind == honeyant.ModeDir {
		return missingLease{ino: child, withFiles: uint64(dir) == tk.removals.lastParent.Load()}, tk.mayTake(child)
	}
	return tk.childLease(dir, lookup.Name, child)
}

// childLease returns the request for a file's lease. It includes the files after it in the
// directory, which will be wanted soon, or all files if there are few. If such a request was
// refused recently, it asks for the file alone. mu is held.
func (tk *taker) childLease(dir honeyant.Ino, name string, child honeyant.Ino) (l missingLease, ok bool) {
	if tk.mayTake(dir) {
		l := missingLease{ino: dir, withFiles: true}
		if names := tk.held.shadow.Names(dir); names > takeChildren || names > takeChildren/2 && tk.held.shadow.Until(dir) != keys.AllNames {
			l.from = meta.NameCookie(name)
		}
		return l, true
	}
	return missingLease{ino: child}, tk.mayTake(child)
}

func (tk *taker) needsInodes(s *session.Session) bool {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	return tk.held.leasesValid(s) && tk.held.inodes.left() < 2
}

// missingForOp returns the first lease that an operation lacks. ok is true if it may be requested
// now.
func (tk *taker) missingForOp(s *session.Session, op meta.Op, hurried bool) (l missingLease, ok bool) {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	if !tk.held.leasesValid(s) || s.Unsettled.Load() != 0 {
		return missingLease{}, false
	}
	_, making := op.(*meta.Make)
	// A single commit is not worth a request, and returning a lease waits for commits.
	if commit, ok := op.(*meta.Commit); ok && !tk.held.shadow.Has(commit.Ino) &&
		(tk.held.returning[commit.Ino] > 0 || tk.held.taking[commit.Ino] != nil || !tk.fragmented.Over(commit.Ino) || !tk.refused.Again(commit.Ino)) {
		return missingLease{}, false
	}
	if !hurried && tk.usage.leaveNamesToLeader(op, tk.held.shadow.Holds) {
		return missingLease{}, false
	}
	for i, n := range namedBy(op) {
		if !tk.held.shadow.Has(n.ino) || n.name != "" && !tk.held.shadow.Holds(n.ino) {
			if u := tk.usage.of(n.ino); u.brief > 0 && tk.held.returning[n.ino] > 0 {
				u.brief = 0 // the turn ended too early
			}
			if tk.usage.leaveToLeader(n) {
				return missingLease{}, false
			}
			return missingLease{ino: n.ino, withFiles: removes(op, i)}, tk.mayTake(n.ino)
		}
		if n.name == "" {
			continue
		}
		if !tk.held.shadow.Knows(n.ino, n.name) {
			return missingLease{ino: n.ino, name: n.name, withFiles: !making}, tk.mayTake(n.ino)
		}
		if making {
			continue
		}
		child, kind, there := tk.held.shadow.Child(n.ino, n.name)
		if !there || tk.held.shadow.Has(child) {
			continue
		}
		if kind == honeyant.ModeDir {
			_, rmdir := op.(*meta.Rmdir)
			return missingLease{ino: child, withFiles: rmdir}, tk.mayTake(child)
		}
		return tk.childLease(n.ino, n.name, child)
	}
	return missingLease{}, false
}

// mayTake reports whether an inode's lease was not refused recently. mu is held.
func (tk *taker) mayTake(ino honeyant.Ino) bool { return tk.refused.Over(ino) }

// noteAnswer notes whether a lease was granted.
func (tk *taker) noteAnswer(ino honeyant.Ino, granted bool) {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	tk.refused.Answered(ino, granted)
}

// install starts using the granted leases that are not held yet, and reports whether it gained
// anything. mu is held.
func (tk *taker) install(s *session.Session, r *meta.TakeReply) bool {
	if !tk.held.leasesValid(s) {
		return false
	}
	for _, ino := range r.Held {
		// Refuse the grant if an inode is being returned, or was deleted locally meanwhile.
		if tk.held.returning[ino] > 0 || tk.journal.pending[ino] > 0 && !tk.held.shadow.Has(ino) {
			return false
		}
	}
	known := tk.held.shadow.Until(r.Held[0])
	fresh, err := tk.held.shadow.Take(r)
	if err != nil {
		tk.o.Log.Error("cannot use a lease that was granted", "error", err)
		return false
	}
	further := tk.held.shadow.Until(r.Held[0]) > known
	for _, ino := range fresh {
		tk.held.base[ino] = tk.held.shadow.Version(ino)
	}
	return further || len(fresh) > 0
}

// missingInTurn returns the lease to take for a read of a contested inode that this volume is busy
// changing. Another change will follow, and asking the leader would cost as much as taking the
// lease.
func (tk *taker) missingInTurn(ctx context.Context, s *session.Session, op meta.Op) (l missingLease, ok bool) {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	if !tk.usage.contested || !tk.held.leasesValid(s) || s.Unsettled.Load() != 0 {
		return missingLease{}, false
	}
	worthTurn := func(ino honeyant.Ino) bool {
		return !tk.usage.of(ino).leased || tk.usage.paces.hurried(ThreadOf(ctx), ino)
	}
	for _, n := range namedBy(op) {
		child, _, _ := tk.held.shadow.Child(n.ino, n.name)
		if dir := tk.cache.inodes[n.ino]; child == 0 && dir != nil {
			child = dir.entries[n.name].ino
		}
		switch c := tk.usage.of(child); {
		case tk.usage.of(n.ino).changing() && !tk.held.shadow.Holds(n.ino) && tk.mayTake(n.ino) && worthTurn(n.ino):
			return missingLease{ino: n.ino, withFiles: tk.usage.of(n.ino).withFiles}, true
		case (c.changing() && worthTurn(child) || c.locking() || c.appending()) && !tk.held.shadow.Holds(child) && tk.mayTake(child):
			return missingLease{ino: child, withFiles: c.withFiles}, true
		}
	}
	return missingLease{}, false
}

// awaitReturned waits while an inode's lease is being returned, since a grant in that time would be
// void. It gives up after turnMost: the return may be waiting for the caller, who holds the file's
// write lock.
func (tk *taker) awaitReturned(ctx context.Context, ino honeyant.Ino) (generation uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, turnMost)
	defer cancel()
	for {
		tk.mu.Lock()
		returning, generation := tk.held.returning[ino] > 0, tk.cache.gen
		changed := tk.journal.whenChanged(returning)
		tk.mu.Unlock()
		if !returning {
			return generation, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
}

// crowded reports whether another machine has just wanted a directory in which op changes a name.
func (tk *taker) crowded(op meta.Op) bool {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	return slices.ContainsFunc(namedBy(op), func(n named) bool { return n.name != "" && time.Since(tk.usage.of(n.ino).wanted) < crowdedFor })
}

// TakePrivate requests a file's exclusive lease, and reports whether no other machine can have the
// file open then, not even a silent one. The leader first recalls the leases that stand for opens.
func (tk *taker) TakePrivate(ctx context.Context, s *session.Session, ino honeyant.Ino) bool {
	alone := func() bool {
		tk.mu.Lock()
		defer tk.mu.Unlock()
		return tk.held.leasesValid(s) && tk.held.shadow.Holds(ino) && !tk.held.shadow.Shared(ino)
	}
	return alone() || s.Exclusive && tk.takeMissing(ctx, s, missingLease{ino: ino}) && alone()
}

// TakeShared requests a file's exclusive lease anew, even if other machines have it open. used
// reports whether one of them does, other than a silent one. Without a grant, known is false, and
// used is what an earlier grant has told.
func (tk *taker) TakeShared(ctx context.Context, s *session.Session, ino honeyant.Ino) (used, known bool) {
	look := func() (used, held bool) {
		tk.mu.Lock()
		defer tk.mu.Unlock()
		held = tk.held.leasesValid(s) && tk.held.shadow.Holds(ino)
		return held && tk.held.shadow.UsedElsewhere(ino), held
	}
	before, held := look()
	if held && !before || !s.Exclusive {
		return false, held
	}
	if held { // only the next grant can tell whether they have closed it
		tk.returner.startReturn(s, []lease.OpenFile{{Volume: tk.o.Volume, Ino: ino}})
	}
	tk.takeMissing(ctx, s, missingLease{ino: ino, evenIfOpen: true})
	used, known = look()
	return used || !known && before, known
}
