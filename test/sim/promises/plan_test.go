package promises

import (
	"fmt"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/honeyant/honeyant"
)

// plan is a colony and what happens to it. Numbers that name a machine, a file or a directory are
// taken modulo what is there. Of each choice the plainest is the first: rapid shortens towards it.
type plan struct {
	Seed     uint64
	Machines []machine
	Steps    []step
	Trials   []trial
	Dark     bool // at the end all machines lose their power at the same moment
}

// machine is how one joins.
type machine struct {
	Capacity int64 // bytes; 0: it stores nothing
	Zone     string
}

func (m machine) String() string {
	s := "stores nothing"
	if m.Capacity > 0 {
		s = fmt.Sprintf("%d MiB", m.Capacity>>20)
	}
	if m.Zone != "" {
		s += ", zone " + m.Zone
	}
	return s
}

// kind is what a step does.
type kind int

const (
	write  kind = iota // one file on one machine
	burst              // new files on all machines at the same time
	pause              // nothing for a while
	away               // a machine dies or stops, and comes back
	leave              // a machine dies or stops, and stays away until a later return
	back               // all machines that are away come back
	cut                // a link carries nothing for a while
	join               // one more machine
	retire             // a machine is drained and removed
	policy             // a directory gets a policy
	fill               // the colony is filled up
	clone              // an image of a machine is started, and deleted later
)

// change is what a write does to a file.
type change int

const (
	create change = iota
	extend
	replace // by a new file that is renamed over it
	rename
	remove
)

// wait is how much a program waits for.
type wait int

const (
	closed  wait = iota // close
	fsynced             // fsync before close
	synced              // sync of all that the machine wrote
	watched             // close while another machine has the file open
)

// fall is how a machine ends.
type fall int

const (
	powerOff fall = iota
	killed
	stopped
)

func (f fall) String() string { return [...]string{"loses its power", "is killed", "is stopped"}[f] }

type step struct {
	Kind    kind
	Who     int // machine
	Other   int // machine of a cut, directory of a write or a policy
	File    int
	Size    int
	Change  change
	Sync    wait
	Fall    fall
	Last    time.Duration
	Machine machine
	Policy  honeyant.Policy
}

// trial is one reading of status, taken at its word.
type trial struct {
	After time.Duration // of rest before
	Fresh int           // files written just before
	Busy  bool          // machines write while others die
	Who   int           // dies, if nothing tells whose death is the worst
	Fall  fall
}

func one[T any](values ...T) *rapid.Generator[T] { return rapid.SampledFrom(values) }

func machines() *rapid.Generator[machine] {
	const large, small, tiny = 2 << 30, 64 << 20, 24 << 20
	return rapid.Custom(func(t *rapid.T) machine {
		return machine{
			Capacity: one[int64](large, large, large, small, small, tiny, 0, 0).Draw(t, "capacity"),
			Zone:     one("", "", "", "a", "b").Draw(t, "zone"),
		}
	})
}

func policies() *rapid.Generator[honeyant.Policy] {
	return rapid.Custom(func(t *rapid.T) honeyant.Policy {
		p := honeyant.Policy{Copies: one[uint8](0, 2, 3, 1).Draw(t, "copies"), Placement: one(honeyant.PlaceSpread, honeyant.PlaceLocal, honeyant.PlacePinned).Draw(t, "placement")}
		if p.Copies > 0 {
			p.MinCopies = uint8(rapid.IntRange(0, int(p.Copies)).Draw(t, "least"))
		}
		if p.Placement == honeyant.PlacePinned {
			for _, id := range rapid.SliceOfNDistinct(rapid.IntRange(1, 4), 1, 3, rapid.ID[int]).Draw(t, "pinned") {
				p.Pinned = append(p.Pinned, honeyant.StoreID(id))
			}
		}
		return p
	})
}

