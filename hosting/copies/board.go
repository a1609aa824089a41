// This file keeps the reports of all copies, and chooses the release that gets the visitors.

package copies

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
)

const (
	// FillTime is how long the copies take to report to a new board. It decides nothing meanwhile.
	FillTime = time.Second
	// presentFor is how long a copy gets connections after a report.
	presentFor = 2 * time.Second
	// gatherFor is how long a release that answers waits for as many copies as the served one has.
	gatherFor = 5 * time.Second
	// orphanLimit is how long a copy may run without a definition. Its runner drains the gates.
	orphanLimit = 35 * time.Second
)

// Report is the sign of life of one copy, or of a machine that could run it.
type Report struct {
	Node    honeyant.NodeID `json:"node"` // its daemon fills that in
	Release spec.Release    `json:"release"`
	Port    int             `json:"port,omitempty"`
	Timeout time.Duration   `json:"timeout_nanoseconds"`

	Running  bool `json:"running,omitempty"`
	Answers  bool `json:"answers,omitempty"`
	Draining bool `json:"draining,omitempty"`
	Resting  bool `json:"resting,omitempty"` // it pauses after an exit
	Served   bool `json:"served,omitempty"`  // the last order has said so of its release
	Gone     bool `json:"gone,omitempty"`    // its runner has ended

	Exits   int    `json:"exits,omitempty"` // in a row
	Failure string `json:"failure,omitempty"`
	Memory  int64  `json:"memory_bytes,omitempty"`
	Free    int64  `json:"free_bytes,omitempty"` // on its machine; 0 if that is unknown
}

// Order answers a Report.
type Order struct {
	failover.Order
	Served spec.Release `json:"served,omitzero"`
	// Needed has the releases for which each machine is to keep a runner. It is nil if the board
	// does not know.
	Needed []spec.Release `json:"needed,omitempty"`
}

// Wanted is what the registry says of an application.
type Wanted struct {
	Live spec.Release // zero unless its service runs in copies
	// Admitted is Live. While that is on trial, it is the release before, or zero.
	Admitted spec.Release
}

// Board knows the copies during one leadership. Safe for concurrent use.
type Board struct {
	epoch uint64
	made  time.Time

	mu   sync.Mutex
	apps map[string]*app
}

type app struct {
	Wanted
	asked   time.Time // when Wanted was read
	defined time.Time // when Live has changed
	served  spec.Release
	copies  map[place]*entry
	yields  honeyant.NodeID // it stops its old copy to make room for Live
}

type place struct {
	node    honeyant.NodeID
	release spec.Release
}

type entry struct {
	Report
	first, last time.Time // of its reports
	answered    time.Time // since when it answers
	placed      bool      // it is one of the copies that were asked for
}

// NewBoard returns the board of a leadership.
func NewBoard(epoch uint64) *Board {
	return &Board{epoch: epoch, made: time.Now(), apps: map[string]*app{}}
}

// Filling returns how much of FillTime is left.
func (b *Board) Filling() time.Duration { return FillTime - time.Since(b.made) }

// Report notes a copy. The caller began to read w at asked.
func (b *Board) Report(r Report, w Wanted, asked time.Time) Order {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.define(r.Release.App, w, asked)
	e := a.hear(r)
	o := Order{Order: failover.Order{Verb: failover.Wait, Epoch: 1, Board: b.epoch, Placed: true}}
	if b.Filling() > 0 {
		if r.Served {
			a.served, o.Served = r.Release, r.Release
		}
		if r.Running {
			o.Verb = failover.Keep
		}
		return o
	}
	a.chooseServed()
	o.Served, o.Needed = a.served, a.needed()
	if !r.Gone {
		o.Verb = a.order(e)
	}
	return o
}

// define ignores what was read earlier than what it knows.
func (b *Board) define(name string, w Wanted, asked time.Time) *app {
	a := b.apps[name]
	if a == nil {
		a = &app{copies: map[place]*entry{}, defined: time.Now()}
		b.apps[name] = a
	}
	if !asked.Before(a.asked) {
		if w.Live != a.Live {
			a.defined, a.yields = time.Now(), 0
		}
		a.Wanted, a.asked = w, asked
	}
	maps.DeleteFunc(a.copies, func(_ place, e *entry) bool { return e.isDead() })
	if a.copies[place{a.yields, a.Live}] == nil { // another machine must make room
		a.yields = 0
	}
	return a
}

func (a *app) hear(r Report) *entry {
	at, now := place{r.Node, r.Release}, time.Now()
	e := cmp.Or(a.copies[at], &entry{first: now})
	if r.Answers && !e.Answers {
		e.answered = now
	}
	e.Report, e.last = r, now
	e.placed = r.Running || e.placed && r.Exits < spec.ManyCrashes
	a.copies[at] = e
	if r.Gone {
		delete(a.copies, at)
	}
	return e
}

func (e *entry) isDead() bool    { return time.Since(e.last) >= e.Timeout }
func (e *entry) isPresent() bool { return time.Since(e.last) < presentFor }

func (e *entry) takesConnections() bool {
	return e.isPresent() && e.Running && e.Answers && !e.Draining
}

// of returns some entries of a release, by their machines.
func (a *app) of(r spec.Release, counts func(*entry) bool) (all []*entry) {
	for _, e := range a.copies {
		if e.Release == r && counts(e) {
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(x, y *entry) int { return cmp.Compare(x.Node, y.Node) })
	return all
}

// chooseServed stays with a release that answers until the admitted one can take its visitors.
func (a *app) chooseServed() {
	if a.Live == (spec.Release{}) || a.served == a.Admitted {
		return
	}
	before, next := a.of(a.served, (*entry).takesConnections), a.of(a.Admitted, (*entry).takesConnections)
	hasWaited := func(e *entry) bool { return time.Since(e.answered) >= gatherFor }
	enough := len(before)
	if n := int(a.Admitted.Copies); n > 0 {
		enough = min(enough, n)
	}
	isBusy := len(before) == 0 && len(next) == 0 && len(a.of(a.served, (*entry).isRunning)) > 0
	if a.Admitted == (spec.Release{}) || !isBusy && len(next) >= enough || slices.ContainsFunc(next, hasWaited) {
		a.served = a.Admitted
	}
}

func (e *entry) isRunning() bool { return e.Running }

func (a *app) needed() (all []spec.Release) {
	if a.Live == (spec.Release{}) {
		return nil
	}
	for _, r := range []spec.Release{a.Live, a.Admitted, a.served} {
		if r != (spec.Release{}) && !slices.Contains(all, r) {
			all = append(all, r)
		}
	}
	return all
}
