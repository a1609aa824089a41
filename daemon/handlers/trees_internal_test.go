package handlers

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
)

// machines makes a map: for each word the state (up, down) and what it has: v a voter, l a learner,
// s a store with room, f a full one.
func machines(words ...string) *honeyant.Map {
	m := &honeyant.Map{}
	for i, w := range words {
		one := honeyant.Node{ID: honeyant.NodeID(i + 1), State: honeyant.NodeUp}
		state, has, _ := strings.Cut(w, " ")
		if state == "down" {
			one.State = honeyant.NodeDown
		}
		if strings.Contains(has, "v") {
			one.Role = honeyant.RoleVoter
		} else if strings.Contains(has, "l") {
			one.Role = honeyant.RoleLearner
		}
		m.Nodes = append(m.Nodes, one)
		if strings.ContainsAny(has, "sf") {
			s := honeyant.Store{ID: honeyant.StoreID(one.ID), Node: one.ID, State: honeyant.StoreActive, Capacity: 1 << 30}
			if strings.Contains(has, "s") {
				s.Available = 1 << 29
			}
			m.Stores = append(m.Stores, s)
		}
	}
	return m
}

func TestMayLose(t *testing.T) {
	const none = math.MaxInt
	three, pinned := honeyant.Policy{Copies: 3}, honeyant.Policy{Placement: honeyant.PlacePinned, Pinned: []honeyant.StoreID{1}}
	for name, c := range map[string]struct {
		m      *honeyant.Map
		p      honeyant.Policy
		copied copied
		want   int
	}{
		"three machines":                {machines("up vs", "up vs", "up vs"), honeyant.Policy{}, copied{counted: true, fewest: none}, 1},
		"one of them is silent":         {machines("up vs", "up vs", "down vs"), honeyant.Policy{}, copied{counted: true, fewest: 2, away: 1}, 0},
		"nobody stores":                 {machines("up v", "up v", "up v"), honeyant.Policy{}, copied{counted: true, fewest: none}, 1},
		"one stores":                    {machines("up vs", "up v", "up v"), honeyant.Policy{}, copied{counted: true, fewest: none}, 0},
		"five with three copies":        {machines("up vs", "up vs", "up vs", "up vs", "up vs"), three, copied{counted: true, fewest: 3}, 2},
		"they are not counted yet":      {machines("up vs", "up vs", "up vs", "up vs", "up vs"), three, copied{fewest: 3}, 0},
		"a chunk has two of three":      {machines("up vs", "up vs", "up vs", "up vs", "up vs"), three, copied{counted: true, fewest: 2}, 1},
		"a machine has just gone":       {machines("up vs", "up vs", "up vs", "up vs", "down s"), three, copied{counted: true, fewest: 3, away: 1}, 1},
		"all three are always wanted":   {machines("up vs", "up vs", "up vs", "up v", "up v"), honeyant.Policy{Copies: 3, MinCopies: 3}, copied{counted: true, fewest: none}, 0},
		"pinned to one":                 {machines("up vs", "up vs", "up vs"), pinned, copied{counted: true, fewest: 2}, 0},
		"two of three are full":         {machines("up vs", "up vf", "up vf"), honeyant.Policy{}, copied{counted: true, fewest: none}, 0},
		"two machines":                  {machines("up vs", "up ls"), honeyant.Policy{}, copied{counted: true, fewest: none}, 0},
		"four store, three vote, 1 out": {machines("up vs", "up vs", "up vs", "down s"), honeyant.Policy{}, copied{counted: true, fewest: 2}, 1},
	} {
		trees := []tree{{path: "/", policy: c.p, Keeping: c.p.On(c.m), roomy: len(withRoom(c.m, c.p))}}
		if got := mayLose(c.m, trees, &c.copied); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

// A tree whose only store is full does not serve, whatever room there is elsewhere.
func TestTreeThatIsFull(t *testing.T) {
	m := machines("up vs", "up vs", "up vs", "up f")
	whole := copied{counted: true, fewest: math.MaxInt}
	var trees []tree
	for _, p := range []honeyant.Policy{{}, {Placement: honeyant.PlacePinned, Pinned: []honeyant.StoreID{4}}} {
		trees = append(trees, tree{policy: p, Keeping: p.On(m), roomy: len(withRoom(m, p))})
	}
	if !fullAlone(trees, 1) || fullAlone(trees, 0) || mayLose(m, trees, &whole) != 0 || mayLose(m, trees[:1], &whole) != 1 {
		t.Errorf("%+v", trees)
	}
}

// The second machine of two is only said to have everything if it has the data, too.
func TestHoldsAll(t *testing.T) {
	whole, short := copied{whole: true}, copied{}
	for name, c := range map[string]struct {
		m      *honeyant.Map
		copied copied
		want   bool
	}{
		"both store":          {machines("up vs", "up ls"), whole, true},
		"it only mounts":      {machines("up vs", "up l"), whole, false},
		"it stores all alone": {machines("up v", "up ls"), whole, true},
		"a copy is missing":   {machines("up vs", "up ls"), short, false},
	} {
		trees := []tree{{Keeping: honeyant.Policy{}.On(c.m)}}
		if got := holdsAll(trees, &c.copied, 2); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
	m := machines("up vs", "up ls")
	trees := []tree{{Keeping: honeyant.Policy{}.On(m)}, {Keeping: honeyant.Policy{Copies: 1}.On(m)}}
	if holdsAll(trees, &whole, 2) {
		t.Error("new files with one copy may be on the first machine only")
	}
}

// In an outage people are told who is missed, since when, how many must return, and what helps.
func TestOutageNamesTheSilent(t *testing.T) {
	since := time.Date(2026, 5, 4, 12, 3, 0, 0, time.Local)
	for name, c := range map[string]struct {
		m     *honeyant.Map
		there []honeyant.NodeID
		want  []string
		not   string
	}{
		"two of three voters":  {machines("up vs", "up vs", "up vs"), []honeyant.NodeID{1}, []string{"n2 and n3 do not answer since 2026-05-04 12:03.", "1 of n2 and n3 is back", "run on n1: systemctl stop honeyant && honeyant node promote"}, ""},
		"the first of two":     {machines("up vs", "up ls"), []honeyant.NodeID{2}, []string{"n1 does not answer", "as soon as n1 is back", "run on n2: systemctl stop honeyant && honeyant node promote"}, ""},
		"all that have names":  {machines("up vs", "up s"), []honeyant.NodeID{2}, []string{"honeyant backup restore"}, "promote"},
		"an election":          {machines("up vs", "up vs", "up vs"), []honeyant.NodeID{1, 2}, []string{"within seconds"}, "promote"},
		"three of five voters": {machines("up v", "up v", "up v", "up v", "up v"), []honeyant.NodeID{1, 2}, []string{"1 of n3, n4 and n5 is back"}, ""},
	} {
		o := outage{m: c.m, since: since, answers: map[honeyant.NodeID]bool{}}
		for _, id := range c.there {
			o.answers[id] = true
		}
		found := alerts.Judge(&alerts.Snapshot{Now: time.Now(), Outage: o.facts(errors.New("no leader"))}, &alerts.Settings{}, nil)
		text := found[0].Text()
		for _, want := range c.want {
			if !strings.Contains(text, want) {
				t.Errorf("%s: %q is not in:\n%s", name, want, text)
			}
		}
		if c.not != "" && strings.Contains(text, c.not) {
			t.Errorf("%s: %q is in:\n%s", name, c.not, text)
		}
	}
}