func steps() *rapid.Generator[step] {
	return rapid.Custom(func(t *rapid.T) step {
		s := step{Kind: one(write, write, write, write, write, burst, burst, pause, away, away, leave, back, cut, join, policy, policy, retire, fill, ail, clone).Draw(t, "kind")}
		who := rapid.IntRange(0, 6)
		switch s.Kind {
		case write:
			s.Who, s.Other, s.File = who.Draw(t, "who"), rapid.IntRange(0, 8).Draw(t, "directory"), rapid.IntRange(0, 20).Draw(t, "file")
			s.Size = one(5000, 1000, 0, 70_000, 700_000, 5_000_000).Draw(t, "size")
			s.Change, s.Sync = one(create, create, create, extend, extend, replace, rename, remove).Draw(t, "change"), one(closed, fsynced, synced, watched).Draw(t, "sync")
		case burst:
			s.File, s.Size = rapid.IntRange(1, 6).Draw(t, "files"), one(5000, 1000, 100_000).Draw(t, "size")
		case pause:
			s.Last = one(time.Second, 100*time.Millisecond, 15*time.Second, 2*outAfter).Draw(t, "pause")
		case away:
			s.Who, s.Fall, s.Last = who.Draw(t, "who"), one(powerOff, killed, stopped).Draw(t, "fall"), one(time.Second, 100*time.Millisecond, 15*time.Second, 2*outAfter).Draw(t, "away")
		case leave:
			s.Who, s.Fall = who.Draw(t, "who"), one(powerOff, killed, stopped).Draw(t, "fall")
		case cut:
			s.Who, s.Other, s.Last = who.Draw(t, "who"), who.Draw(t, "other"), time.Duration(rapid.IntRange(1, 8).Draw(t, "seconds"))*time.Second
		case join:
			s.Machine = machines().Draw(t, "machine")
		case ail:
			drawAilment(t, &s)
		case clone:
			s = cloneStep(t)
		case retire:
			s.Who = who.Draw(t, "who")
		case policy:
			s.Other, s.Policy = rapid.IntRange(0, 8).Draw(t, "directory"), policies().Draw(t, "policy")
		}
		return s
	})
}

func trials() *rapid.Generator[trial] {
	return rapid.Custom(func(t *rapid.T) trial {
		return trial{
			After: one(15*time.Second, 0, time.Second, 2*outAfter).Draw(t, "after"),
			Fresh: rapid.IntRange(0, 3).Draw(t, "fresh"),
			Busy:  rapid.Bool().Draw(t, "busy"),
			Who:   rapid.IntRange(0, 6).Draw(t, "who"),
			Fall:  one(powerOff, killed, stopped).Draw(t, "fall"),
		}
	})
}

func plans() *rapid.Generator[*plan] {
	return rapid.Custom(func(t *rapid.T) *plan {
		return &plan{
			Machines: rapid.SliceOfN(machines(), 1, 7).Draw(t, "machines"),
			Steps:    rapid.SliceOfN(steps(), 0, 12).Draw(t, "steps"),
			Trials:   rapid.SliceOfN(trials(), 1, 3).Draw(t, "trials"),
			Dark:     rapid.Bool().Draw(t, "dark"),
			Seed:     rapid.Uint64Min(1).Draw(t, "seed"),
		}
	})
}

// policyText is a policy as the command line takes it.
func policyText(p honeyant.Policy) string {
	words := []string{"copies=auto"}
	if p.Copies > 0 {
		words[0] = fmt.Sprintf("copies=%d", p.Copies)
	}
	if p.MinCopies > 0 {
		words = append(words, fmt.Sprintf("min_copies=%d", p.MinCopies))
	}
	place := "placement=" + p.Placement.String()
	for i, id := range p.Pinned {
		place += string(":,"[min(i, 1)]) + id.String()
	}
	return strings.Join(append(words, place), " ")
}

// GoString keeps what rapid prints short: the story tells the rest.
func (p *plan) GoString() string {
	return fmt.Sprintf("%d machines, %d steps, %d trials", len(p.Machines), len(p.Steps), len(p.Trials))
}
