package kernelcache

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/syncx"
)

// scheduler runs one thread at a time, in an order that its seed decides. Use it in a synctest
// bubble.
type scheduler struct {
	rng     *rand.Rand
	threads []*thread
	now     *thread
	made    uint32
	steps   int
	hold    int // a thread is switched out at one in so many chances
	failure string
	trace   *strings.Builder // nil if nobody will read it
}

type thread struct {
	id      uint32
	resume  func() (struct{}, bool)
	suspend func(struct{}) bool

	until     func() bool   // it sleeps until then, or
	wake      syncx.Instant // until then
	asking    bool          // it sleeps until the daemon's reply
	preempted int           // the step before which it runs only if no other thread can
	ran       int
	nudges    bool
}

// tick is how long a step takes. No run is long enough to reach a deadline while a thread can run.
const tick = 20 * time.Microsecond

func (s *scheduler) spawn(fn func()) {
	s.made++
	t := &thread{id: s.made}
	t.resume, _ = iter.Pull(func(suspend func(struct{}) bool) {
		t.suspend = suspend
		fn()
	})
	s.threads = append(s.threads, t)
}

// run returns when all threads have ended.
func (s *scheduler) run() {
	var ready []*thread
	for ; len(s.threads) > 0; s.steps++ {
		time.Sleep(tick)
		now, first := syncx.NowInstant(), syncx.Instant(1<<62)
		ready = ready[:0]
		for _, t := range s.threads {
			if t.until == nil || t.until() || t.wake != 0 && t.wake <= now {
				ready = append(ready, t)
			} else if t.wake != 0 {
				first = min(first, t.wake)
			}
		}
		if len(ready) == 0 {
			if first == 1<<62 {
				panic("all threads wait for good\n" + s.failure)
			}
			time.Sleep(-first.Age())
			continue
		}
		s.now = ready[s.rng.IntN(len(ready))]
		for _, t := range ready {
			if s.now.preempted > s.steps && t.preempted < s.now.preempted {
				s.now = t
			}
		}
		if _, alive := s.now.resume(); !alive {
			s.threads = slices.DeleteFunc(s.threads, func(t *thread) bool { return t == s.now })
		}
	}
}

// yield is a point at which the running thread may be preempted, at times for long.
func (s *scheduler) yield() {
	t := s.now
	if s.rng.IntN(s.hold) == 0 {
		if s.rng.IntN(3) == 0 {
			t.preempted = s.steps + s.rng.IntN(80)
		}
		t.suspend(struct{}{})
	}
	t.ran++
}

// linger is a point at which a long preemption matters most.
func (s *scheduler) linger() {
	if t := s.now; s.rng.IntN(3) == 0 {
		t.preempted = s.steps + s.rng.IntN(60)
		t.suspend(struct{}{})
	}
	s.yield()
}

// sleep waits for a condition, and for at most patience unless that is 0.
func (s *scheduler) sleep(until func() bool, patience time.Duration) bool {
	t := s.now
	if !until() {
		t.until, t.wake = until, 0
		if patience > 0 {
			t.wake = syncx.NowInstant().Add(patience)
		}
		t.suspend(struct{}{})
		t.until = nil
	}
	return until()
}

func (s *scheduler) pause(d time.Duration) { s.sleep(func() bool { return false }, d) }

func (s *scheduler) lock(held *bool) {
	s.sleep(func() bool { return !*held }, 0)
	*held = true
}

func (s *scheduler) find(id uint32) *thread {
	if i := slices.IndexFunc(s.threads, func(t *thread) bool { return t.id == id }); i >= 0 {
		return s.threads[i]
	}
	return nil
}

func (s *scheduler) runtime(id uint32) (string, bool) {
	if t := s.find(id); t != nil && !t.asking && t.until == nil {
		return strconv.Itoa(t.ran), true
	}
	return "", false
}

func (s *scheduler) log(format string, args ...any) {
	if s.trace != nil && s.failure == "" {
		fmt.Fprintf(s.trace, "thread %d: %s\n", s.now.id, fmt.Sprintf(format, args...))
	}
}

func (s *scheduler) fail(format string, args ...any) {
	if s.failure == "" {
		s.failure = fmt.Sprintf("thread %d: %s", s.now.id, fmt.Sprintf(format, args...))
	}
}
