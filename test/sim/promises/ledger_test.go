package promises

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

// durable is the age at which what was written without fsync survives its writer
// (doc/reference/guarantees.md), while nothing disturbs the colony.
const durable = time.Second

// durableBusy is the same for what was written faster than the stores take it.
const durableBusy = 2 * time.Second

// ledger remembers what programs were told about their files, by path. Safe for concurrent use.
type ledger struct {
	mu    sync.Mutex // guards all below
	names map[string]*record
	moves []move
	calm  time.Time // nothing has disturbed the colony since
	busy  bool      // programs write faster than the stores take it
	risky time.Time // until then machines are away whose loss nobody called safe: what cannot be stored for long is given up
}

// record is what may be under a name.
type record struct {
	states []state         // the last is what programs see
	by     honeyant.NodeID // with this machine all but the first may go
	doubt  bool            // the last change failed: it may be done or not, whoever lives
	lost   bool            // by died, or counts as dead
}

// open reports whether an older state may be there.
func (r *record) open() bool {
	return r.lost || slices.ContainsFunc(r.states[1:], func(s state) bool { return s.risky })
}

type state struct {
	data  []byte // nil: there is no such name
	grows bool   // from the state before: what lies between may be there as well
	at    time.Time
	lasts time.Duration // until it survives its writer
	risky bool          // may be given up though its machine lives
}

// move is a rename that may be undone, but not halfway.
type move struct {
	from, to string
	data     []byte
}

func newLedger() *ledger { return &ledger{names: map[string]*record{}, calm: time.Now()} }

// told books what a machine's program was told of a change of a name.
func (l *ledger) told(by honeyant.NodeID, name string, data []byte, grows bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.toldLocked(by, name, data, grows, err)
}

func (l *ledger) toldLocked(by honeyant.NodeID, name string, data []byte, grows bool, err error) {
	r := l.names[name]
	if r == nil {
		r = &record{states: []state{{}}, by: by}
		l.names[name] = r
	}
	if r.by != by { // it looked at the name, so the other one has committed what it did
		r.states, r.by = r.states[len(r.states)-1:], by
	}
	lasts := durable
	if l.busy {
		lasts = durableBusy
	}
	r.states = append(r.states, state{data: data, grows: grows, at: time.Now(), lasts: lasts, risky: time.Now().Before(l.risky)})
	r.doubt = err != nil
	l.moves = slices.DeleteFunc(l.moves, func(m move) bool { return m.from == name || m.to == name })
}

// renamed books a rename; over tells that the new name was there.
func (l *ledger) renamed(by honeyant.NodeID, from, to string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.names[from]
	data, sure := r.states[len(r.states)-1].data, len(r.states) == 1
	target := l.names[to]
	over := target != nil && target.states[len(target.states)-1].data != nil
	l.toldLocked(by, from, nil, false, err)
	l.toldLocked(by, to, data, !over && !sure, err)
	if sure {
		l.moves = append(l.moves, move{from, to, data})
	}
}

// hurry says whether programs write faster than the stores take it.
func (l *ledger) hurry(busy bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.busy = busy
}

// stored notes that a machine was told that a file is on stable storage, for "" all that it wrote.
func (l *ledger) stored(by honeyant.NodeID, name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n, r := range l.names {
		if r.by == by && !r.doubt && !r.lost && (n == name || name == "") {
			r.states = r.states[len(r.states)-1:]
		}
	}
}

// disturbed notes that the colony is not at rest, and will not be for a while.
func (l *ledger) disturbed(rest time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.age()
	if until := time.Now().Add(rest); until.After(l.calm) {
		l.calm = until
	}
}

// risk says for how long what is written may be given up; so may be what is on its way now.
func (l *ledger) risk(left time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.age()
	for _, r := range l.names {
		for i := 1; i < len(r.states); i++ {
			r.states[i].risky = true
		}
	}
	l.risky = time.Now().Add(left)
}

// age notes what is old enough to survive its writer.
func (l *ledger) age() {
	now := time.Now()
	for _, r := range l.names {
		if r.open() {
			continue
		}
		for i, s := range slices.Backward(r.states) {
			since := s.at
			if l.calm.After(since) {
				since = l.calm
			}
			if i == 0 || now.Sub(since) > s.lasts && !(r.doubt && i == len(r.states)-1) {
				r.states = r.states[i:]
				break
			}
		}
	}
}

// fell notes that machines died: what they had not told anybody may be gone.
func (l *ledger) fell(ids []honeyant.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.age()
	for _, r := range l.names {
		r.lost = r.lost || slices.Contains(ids, r.by) && len(r.states) > 1
	}
}

// pick is a file that is there for certain, of which no change is in doubt; "" if there is none.
func (l *ledger) pick(nth int) (name string, data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []string
	for n, r := range l.names {
		if !r.doubt && !r.open() && r.states[len(r.states)-1].data != nil {
			all = append(all, n)
		}
	}
	if len(all) == 0 {
		return "", nil
	}
	slices.Sort(all)
	name = all[nth%len(all)]
	states := l.names[name].states
	return name, states[len(states)-1].data
}

// paths are all names that were ever told of.
func (l *ledger) paths() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []string
	for n := range l.names {
		all = append(all, n)
	}
	slices.Sort(all)
	return all
}

// looked compares what is found under names, nil for nothing, with what may be there, and tells
// what is wrong. From now on it is what was found: who looks makes others commit.
func (l *ledger) looked(found map[string][]byte) (faults []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.moves {
		a, okA := found[m.from]
		b, okB := found[m.to]
		if okA && okB && !same(a, m.data) && !same(b, m.data) {
			faults = append(faults, fmt.Sprintf("%s was renamed to %s, and its bytes are under neither name", m.from, m.to))
		}
	}
	l.moves = nil
	l.age()
	for name, got := range found {
		r := l.names[name]
		if r == nil {
			faults = append(faults, name+" is there and nobody made it")
			continue
		}
		if !r.allows(got) {
			faults = append(faults, fmt.Sprintf("%s: %s", name, r.expected(got)))
		}
		*r = record{states: []state{{data: got}}, by: r.by}
	}
	slices.Sort(faults)
	return faults
}

func same(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

func (r *record) allows(got []byte) bool {
	first := len(r.states) - 1
	switch {
	case r.open():
		first = 0
	case r.doubt:
		first--
	}
	for i := first; i < len(r.states); i++ {
		s := r.states[i]
		if same(got, s.data) {
			return true
		}
		if i > first && s.grows && got != nil && bytes.HasPrefix(s.data, got) && len(got) >= len(r.states[i-1].data) {
			return true
		}
	}
	return false
}

func (r *record) expected(got []byte) string {
	text := func(b []byte) string {
		if b == nil {
			return "nothing"
		}
		return fmt.Sprintf("%d bytes", len(b))
	}
	s := fmt.Sprintf("there is %s, and should be %s of %v", text(got), text(r.states[len(r.states)-1].data), r.by)
	if want := r.states[len(r.states)-1].data; got != nil && want != nil && len(got) == len(want) {
		s += " that differ"
	}
	if r.open() || r.doubt {
		s += fmt.Sprintf(", or an older state (%d states; the last change failed: %t)", len(r.states), r.doubt)
	}
	return s
}
