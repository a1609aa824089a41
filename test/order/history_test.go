package order

// All programs of a round append to one history on the host. Whatever they hand over has a unique
// ID, so each file or spool is a list of IDs, and one judge serves all signals: the history must be
// one of a local disk, less the last second of a machine that failed.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// What a program can do to a list.
const (
	add   = "add"
	see   = "see"   // all of it, in its order
	claim = "claim" // take an ID out
	final = "final" // as see, after the round
	aside = "aside" // what /.conflicts has after the round
	step  = "step"  // a whole step of a program
	wrong = "wrong" // the program itself saw a state that never existed, which Err describes
)

// event is a line of the history. An add or claim also has a line without End before it begins.
type event struct {
	Role, Do, Key string
	IDs           []int64 `json:",omitempty"`
	Durable       bool    `json:",omitempty"` // on return, by the manual
	Missed        bool    `json:",omitempty"` // a claim that certainly had no effect
	Begin         time.Duration
	End           time.Duration `json:",omitempty"`
	Err           string        `json:",omitempty"`
}

func (e event) succeeded() bool { return e.End != 0 && e.Err == "" && !e.Missed }

func (e event) String() string {
	ids := fmt.Sprint(e.IDs)
	if n := len(e.IDs); n > 2 {
		ids = fmt.Sprintf("[%d IDs up to %d]", n, e.IDs[n-1])
	}
	text := fmt.Sprintf("[%.3f to %.3f] %s: %s %s %s %s", e.Begin.Seconds(), e.End.Seconds(), e.Role, e.Do, e.Key, ids, e.Err)
	return strings.TrimSpace(text)
}

// readHistory returns the last line of each event.
func readHistory(path string) (events []event, err error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	type identity struct {
		role, do, key string
		begin         time.Duration
	}
	places := map[identity]int{}
	for line := range bytes.Lines(raw) {
		var e event
		// A kill can cut a line short. The next one then follows it directly.
		line = line[max(0, bytes.LastIndex(line, []byte(`{"Role"`))):]
		if json.Unmarshal(line, &e) != nil {
			continue
		}
		id := identity{e.Role, e.Do, e.Key, e.Begin}
		if at, ok := places[id]; ok {
			events[at] = e
			continue
		}
		places[id] = len(events)
		events = append(events, e)
	}
	return events, nil
}

// terms say what the guarantees allow in a round. Only changes of the first program that were not
// durable can be undone, and only those between from and healed.
type terms struct {
	from, struck, healed time.Duration // all zero without a fault

	crashed   bool // they may be gone
	fenced    bool // they may be in /.conflicts, because their machine may have lost a lock
	mapped    bool // they may be gone then too: the daemon never had the pages
	unordered bool // a crash may keep a later one without an earlier one
}

func (t terms) exposes(e event) bool {
	return e.Role == first && e.End >= t.from && e.Begin < t.healed
}

// list is what happened to one key.
type list struct {
	terms
	events  []event
	final   event
	place   map[int64]int  // in final
	claimed map[int64]bool // perhaps
	aside   map[int64]bool
}

// judge returns what no local disk could have shown. A change that failed or never ended may or
// may not have happened.
func judge(events []event, t terms) (findings []string) {
	byKey, setAside := map[string][]event{}, map[int64]bool{}
	var keys []string
	for _, e := range events {
		switch e.Do {
		case wrong:
			findings = append(findings, "impossible state: "+e.String())
		case aside:
			for _, id := range e.IDs {
				setAside[id] = true
			}
		case add, see, claim, final:
			if byKey[e.Key] == nil {
				keys = append(keys, e.Key)
			}
			byKey[e.Key] = append(byKey[e.Key], e)
		}
	}
	for _, key := range keys {
		l := &list{terms: t, events: byKey[key], aside: setAside, place: map[int64]int{}, claimed: map[int64]bool{}}
		findings = append(findings, l.judge()...)
	}
	return findings
}

func (l *list) all(do string) []event {
	return slices.DeleteFunc(slices.Clone(l.events), func(e event) bool { return e.Do != do })
}

func (l *list) acknowledged(do string) []event {
	return slices.DeleteFunc(l.all(do), func(e event) bool { return !e.succeeded() })
}

func (l *list) judge() (findings []string) {
	finals := l.acknowledged(final)
	if len(finals) == 0 {
		return []string{"no audit: " + l.events[0].Key}
	}
	l.final = finals[0]
	for _, other := range finals[1:] {
		if !slices.Equal(other.IDs, l.final.IDs) {
			findings = append(findings, fmt.Sprintf("machines disagree: %s and %s", l.final, other))
		}
	}
	for at, id := range l.final.IDs {
		l.place[id] = at
	}
	for _, e := range l.all(claim) {
		l.claimed[e.IDs[0]] = l.claimed[e.IDs[0]] || !e.Missed
	}
	for _, check := range []func() []string{l.invented, l.twice, l.lost, l.reordered, l.stale} {
		found := check()
		if len(found) > 0 {
			findings = append(findings, fmt.Sprintf("%s (%d in all)", found[0], len(found)))
		}
	}
	return findings
}

// stands reports whether an addition has had its effect.
func (l *list) stands(id int64) bool {
	_, listed := l.place[id]
	return listed || l.claimed[id]
}

