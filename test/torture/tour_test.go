package torture

import (
	"flag"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

var onlyStops = flag.String("stops", "", "stops of the tour, with commas, or all")

const (
	// tourAtOnce colonies run side by side. A round mostly waits, but more would starve each other.
	tourAtOnce = 5
	// tourGrace replaces the slack, because colonies take processor time from each other.
	tourGrace = 30 * time.Second
)

// stop is a round in a new colony, in which a fault meets the workloads that would show it.
type stop struct {
	fault     string
	machines  int
	role      string
	lasts     string // a duration, long or forever
	workloads string
}

// tour has the longest stops first.
var tour = []stop{
	{"restore-rewritten", 3, "leader", "0s", "scraps"},
	{"kill-compaction", 1, "leader", "0s", "churn"},
	{"kill", 4, "follower", "forever", "files,spool"},
	{"kill", 2, "leader", "forever", "appends,sqlite-journal"},
	{"kill", 3, "leader", "5s", "sqlite-full,postgres"},
	{"hang-disk", 3, "leader", "long", "appends"},
	{"close-port", 3, "leader", "long", "files"},
	{"fill-disk", 3, "follower", "long", "quota,trash"},
	{"restore-disk", 2, "leader", "300ms", "files"},
	{"empty-store", 3, "follower", "300ms", "snapshots"},
	{"empty-metadata", 3, "leader", "300ms", "races,puts"},
	{"flip-log", 3, "follower", "300ms", "names"},
	{"flip-metadata", 3, "leader", "300ms", "names"},
	{"flip-store", 3, "follower", "300ms", "files"},
	{"flip-sync-log", 3, "leader", "0s", "appends"},
	{"flip-sync-logs", 3, "leader", "0s", "appends"},
	{"promote-late", 3, "leader", "0s", "appends"},
	{"promote-alone", 3, "leader", "0s", "appends"},
	{"restore-backup", 3, "follower", "0s", "appends,files"},
	{"restore-zone", 4, "leader", "0s", "appends,files"},
	{"restore-bucket", 3, "leader", "0s", "appends,sqlite-wal,registry"},
	{"wrong-clock", 3, "leader", "0s", "appends,files"},
	{"restore-oldest", 3, "leader", "0s", "appends,files"},
	{"cut", 3, "follower", "9s", "services,sqlite-wal"},
	{"cut-in", 3, "leader", "9s", "counters,sessions,guarded,registry"},
	{"cut-out", 3, "follower", "9s", "names,bursts"},
	{"cut-link", 3, "follower", "5s", "moves,mixed,caches"},
	{"pause", 3, "leader", "9s", "services,sqlite"},
	{"kill-all", 3, "leader", "300ms", "appends,bursts,registry"},
	{"restart", 3, "leader", "300ms", "turns,binds"},
	{"stop", 3, "follower", "300ms", "git,trees"},
	{"starve", 3, "leader", "2s", "pages"},
	{"starve-programs", 2, "leader", "1s", "rewrites"},
	{"none", 2, "leader", "0s", "growing,tails,times"},
	// A step of bulk is thousands of calls in a row, and each waits behind the other colonies.
	// So it comes last, when those end.
	{"crash", 3, "follower", "300ms", "bulk"},
}

// name has the size only where a fault has several stops.
func (s stop) name() string {
	if slices.ContainsFunc(tour, func(o stop) bool { return o.fault == s.fault && o != s }) {
		return s.fault + "-of-" + strconv.Itoa(s.machines)
	}
	return s.fault
}

func (s stop) plan(t *testing.T) plan {
	p := plan{number: 1, last: true, sharp: true, role: s.role, length: s.lasts, workloads: named(s.workloads),
		fault:  choose(t, s.fault, slices.Concat(faults, disasters), func(f fault) string { return f.name })[0],
		chance: rand.New(rand.NewPCG(1, 0))}
	if lasts, err := time.ParseDuration(s.lasts); err == nil {
		p.length, p.lasts = "short", lasts
	}
	return p
}

func TestTour(t *testing.T) {
	if *onlyStops == "" {
		t.Skip("run by make suite NAME=tour")
	}
	stops := append([]stop{hiccupStop}, tour...)
	if *onlyStops != "all" {
		stops = choose(t, *onlyStops, stops, stop.name)
	}
	shared := newRun(t, faults, append([]workload{copies}, workloads...))
	shared.grace, shared.thrifty, shared.quiet = tourGrace, true, len(stops) > 1
	sideBySide(t, stops, stop.name, func(t *testing.T, s stop) {
		r := *shared
		r.again = "make suite NAME=tour STOPS=" + s.name()
		if s == hiccupStop {
			tourHiccups(t, &r)
			return
		}
		newColony(t, &r, s.machines).play(s.plan(t))
	})
}

// sideBySide starts subtests in their order, which t.Parallel would not keep.
func sideBySide[T any](t *testing.T, all []T, name func(T) string, test func(*testing.T, T)) {
	var running sync.WaitGroup
	places := make(chan struct{}, tourAtOnce)
	for _, one := range all {
		places <- struct{}{}
		running.Go(func() {
			defer func() { <-places }()
			t.Run(name(one), func(t *testing.T) { test(t, one) })
		})
		time.Sleep(time.Second) // so that they are busy at different times
	}
	running.Wait()
}

func TestTourLeavesNothingOut(t *testing.T) {
	met, names := map[string]bool{}, map[string]bool{}
	for _, s := range tour {
		p := s.plan(t)
		met["fault "+p.fault.name] = true
		for _, w := range p.workloads {
			met["workload "+w.name] = true
			if p.fault.suits != "" && !slices.Contains(strings.Split(p.fault.suits, ","), w.name) {
				t.Errorf("%s: the audit of %s does not hold after it", s.name(), w.name)
			}
		}
		fits := p.length == "short" || p.length == "long" || p.length == "forever" && p.fault.forever
		if needed, _, _ := strings.Cut(p.fault.suits, ","); p.fault.machines > 0 {
			fits = p.length == "short" && s.machines == p.fault.machines && p.workloads[0].name == needed
		}
		if !fits || names[s.name()] {
			t.Errorf("%+v does not fit its fault, or has the name of another stop", s)
		}
		names[s.name()] = true
	}
	for _, f := range slices.Concat(faults, disasters) {
		if !met["fault "+f.name] {
			t.Errorf("the fault %s has no stop", f.name)
		}
	}
	for _, w := range workloads {
		if !met["workload "+w.name] {
			t.Errorf("the workload %s is at no stop", w.name)
		}
	}
}
