package metacache

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// State is what a volume has cached and changed under its session's leases. It routes each
// operation to the part that can answer it. It is safe for concurrent use.
type State struct {
	o  *Options
	mu *syncx.SpinMutex // the one lock of all parts; held for microseconds

	// Each part uses only those above it. Embedding exports their exported methods.
	usage *usage
	runs  runs
	batches
	*watchers
	*requests
	*journal
	*heldInodes
	*cache
	*leaseView
	prefetcher *prefetcher
	tree       *treePrefetcher
	*siblingPrefetcher
	*returner
	*taker
	*flusher
	*applier

	unlocked  unlockedFiles
	inherited handover.Journal // of an earlier process, until a session adopts it; guarded by mu
}

// New returns a State without leases. Call Adopt with a session, and then Run.
func New(options Options) *State {
	o, mu := &options, new(syncx.SpinMutex)
	ws := new(watchers)
	q := new(requests)
	us := new(usage)
	j := newJournal(o, mu)
	h := newHoldings(o, j)
	n := newCache(o, h, ws, q, us)
	rt := &returner{o: o, mu: mu, journal: j, held: h, cache: n, watchers: ws, usage: us, deleted: map[*session.Session][]honeyant.Ino{}}
	ev := &evictor{o: o, mu: mu, journal: j, held: h, cache: n, watchers: ws, returner: rt, running: syncx.New(1)}
	tk := &taker{o: o, mu: mu, journal: j, held: h, cache: n, usage: us, returner: rt, reserving: syncx.New(1)}
	fl := &flusher{o: o, mu: mu, journal: j, requests: q, held: h, cache: n, usage: us, returner: rt, evictor: ev, taker: tk, sending: syncx.New(1)}
	tree := &treePrefetcher{o: o, mu: mu, cache: n, treePages: syncx.New(treePagesAtOnce)}
	st := &State{
		o: o, mu: mu, usage: us, watchers: ws, requests: q, journal: j, heldInodes: h, cache: n, returner: rt, taker: tk, flusher: fl,
		siblingPrefetcher: &siblingPrefetcher{mu: mu, cache: n},
		leaseView:         &leaseView{mu: mu, held: h, cache: n},
		prefetcher:        &prefetcher{mu: mu, held: h, cache: n, tree: tree, pageCached: o.Files.PageCached},
		tree:              tree,
		applier:           &applier{o: o, mu: mu, journal: j, requests: q, held: h, watchers: ws, usage: us, taker: tk, flusher: fl},
	}
	left := handover.Take(&o.Left, o.Ledger)
	st.inherited = left.Journal
	for _, dir := range left.Revived {
		fl.revivals.dirs.Store(dir, nil)
	}
	st.requests.resume(o.Ledger, left.Requests)
	st.flusher.discard()
	st.journal.notes.ledger = o.Ledger // set after clear, so that Adopt finds its notes
	return st
}

// Adopt switches to the leases of session s, if it supports leases. What is left of an expired
// session's journal is flushed under s.
func (st *State) Adopt(s *session.Session) {
	leased, ok := s.Meta.(session.Leased)
	if !ok {
		return
	}
	s.Leases = leased
	s.Exclusive = !st.o.NoExclusive
	st.cache.adopt(s)
	st.DoubtLocks()
	st.mu.Lock()
	left := st.inherited
	st.inherited = handover.Journal{Base: map[honeyant.Ino]uint64{}}
	records := recordsOf(left.Changes)
	if left.Err != nil {
		st.o.Log.Error("changes of the last daemon cannot be read: they are lost", "error", left.Err)
	}
	carried := s.Exclusive && len(st.journal.records) > 0
	if carried {
		st.flusher.carry()
	} else {
		st.journal.notes.ledger = nil
		st.flusher.discard()
		st.journal.notes.ledger = st.o.Ledger
	}
	st.heldInodes.inodes = reservedInodes{}
	st.heldInodes.owner = nil
	if s.Exclusive {
		st.heldInodes.owner = s
	}
	if s.Exclusive && s.Resumed() && left.Err == nil {
		st.resume(s, &left, records)
		records = nil
	} else if !carried {
		st.journal.notes.clear()
	}
	st.mu.Unlock()
	if len(records) > 0 {
		st.flusher.tellLost(records, errOver)
	}
	if s.Exclusive {
		leased.WatchExclusive(meta.ExclusiveHandler{
			Recall: func(files []lease.OpenFile) {
				st.returner.recalls.Add(uint64(len(files)))
				st.returner.recalled(s, files)
			},
			Read: st.heldInodes.noteRead,
			Held: func() []lease.ReclaimedFile {
				st.DoubtLocks()
				return st.returner.leasesToReassert(s)
			},
			Lost: func(files []lease.OpenFile) { st.returner.lostLeases(s, files) },
		})
	}
	if p, ok := leased.(interface{ WatchPatches(metaclient.PatchFunc) }); ok {
		p.WatchPatches(st.cache.patch)
	}
	if e, ok := leased.(interface{ WatchExpiry(func()) }); ok {
		e.WatchExpiry(st.watchers.expire)
	}
	leased.Watch(st.forget)
}