func (l *list) invented() (found []string) {
	unused := map[int64]bool{}
	for _, e := range l.all(add) {
		for _, id := range e.IDs {
			unused[id] = true
		}
	}
	for _, id := range l.final.IDs {
		if !unused[id] {
			found = append(found, fmt.Sprintf("invented: nobody added %d to %s, or it is there twice", id, l.final.Key))
		}
		delete(unused, id)
	}
	return found
}

func (l *list) twice() (found []string) {
	winners := map[int64]event{}
	for _, e := range l.acknowledged(claim) {
		id := e.IDs[0]
		if rival, ok := winners[id]; ok {
			found = append(found, fmt.Sprintf("done twice: %s and %s", rival, e))
		} else if _, ok := l.place[id]; ok {
			found = append(found, fmt.Sprintf("done twice: the job is back after %s", e))
		}
		winners[id] = e
	}
	return found
}

func (l *list) lost() (found []string) {
	for _, e := range l.acknowledged(add) {
		mayBeUndone := !e.Durable && l.exposes(e)
		for _, id := range e.IDs {
			excused := mayBeUndone && (l.crashed || l.mapped || l.fenced && l.aside[id])
			if l.stands(id) || excused {
				continue
			}
			found = append(found, fmt.Sprintf("lost: %d of %s; in /.conflicts: %t", id, e, l.aside[id]))
		}
	}
	return found
}

// reordered demands that additions stand in the order of time, and that a fault undoes none
// without those that followed it.
func (l *list) reordered() (found []string) {
	if l.unordered {
		return nil
	}
	adds := l.acknowledged(add)
	for _, a := range adds {
		for _, b := range adds {
			from, listed := l.place[a.IDs[0]]
			to, alsoListed := l.place[b.IDs[0]]
			swapped := listed && alsoListed && from > to
			skipped := !l.stands(a.IDs[0]) && l.stands(b.IDs[0]) && a.Role == b.Role && b.End < l.struck
			if a.End < b.Begin && (swapped || skipped) {
				found = append(found, fmt.Sprintf("out of order: %s overtook %s", b, a))
			}
		}
	}
	return found
}

// stale demands that a program sees all that was acknowledged, and nothing that is undone later.
// The first program may see its own changes until it learns that they are undone.
func (l *list) stale() (found []string) {
	adds := l.acknowledged(add)
	for _, read := range l.acknowledged(see) {
		if l.exposes(read) {
			continue
		}
		n := len(read.IDs)
		if n > len(l.final.IDs) || !slices.Equal(read.IDs, l.final.IDs[:n]) {
			found = append(found, fmt.Sprintf("undone after it was seen: %s", read))
			continue
		}
		missed := slices.IndexFunc(adds, func(e event) bool {
			at, listed := l.place[e.IDs[0]]
			return listed && at >= n && e.End < read.Begin
		})
		if missed >= 0 {
			found = append(found, fmt.Sprintf("stale: %s after %s", read, adds[missed]))
		}
	}
	return found
}

func TestJudge(t *testing.T) {
	at := func(begin time.Duration, role, do string, ids ...int64) event {
		return event{Role: role, Do: do, IDs: ids, Begin: begin, End: begin + 1}
	}
	end := func(ids ...int64) event { return at(100, audit, final, ids...) }
	one, two := at(10, first, add, 1), at(12, first, add, 2)
	synced, failed, missed := one, one, at(30, second, claim, 1)
	synced.Durable, failed.Err, missed.Missed = true, "EIO", true
	pause := terms{from: 10, struck: 20, healed: 40, fenced: true}
	crash := terms{from: 10, struck: 20, healed: 40, crashed: true}
	for name, c := range map[string]struct {
		want   string
		terms  terms
		events []event
	}{
		"all is there":          {"", pause, []event{one, two, at(30, second, see, 1, 2), end(1, 2)}},
		"a failed addition":     {"", pause, []event{failed, end()}},
		"the last second":       {"", crash, []event{one, two, at(14, first, see, 1, 2), end(1)}},
		"set aside":             {"", pause, []event{one, at(100, audit, aside, 1), end()}},
		"one winner":            {"", pause, []event{one, at(14, first, claim, 1), missed, end()}},
		"dropped":               {"lost", pause, []event{one, end()}},
		"set aside but durable": {"lost", pause, []event{synced, at(100, audit, aside, 1), end()}},
		"before that second":    {"lost", crash, []event{at(5, first, add, 1), end()}},
		"on a healthy machine":  {"lost", crash, []event{at(10, second, add, 1), end()}},
		"a claim without a job": {"lost", pause, []event{one, missed, end()}},
		"a gap":                 {"out of order", crash, []event{one, two, end(2)}},
		"swapped":               {"out of order", pause, []event{one, two, end(2, 1)}},
		"an old state":          {"stale", pause, []event{one, two, at(30, second, see, 1), end(1, 2)}},
		"seen and gone":         {"undone after it was seen", crash, []event{one, at(14, second, see, 1), end()}},
		"two winners":           {"done twice", crash, []event{one, at(14, first, claim, 1), at(30, second, claim, 1), end()}},
		"a job comes back":      {"done twice", crash, []event{one, at(14, first, claim, 1), end(1)}},
		"a doubled line":        {"invented", pause, []event{one, end(1, 1)}},
		"two results":           {"machines disagree", pause, []event{one, end(1), end()}},
		"no result":             {"no audit", pause, []event{one}},
	} {
		got, _, _ := strings.Cut(strings.Join(judge(c.events, c.terms), "\n"), ":")
		if got != c.want {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}
