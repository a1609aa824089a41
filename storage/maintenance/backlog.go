package maintenance

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
)

// A chunk that lacks a sound copy has the rank of how many can be read, up to three. The lowest
// rank goes first (J2).
const (
	rankMove = 4 // it has its copies, but not all in the right place
	ranks    = 5
)

const (
	queueMost   = 4096    // chunks queued for one rank
	restingMost = 1 << 14 // chunks remembered that could not be mended
	kindFails   = 64      // after so many failures in a row, all chunks of a kind rest

	retryFirst = 5 * time.Second // what could not be mended rests for so long,
	retryMost  = 5 * time.Minute // twice as long each time, up to this
)

// backlog is the healer's queue. It has the chunks that changed, as far as there is room. The
// counts of the kinds say whether others need work. Only then does it search the chunks, and each
// search goes on where the last one stopped. kinds.mu guards it.
type backlog struct {
	kinds    map[*kind]bool // those that need work
	tasks    map[honeyant.ChunkID]*task
	queues   [ranks][]*task // may hold tasks that have left since
	searches [ranks]search
	resting  int
}

// task is one chunk that needs work.
type task struct {
	id    honeyant.ChunkID
	kind  *kind // as it is now; nil once the chunk is gone
	state taskState
	rank  int // as which it was queued
	rest  backoff
	why   string // it rests
}

type taskState uint8

const (
	taskLeft taskState = iota
	taskQueued
	taskRunning
	taskResting
)

// search is how far the chunks were gone through for one rank.
type search struct {
	after honeyant.ChunkID
	turns int // how often it has begun again without a find
}

// backoff is a rest that doubles each time.
type backoff struct {
	until time.Time
	last  time.Duration
}

func (b *backoff) begin() {
	b.last = wait.Next(b.last, retryFirst, retryMost)
	b.until = time.Now().Add(b.last)
}

func (b *backoff) lasts() bool { return !b.until.IsZero() && time.Now().Before(b.until) }

func newBacklog() backlog {
	return backlog{kinds: map[*kind]bool{}, tasks: map[honeyant.ChunkID]*task{}}
}

// judged gives a kind its need.
func (b *backlog) judged(k *kind, n *need) {
	if k.need = n; n.work {
		b.kinds[k] = true
	} else {
		delete(b.kinds, k)
	}
}

// offer queues a chunk if it needs work, is not known yet, and there is room.
func (b *backlog) offer(id honeyant.ChunkID, k *kind) bool {
	if !k.need.work || b.tasks[id] != nil || k.rest.lasts() {
		return false
	}
	if len(b.queues[k.need.rank]) >= queueMost {
		// The next search begins at the first chunk without room, and so skips the queued ones.
		if s := &b.searches[k.need.rank]; s.after.IsZero() {
			s.after = justBefore(id)
		}
		return false
	}
	t := &task{id: id, kind: k}
	b.tasks[id] = t
	k.tracked++
	b.queue(t)
	return true
}

// changed tells that a chunk is of another kind now, or gone.
func (b *backlog) changed(id honeyant.ChunkID, k *kind) {
	switch t := b.tasks[id]; {
	case t == nil:
	case t.state == taskRunning:
		t.become(k)
		return
	default:
		b.forget(t)
	}
	if k != nil {
		b.offer(id, k)
	}
}

func (t *task) become(k *kind) {
	if t.kind != nil {
		t.kind.tracked--
	}
	if t.kind = k; k != nil {
		k.tracked++
	}
}

func (b *backlog) set(t *task, s taskState) {
	if t.state == taskResting {
		b.resting--
	}
	if t.state = s; s == taskResting {
		b.resting++
	}
}

func (b *backlog) forget(t *task) {
	b.set(t, taskLeft)
	t.become(nil)
	delete(b.tasks, t.id)
}

// queue puts a task at the end of its queue, or forgets it if it needs no work.
func (b *backlog) queue(t *task) {
	if t.kind == nil || !t.kind.need.work {
		b.forget(t)
		return
	}
	b.set(t, taskQueued)
	t.rank = t.kind.need.rank
	b.queues[t.rank] = append(b.queues[t.rank], t)
}