// resume takes over an earlier process's journal under the same session, and starts flushing it.
// The notes stay in the ledger, except those of acknowledged records. mu is held.
func (st *State) resume(s *session.Session, l *handover.Journal, records []*record) {
	j := st.journal
	st.heldInodes.base = l.Base
	j.made = l.Done
	j.done = l.Done
	var inos []honeyant.Ino
	for _, r := range records {
		j.count(r.touched, 1)
		for _, t := range r.touched {
			j.notes.rests[t.Ino]++
			inos = append(inos, t.Ino)
		}
		if op, ok := r.rec.Op.(*meta.Commit); ok {
			for i := range op.Chunks {
				r.chunks = append(r.chunks, op.Chunks[i].ID)
				if op.Chunks[i].ID.Session() == s.Meta.ID() { // else it is an expired session's
					s.Chunks.Keep(op.Chunks[i].ID.Counter())
				}
			}
		}
		j.records = append(j.records, r)
		j.bytes += r.bytes
		j.made = r.seq
	}
	for ino := range j.notes.rests {
		if version, ok := st.heldInodes.base[ino]; ok {
			j.notes.write().Base(ino, version)
		}
	}
	for _, seq := range l.Applied {
		j.notes.write().DropChange(seq)
	}
	if len(j.records) == 0 {
		return
	}
	j.wanted = j.made
	j.inherited = true
	j.setOldest(j.records[0].at)
	j.sent = int(l.Flush.Changes)
	j.resend = j.sent
	j.findPasses()
	st.returner.noteUnused(s, inos) // only the journal needs these leases
	st.journal.wakeFlusher()
}

// Do runs an operation under a session. It runs locally if the held leases cover it.
func (st *State) Do(ctx context.Context, s *session.Session, op meta.Op) (meta.Reply, error) {
	defer st.notePace(ctx, op, time.Now())
	if s.Exclusive && mayLock(op) {
		return st.changeName(ctx, s, op)
	}
	if r, done, err := st.applier.Apply(ctx, s, op); done {
		return r, err
	}
	return st.Request(ctx, s, op)
}

// notePace tells paces of an operation, unless it is another kind that was answered at once.
func (st *State) notePace(ctx context.Context, op meta.Op, began time.Time) {
	if changesName(op) || time.Since(began) >= time.Millisecond {
		st.mu.Lock()
		defer st.mu.Unlock()
		st.usage.paces.note(ThreadOf(ctx), op, began)
	}
}

// Request runs an operation that the held leases do not cover. It takes more leases if that is
// worthwhile. Otherwise it serves a read from the cache, or calls the leader.
func (st *State) Request(ctx context.Context, s *session.Session, op meta.Op) (meta.Reply, error) {
	if s.Leases == nil {
		return s.Meta.Do(ctx, op)
	}
	if op, ok := op.(*meta.GetLock); ok {
		return st.testLock(ctx, s, op)
	}
	if r, done, err := st.applier.takeAndApply(ctx, s, op); done {
		return r, err
	}
	if !meta.ReadOnly(op) {
		return st.change(ctx, s, op)
	}
	if err := st.heldInodes.prepareRead(ctx, op); err != nil {
		return nil, err
	}
	if !cacheable(op) {
		return s.Meta.Do(ctx, op)
	}
	if r, err, ok := st.cached(ctx, s, op); ok {
		return r, err
	}
	return st.read(ctx, s, op)
}

// change sends a change to the leader, after flushing and dropping all that it may touch.
func (st *State) change(ctx context.Context, s *session.Session, op meta.Op) (meta.Reply, error) {
	if !s.Exclusive {
		return st.cache.change(ctx, s, op, nil)
	}
	inos, err := st.prepareChange(ctx, s, op)
	defer st.endChange(op, inos)
	if err == nil { // the flush may have found that its program has lost a name
		err = st.o.refuseLoser(op, st.applier.authorsOf(ctx, op))
	}
	if err != nil {
		return nil, err
	}
	since := st.cache.Generation()
	r, err := st.cache.change(ctx, s, op, inos)
	if made, ok := r.(*meta.EntryReply); ok && made.Taken != nil && made.Taken.Granted {
		st.taker.accept(s, made.Taken, since, func() bool { return st.taker.install(s, made.Taken) })
	}
	return r, err
}

