package differential

import (
	"fmt"
	"slices"
	"syscall"
	"time"
)

// A bench has both sides, and counts over all programs.
type bench struct {
	ext4      *side
	colony    *colony
	lateLimit time.Duration // for what posix.md promises within a second
	excuses   []excuse
	calls     map[string]int
	races     int
	excused   map[string]int
}

func newBench(ext4 *side, c *colony, lateLimit time.Duration) *bench {
	return &bench{ext4: ext4, colony: c, lateLimit: lateLimit, excuses: excuses, calls: map[string]int{}, excused: map[string]int{}}
}

// A run is one program on both sides.
type run struct {
	*bench
	state
	pairing
	history []outcome // enough to bring a new directory of ext4 to the present state
	failure *failure
}

type failure struct {
	at         int // the index of the step
	step       step
	difference string
}

func (f *failure) String() string { return fmt.Sprintf("%v\n%s", f.step, f.difference) }

// An attempt is a call on its way through a run.
type attempt struct {
	outcome
	files []file // that it names: descriptors first, and with the colony's IDs
	cwd   file
}

// run returns the first difference, if there is one. In the end each machine reads the whole tree.
func (b *bench) run(p program) *failure {
	r := &run{bench: b, state: newState(), pairing: newPairing()}
	b.ext4.begin()
	b.colony.begin()
	p = slices.Clone(p)
	for machine := 1; machine <= machines; machine++ {
		p = append(p, step{actor{"observer", machine}.calls("tree")})
	}
	for i, s := range p {
		if len(s) == 2 {
			r.race(s)
		} else {
			r.call(s[0])
		}
		if r.failure != nil {
			r.failure.at = i
			break
		}
	}
	b.colony.awaitRestart()
	b.ext4.must(b.ext4.end())
	err := b.colony.end()
	if err != nil && r.failure == nil {
		return &failure{len(p) - 1, p[len(p)-1], "afterwards: " + err.Error()}
	}
	return r.failure
}

// excuse tries the excuses that have a remedy, and reports whether any applied.
func (r *run) excuse(a *attempt, by remedy) (applied bool) {
	for _, e := range r.excuses {
		if e.remedy != by || r.failure != nil {
			continue
		}
		applies := e.apply(r, a)
		if applies {
			r.excused[e.quote]++
			applied = true
		}
	}
	return applied
}

// prepare returns nil for a call that is left out.
func (r *run) prepare(c call) *attempt {
	if r.failure != nil || !r.possible(c) {
		return nil
	}
	a := &attempt{outcome: outcome{call: c}}
	r.probe(a)
	if r.excuse(a, skip) {
		return nil
	}
	r.excuse(a, prepare)
	if r.failure != nil {
		return nil
	}
	r.calls[c.name]++
	return a
}

// probe asks ext4 which files a call names. On the colony that would refresh caches.
func (r *run) probe(a *attempt) {
	var slots []string
	for _, d := range r.descriptors(a.call) {
		slots = append(slots, d.slot)
	}
	found := r.ext4.ask(call{a.actor, "probe", slices.Concat([]string{fmt.Sprint(len(slots))}, slots, a.paths())}).Files
	for i := range found {
		found[i].ID = r.onColony[found[i].ID]
	}
	a.cwd, a.files = found[0], found[1:]
	if a.name == "tree" {
		for _, d := range r.open {
			if !d.file.Dir && !r.ext4.ask(d.calls("probe", 1, d.slot)).Files[1].Removed {
				a.files = append(a.files, d.file)
			}
		}
	}
}

// call runs one call on both sides, and reports whether all is well.
func (r *run) call(c call) bool {
	a := r.prepare(c)
	if a == nil {
		return r.failure == nil
	}
	if c.is(event) {
		r.event(c)
		return true
	}
	a.want, a.got = r.ext4.ask(c), r.colony.ask(c)
	difference := r.judge(a)
	for began, pause := time.Now(), time.Millisecond; difference != "" && r.excuse(a, wait); pause *= 2 {
		if time.Since(began) > r.lateLimit {
			difference += fmt.Sprintf("\nstill after %v", r.lateLimit)
			break
		}
		time.Sleep(min(pause, 200*time.Millisecond))
		r.colony.send(c, true)
		a.got = r.colony.receive(c)
		difference = r.judge(a)
	}
	if difference != "" && !r.excuse(a, accept) {
		r.failure = &failure{step: step{c}, difference: difference}
		return false
	}
	r.history = append(r.history, a.outcome)
	r.note(c, a.got, a.files)
	r.excuse(a, mend)
	return r.failure == nil
}

func (r *run) judge(a *attempt) (difference string) {
	r.excuse(a, blur)
	return r.add(a.outcome)
}

func (r *run) event(c call) {
	switch c.name {
	case "sleep":
		time.Sleep(time.Duration(number(c.args[0])) * time.Millisecond)
	case "restart":
		r.colony.restart(c.machine, syscall.SIGHUP)
	case "reboot":
		for _, last := range r.lastCalls(c.machine) {
			r.call(last)
		}
		r.note(c, answer{}, nil)
		r.colony.restart(c.machine, syscall.SIGTERM)
	case "crash":
		r.colony.restart(c.machine, syscall.SIGKILL)
		r.colony.awaitRestart()
	}
}

// race runs two calls at once on the colony. Their results and the tree that they leave must be
// those of one order on ext4.
func (r *run) race(s step) {
	r.sync(r.open)
	pair := []*attempt{r.prepare(s[0]), r.prepare(s[1])}
	if slices.Contains(pair, nil) || s[0].actor == s[1].actor {
		return
	}
	r.races++
	r.colony.send(s[0], false)
	r.colony.send(s[1], false)
	var after []outcome
	for _, a := range pair {
		a.got = r.colony.receive(a.call)
		r.note(a.call, a.got, a.files)
		if a.is(buffers) {
			after = append(after, outcome{call: a.calls("fsync", a.args[0])})
		}
	}
	after = append(after, outcome{call: actor{"observer", s[0].machine}.calls("tree")})
	for i, o := range after {
		after[i].got = r.colony.ask(o.call)
		r.note(o.call, after[i].got, nil)
	}
	var differences string
	for i := range pair {
		if i > 0 {
			r.replay()
		}
		difference := r.tryOrder(append([]outcome{pair[i].outcome, pair[1-i].outcome}, after...))
		if difference == "" {
			for _, a := range pair {
				r.excuse(a, mend)
			}
			return
		}
		differences += fmt.Sprintf("\nwith %v first: %s", pair[i].actor, difference)
	}
	r.failure = &failure{step: s, difference: fmt.Sprintf("%v%s%v%s", pair[0].got, racesWith, pair[1].got, differences)}
}

// tryOrder runs calls on ext4 that the colony has answered.
func (r *run) tryOrder(order []outcome) (difference string) {
	for i, o := range order {
		a := &attempt{outcome: o}
		a.want, a.got.Files = r.ext4.ask(o.call), slices.Clone(o.got.Files)
		difference = r.judge(a)
		if difference != "" && !r.excuse(a, accept) {
			return fmt.Sprintf("%v\n%s", o.call, difference)
		}
		order[i] = a.outcome
	}
	r.history = append(r.history, order...)
	return ""
}

// replay takes ext4 back to the end of the history.
func (r *run) replay() {
	r.ext4.must(r.ext4.end())
	r.ext4.begin()
	r.pairing = newPairing()
	for _, o := range r.history {
		if o.name != "fsync" {
			o.want = r.ext4.ask(o.call)
			r.add(o)
		}
	}
}