// putOff lets a task rest. If too many do, it is forgotten, and a search finds it again.
func (b *backlog) putOff(t *task) {
	if b.resting >= restingMost {
		b.forget(t)
	} else {
		b.set(t, taskResting)
	}
}

// review follows new needs, and queues the tasks that have rested long enough, or with afresh all.
func (b *backlog) review(afresh bool) {
	if afresh {
		for k := range b.kinds {
			k.failures, k.rest = 0, backoff{}
		}
	}
	for _, t := range b.tasks {
		if afresh {
			t.rest = backoff{}
		}
		switch {
		case t.state == taskRunning:
		case !t.kind.need.work,
			t.state == taskQueued && t.rank != t.kind.need.rank,
			t.state == taskResting && !t.rest.lasts() && !t.kind.rest.lasts():
			b.queue(t)
		}
	}
}

// lacks reports whether some chunks of a kind have to be searched for.
func (k *kind) lacks() bool { return k.count > k.tracked && !k.rest.lasts() }

// urgent returns the lowest rank that has work, or ranks. search: its queue needs filling.
func (b *backlog) urgent() (rank int, search bool) {
	lacking := ranks
	for k := range b.kinds {
		if k.need.rank < lacking && k.lacks() {
			lacking = k.need.rank
		}
	}
	for rank < lacking && len(b.queues[rank]) == 0 {
		rank++
	}
	return rank, rank < ranks && rank == lacking && len(b.queues[rank]) <= queueMost-feedPage
}

// take begins up to n tasks of a rank.
func (b *backlog) take(rank, n int) (taken []*task) {
	for q := &b.queues[rank]; len(*q) > 0 && len(taken) < n; {
		t := (*q)[0]
		(*q)[0], *q = nil, (*q)[1:]
		switch {
		case t.state != taskQueued || t.rank != rank:
		case t.kind.rest.lasts():
			b.putOff(t)
		default:
			b.set(t, taskRunning)
			taken = append(taken, t)
		}
	}
	return taken
}

// succeeded ends a task after which its chunk needs nothing more.
func (b *backlog) succeeded(t *task, was *kind) {
	was.failures, was.rest = 0, backoff{}
	b.forget(t)
}

// failed lets a task rest, and its whole kind if no chunk of it can be mended.
func (b *backlog) failed(t *task, why string) {
	t.why = why
	t.rest.begin()
	if k := t.kind; !k.rest.lasts() {
		if k.failures++; k.failures >= kindFails {
			k.failures = 0
			k.rest.begin()
		}
	}
	b.putOff(t)
}

// why returns the reason for which one of the tasks rests.
func (b *backlog) why() string {
	if b.resting > 0 {
		for _, t := range b.tasks {
			if t.state == taskResting && t.why != "" {
				return t.why
			}
		}
	}
	return ""
}

// searchFrom returns the chunk after which the search of a rank goes on. It skips what lies before
// and behind all the kinds that it is for.
func (b *backlog) searchFrom(rank int) honeyant.ChunkID {
	var first, last honeyant.ChunkID
	for k := range b.kinds {
		if k.need.rank == rank && k.lacks() {
			if last.IsZero() {
				first = k.first
			}
			first, last = lower(first, k.first), higher(last, k.last)
		}
	}
	s := &b.searches[rank]
	if compareIDs(s.after, first) < 0 || compareIDs(s.after, last) >= 0 {
		s.after = justBefore(first)
		s.turns++
	}
	return s.after
}

// searched books one page of a search. One that goes round without a find has wrong counts, and
// rests.
func (b *backlog) searched(rank int, last honeyant.ChunkID, end, found bool) {
	s := &b.searches[rank]
	if s.after = last; end {
		s.after = honeyant.ChunkID{}
	}
	if found {
		s.turns = 0
	}
	if s.turns > 2 {
		s.turns = 0
		for k := range b.kinds {
			if k.need.rank == rank && k.lacks() {
				k.rest.begin()
			}
		}
	}
}

// justBefore returns the ID that precedes id, or the zero ID.
func justBefore(id honeyant.ChunkID) honeyant.ChunkID {
	for i := len(id) - 1; i >= 0; i-- {
		if id[i]--; id[i] != 0xff {
			return id
		}
	}
	return honeyant.ChunkID{}
}