// cached serves a read from the cache, possibly after prefetching a page. ok is false on a miss.
func (st *State) cached(ctx context.Context, s *session.Session, op meta.Op) (r meta.Reply, err error, ok bool) {
	r, err, ok = st.cache.answer(s, op)
	if !ok {
		r, err, ok = st.cache.answerAfterPatch(ctx, s, op)
	}
	if !ok && st.prefetcher.prefetch(ctx, s, op) {
		r, err, ok = st.cache.answerAfterPatch(ctx, s, op)
	}
	if ok {
		st.cache.hits.Add(1)
		return r, err, true
	}
	if x, is := op.(*meta.GetXattr); is && st.lacksXattr(ctx, s, x) {
		return nil, honeyant.E("meta.GetXattr", honeyant.NoAttr, x.Name, nil), true
	}
	return nil, nil, false
}

// lacksXattr reports whether an extended attribute is known not to exist. It lists all names to
// find out: usually there are none, and programs such as ls -l ask for others next.
func (st *State) lacksXattr(ctx context.Context, s *session.Session, op *meta.GetXattr) bool {
	if !listable(op.Name) {
		return false
	}
	r, err := st.Do(ctx, s, &meta.ListXattr{Volume: op.Volume, Ino: op.Ino})
	list, ok := r.(*meta.XattrListReply)
	return err == nil && ok && !slices.Contains(list.Names, op.Name)
}

// read sends a read to the leader and caches the reply. If the reply may predate local changes, it
// flushes them and asks once more.
func (st *State) read(ctx context.Context, s *session.Session, asked meta.Op) (meta.Reply, error) {
	st.cache.misses.Add(1)
	op := st.prefetcher.withAttributes(asked)
	for again := false; ; again = true {
		since := st.cache.Generation()
		began := time.Now()
		r, held, err := s.Leases.DoLeased(ctx, withXattrs(op), meta.Want{})
		st.tree.noteMiss(s, op, began)
		st.cache.learn(s, op, r, err, held, since)
		st.prefetcher.noteAttributes(asked, op, r, err)
		if err != nil {
			return r, err
		}
		if behind := st.heldInodes.overlay(r); again || !behind && !st.cache.overtaken(r, since) {
			return r, nil
		}
		if err := st.journal.Flush(ctx); err != nil {
			return nil, err
		}
	}
}

// Distrust stops answering for an inode from local state. The next change of it at the leader
// drops that state.
func (st *State) Distrust(ino honeyant.Ino) {
	st.cache.handOver(func() []honeyant.Ino {
		st.heldInodes.shadow.Leave(ino)
		return []honeyant.Ino{ino}
	})
}

// Yield lets other goroutines take the lock first. It is for callers that take it repeatedly.
func (st *State) Yield() { st.mu.Yield() }

// changeName is Do for an operation that may act as a lock (mayLock).
func (st *State) changeName(ctx context.Context, s *session.Session, op meta.Op) (r meta.Reply, err error) {
	if r, done, err := st.applier.finishPut(ctx, s, op); done {
		return r, err
	}
	thread := ThreadOf(ctx)
	w := st.runs.waitingOf(thread, op)
	// One such call may take a lock while another program unpacks an archive.
	unknown, _ := ctx.Value(fence.UnknownThreadKey{}).(bool)
	if unknown && w == ifShared {
		w = always
	}
	batch := st.batches.kindOf(thread, op)
	batched := batch != NoBatch
	if batched {
		w = never
		defer st.batches.SetBatch(thread, batch) // its thread was not idle, however long this takes
	}
	r, done, err := st.applier.apply(ctx, s, op, w)
	quick := !done && st.taker.hurried(ctx, op)
	// A change that does not wait gains by a turn, unless it is slow and must recall others for it.
	worthTurn := func() bool {
		return !st.taker.crowded(op) || (quick || st.heldInodes.Holds(InodeOf(op))) && (batched || st.lazy(op))
	}
	// One that waits for its commit anyway leaves the others their caches, however quick it is.
	hurried := w == never || quick && !st.waitsForOthers(op)
	for n := 0; n < maxTakes && !done && worthTurn() && st.taker.takeFor(ctx, s, op, hurried); n++ {
		r, done, err = st.applier.apply(ctx, s, op, w)
	}
	if !done {
		r, err = st.change(ctx, s, op)
	}
	if err == nil && !unknown {
		st.runs.note(thread, op)
	}
	return r, err
}

