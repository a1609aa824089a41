package maintenance

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	shiftTick    = 100 * time.Millisecond // between two looks at the map and the paces
	pacedSlice   = 500 * time.Millisecond // paced work begins for so long, and rests when that has ended
	rankPatience = 2 * time.Second        // a rank waits so long for the last chunks of a lower one
	intentsAfter = 30 * time.Second       // intents that were left wait so long for a shift to end
)

// shift is one step of the healer's work. Each chunk in progress has a goroutine; all else happens
// on that of the job.
type shift struct {
	h     *healer
	ks    *kinds
	p     *worker.Pace
	began time.Time

	done    chan ended // has room for all that run
	running int
	of      [ranks]int       // how many of them
	started [ranks]time.Time // when the last one of each rank began
	mended  uint64

	recall, recallMoves chan struct{} // nil once closed
	again               bool          // it ended with work left
	pace                float64       // of moves

	booked, reviewed time.Time // when the speed was last measured, and the resting tasks looked at
	effort           float64   // since then
}

// ended is a task that has run.
type ended struct {
	task *task
	was  *kind
	rank int
	mended
	claimed bool
}

// work mends chunks, the lowest rank first (J2).
func (h *healer) work(ctx context.Context, p *worker.Pace) (more bool, err error) {
	ks := h.kinds.Load()
	rank := ranks
	ks.with(func(b *backlog) {
		if b.resting > 0 {
			b.review(false)
		}
		rank, _ = b.urgent()
	})
	if h.publish(ks); rank == ranks {
		return false, nil
	}
	now := time.Now()
	s := &shift{h: h, ks: ks, p: p, began: now, booked: now, reviewed: now, pace: h.s.paceOf("balance"),
		done: make(chan ended, healAtOnce), recall: make(chan struct{})}
	err = s.run(ctx)
	s.measure()
	h.publish(ks)
	return s.again, cmp.Or(ctx.Err(), err)
}

func (s *shift) run(ctx context.Context) (err error) {
	tick := time.NewTicker(shiftTick)
	defer tick.Stop()
	atOnce := make(chan struct{})
	close(atOnce)
	for {
		var next <-chan struct{}
		left := false
		if s.recall != nil && ctx.Err() == nil {
			var busy bool
			if left, busy, err = s.fill(ctx); err != nil {
				s.end()
			} else if busy {
				next = atOnce
			}
		}
		if s.running == 0 && (!left || s.recall == nil) {
			return err
		}
		select {
		case e := <-s.done:
			for s.book(e); len(s.done) > 0; {
				s.book(<-s.done)
			}
		case <-tick.C:
			s.review()
		case <-next:
		}
	}
}

// fill begins tasks. left: there is work that has not begun; busy: call again at once.
func (s *shift) fill(ctx context.Context) (left, busy bool, err error) {
	var rank int
	var search bool
	s.ks.with(func(b *backlog) { rank, search = b.urgent() })
	if rank == ranks || !s.admits(rank) {
		return rank < ranks, false, nil
	}
	if search {
		if err := s.ks.search(rank); err != nil {
			return false, false, err
		}
	}
	if s.running == 0 {
		s.measure()
	}
	s.ks.with(func(b *backlog) {
		for _, t := range b.take(rank, healAtOnce-s.running) {
			s.start(ctx, t)
		}
	})
	return true, true, nil
}

// admits reports whether tasks of a rank may begin now.
func (s *shift) admits(rank int) bool {
	for lower := range rank {
		if s.of[lower] > 0 && time.Since(s.started[lower]) < rankPatience {
			return false
		}
	}
	if rank == rankMove && s.recallMoves == nil && (s.of[rankMove] > 0 || s.h.moves.lasts(s.pace)) {
		return false
	}
	return s.running < healAtOnce
}