// Waits reports whether a change of names would wait for the leader if it were made now.
func (st *State) Waits(ctx context.Context, op meta.Op) bool {
	unknown, _ := ctx.Value(fence.UnknownThreadKey{}).(bool)
	bulk := !unknown && st.runs.bulk(ThreadOf(ctx), op)
	st.mu.Lock()
	defer st.mu.Unlock()
	return (!bulk || st.usage.shared(op)) && !st.applier.lazyNames(op)
}

// InRun reports whether the calling thread is in a long run of changes of names.
func (st *State) InRun(ctx context.Context) bool { return st.runs.long(ThreadOf(ctx)) }

// Paced notes that the calling thread was made to wait for its stores. That does not end its run,
// or a copy to far stores would wait for each file twice.
func (st *State) Paced(ctx context.Context, waited time.Duration) {
	st.runs.excuse(ThreadOf(ctx), waited)
}

// waitsForOthers reports whether a change waits even in bulk work, since others use its directory.
func (st *State) waitsForOthers(op meta.Op) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.usage.shared(op) && !st.applier.lazyNames(op)
}

// lazy is applier.lazyNames for a caller without the lock.
func (st *State) lazy(op meta.Op) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.applier.lazyNames(op)
}

// prepareChange prepares for the leader to run op (V13). It flushes the journal and drops the
// inodes that op may change. They are neither changed locally nor leased again until endChange. The
// leader still counts them as held until they are recalled or taken again, so no other machine sees
// a file with uncommitted bytes.
func (st *State) prepareChange(ctx context.Context, s *session.Session, op meta.Op) (inos []honeyant.Ino, err error) {
	if inos, err = st.inodesChangedBy(ctx, s, op); err != nil {
		return nil, err
	}
	if err := st.journal.awaitClosed(ctx, op, inos); err != nil {
		return nil, err
	}
	var held []honeyant.Ino
	st.mu.Lock()
	for _, ino := range inos {
		st.heldInodes.returning[ino]++
		if st.heldInodes.owner == s && st.heldInodes.shadow.Leave(ino) {
			held = append(held, ino)
		}
	}
	st.mu.Unlock()
	st.returner.startPending(held)
	for {
		if err := st.journal.flushBefore(ctx, op); err != nil {
			return inos, err
		}
		if len(held) == 0 {
			return inos, nil
		}
		st.mu.Lock()
		dropped := st.heldInodes.drop(s, inos)
		st.cache.noteReleased(inos)
		if dropped {
			st.returner.noteUnused(s, held)
		}
		st.mu.Unlock()
		if dropped {
			return inos, nil
		}
	}
}

// endChange undoes prepareChange, once the leader has replied.
func (st *State) endChange(op meta.Op, inos []honeyant.Ino) {
	if len(inos) > 0 {
		st.mu.Lock()
		defer st.mu.Unlock()
		st.heldInodes.clearReturning(inos)
		st.usage.noteChange(op)
	}
}

// inodesChangedBy lists the inodes that a change names, and those that its names refer to. These
// must not be changed locally at the same time. It looks up names that are not known locally.
func (st *State) inodesChangedBy(ctx context.Context, s *session.Session, op meta.Op) (inos []honeyant.Ino, err error) {
	inos = st.heldInodes.inodesNamedBy(op)
	st.mu.Lock()
	idle := st.heldInodes.shadow.Len() == 0
	st.mu.Unlock()
	if _, making := op.(*meta.Make); idle || making {
		return inos, nil
	}
	for _, n := range namedBy(op) {
		st.mu.Lock()
		held := st.heldInodes.shadow.Knows(n.ino, n.name)
		st.mu.Unlock()
		if n.name == "" || held {
			continue
		}
		child, known := st.cache.child(s, n.ino, n.name)
		if !known {
			r, err := st.Do(ctx, s, &meta.Lookup{Volume: st.o.Volume, Parent: n.ino, Name: n.name})
			if e, ok := r.(*meta.EntryReply); ok && err == nil {
				child = e.Attr.Ino
			} else if session.OutcomeUnknown(err) {
				return nil, err
			}
		}
		if child != 0 {
			inos = append(inos, child)
		}
	}
	return inos, nil
}