func (s *shift) start(ctx context.Context, t *task) {
	e, recall := ended{task: t, was: t.kind, rank: t.rank}, s.recall
	if e.rank == rankMove {
		if s.recallMoves == nil {
			s.recallMoves, s.h.moves = make(chan struct{}), moveRest{began: time.Now()}
		}
		recall = s.recallMoves
	}
	s.running++
	s.of[e.rank]++
	s.started[e.rank] = time.Now()
	go func() { // run waits for it
		defer func() { s.done <- e }()
		ctx := worker.WithWork(ctx, "the repair of chunk "+t.id.String())
		defer worker.Catch(ctx, &e.err)
		if _, e.claimed = s.h.claimed.Load(t.id); !e.claimed {
			e.mended = s.h.mend(onTrip(ctx, e.rank, recall), t.id)
		}
	}()
}

// book ends a task.
func (s *shift) book(e ended) {
	s.effort += effort(e.copies, e.copied)
	if s.running == 1 {
		s.measure()
	}
	s.running--
	s.of[e.rank]--
	if e.rank == rankMove {
		s.h.moves.copied = s.h.moves.copied || e.copies > 0
		s.h.moves.ended = time.Now()
	}
	recalled := errors.Is(e.err, errRecalled)
	if e.err != nil && !recalled {
		s.h.s.o.Log.Debug("a chunk could not be mended", "chunk", e.task.id, "error", e.err)
	}
	s.ks.with(func(b *backlog) {
		switch t := e.task; {
		case t.kind == nil || !t.kind.need.work, e.err == nil && !e.claimed && !s.h.s.watches():
			b.succeeded(t, e.was)
			s.mended++
			s.p.Count("mended", 1)
		case recalled:
			b.queue(t)
		case e.claimed:
			t.rest.begin()
			b.set(t, taskResting)
		case e.err == nil: // this chunk needs nothing, though its kind might
			b.failed(t, "")
		default:
			b.failed(t, honeyant.Plain(e.err))
			s.ks.changed = true
		}
	})
}

// measure adds to the speed. Time in which nothing ran does not count.
func (s *shift) measure() {
	if s.running > 0 && s.h.speed.total+s.effort > 0 { // nor does the wait for the first call to end
		s.h.speed.add(s.effort, time.Since(s.booked))
	}
	s.booked, s.effort = time.Now(), 0
}

// review publishes the progress, and ends the shift if the healer has to look or to rest. While the
// last tasks end, the counts still follow the machines.
func (s *shift) review() {
	h, m, age := s.h, s.h.s.o.Map(), time.Since(s.began)
	shape := shapeOf(m)
	same := m != nil && membersOf(m) == h.members && h.s.o.Policies() == h.policies
	if same && (shape != h.shape || time.Since(h.judged) > h.judgeAfter()) {
		began := time.Now()
		s.ks.judge(m, shape != h.shape)
		if shape != h.shape || s.ks.feed.Outdated() || s.ks.idled() {
			s.end()
		}
		h.noteJudged(shape, began)
		h.recheck = s.recall == nil
	}
	if !same || h.rescan.Load() || age >= pacedSlice && s.p.Rests() || age > intentsAfter && h.intents.left.Load() {
		s.end()
	}
	if s.pace = h.s.paceOf("balance"); s.pace > 0 && time.Since(h.moves.began) >= pacedSlice {
		shut(&s.recallMoves)
	}
	if time.Since(s.reviewed) >= time.Second {
		s.reviewed = time.Now()
		s.ks.with(func(b *backlog) {
			if b.resting > 0 {
				b.review(false)
			}
		})
	}
	s.measure()
	h.publish(s.ks)
	s.p.Progress("mending chunks", s.mended, s.mended+h.outlook.Pending)
}

// end begins nothing more, and recalls what still waits for its first call.
func (s *shift) end() {
	s.again = true
	shut(&s.recall)
	shut(&s.recallMoves)
}

func shut(c *chan struct{}) {
	if *c != nil {
		close(*c)
		*c = nil
	}
}
