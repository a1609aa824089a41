package copies

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
)

const (
	tick      = 250 * time.Millisecond
	startTime = time.Second
	footprint = 100
)

// colony plays three machines, whose runners do as the board says.
type colony struct {
	*testing.T
	board   *Board
	wanted  Wanted
	runners map[place]*runner
	memory  map[honeyant.NodeID]int64 // 0: plenty
	away    honeyant.NodeID
	crashes place

	fewest int // the least number of copies that have served since it was reset
	seen   map[spec.Release]bool
}

type runner struct {
	Report
	began, permitted time.Time
}

func play(t *testing.T, test func(c *colony)) {
	synctest.Test(t, func(t *testing.T) {
		test(&colony{T: t, board: NewBoard(1), runners: map[place]*runner{}, memory: map[honeyant.NodeID]int64{}, seen: map[spec.Release]bool{}})
	})
}

func release(number int, n spec.CopyCount) spec.Release {
	return spec.Release{App: "shop", Number: number, Copies: n}
}

func (c *colony) try(r spec.Release) { c.wanted.Live = r }

func (c *colony) deploy(r spec.Release) { c.wanted = Wanted{Live: r, Admitted: r} }

func (c *colony) keep(node honeyant.NodeID, r spec.Release) {
	if at := (place{node, r}); c.runners[at] == nil && r.App != "" {
		c.runners[at] = &runner{Report: Report{Node: node, Release: r, Port: r.Number, Timeout: failover.DefaultTimeout}}
	}
}

func (c *colony) free(node honeyant.NodeID) int64 {
	free := c.memory[node]
	for at, r := range c.runners {
		if at.node == node && r.Running && free != 0 {
			free -= footprint
		}
	}
	return free
}

func (c *colony) step(at place, r *runner) {
	isKilled := time.Now().After(r.permitted)
	if r.Running && (r.Draining || isKilled || at == c.crashes) {
		if at == c.crashes {
			r.Exits++
		}
		r.Running, r.Draining = false, false
	}
	r.Answers = r.Running && time.Since(r.began) >= startTime
	r.Free, r.Memory = c.free(at.node), 0
	if r.Running {
		r.Memory = footprint
	}
	if at.node == c.away {
		return
	}
	o := c.board.Report(r.Report, c.wanted, time.Now())
	r.Served, r.permitted = o.Served == at.release, time.Now().Add(r.Timeout-2*tick)
	switch {
	case o.Verb == failover.Wait && r.Running:
		c.Fatalf("%v would be killed", at)
	case o.Verb == failover.Leave:
		r.Draining = r.Running
	case o.Verb == failover.Keep && !r.Running:
		r.Running, r.began = true, time.Now()
	}
	for _, needed := range o.Needed {
		c.keep(at.node, needed)
	}
	if !r.Running && (o.Needed != nil || c.wanted == (Wanted{})) && !slices.Contains(o.Needed, at.release) && at.release != c.wanted.Live {
		r.Gone = true
		c.board.Report(r.Report, c.wanted, time.Now())
		delete(c.runners, at)
	}
}

func (c *colony) run(d time.Duration) {
	inOrder := func(x, y place) int { return 1000*(int(x.node)-int(y.node)) + x.release.Number - y.release.Number }
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(tick) {
		for node := range honeyant.NodeID(3) {
			c.keep(node+1, c.wanted.Live)
		}
		for _, at := range slices.SortedFunc(maps.Keys(c.runners), inOrder) {
			c.step(at, c.runners[at])
		}
		if c.board.Filling() > 0 {
			continue
		}
		found := c.board.Targets("shop", c.wanted, time.Now())
		c.fewest, c.seen[found.Release] = min(c.fewest, len(found.Served)), true
		if found.Release == c.wanted.Live && c.wanted.Live != c.wanted.Admitted {
			c.Fatalf("release %d is served during its trial", found.Release.Number)
		}
	}
}

// after checks the copies that are no spares.
func (c *colony) after(d time.Duration, want string) {
	c.Helper()
	c.run(d)
	var got []string
	for _, one := range c.board.Describe("shop", c.wanted, time.Now(), honeyant.NodeID.String).All {
		if one.State != spec.CopySpare {
			got = append(got, fmt.Sprint(one.Machine, ":", one.Release.Number, " ", one.State))
		}
	}
	if strings.Join(got, ", ") != want {
		c.Fatalf("the copies are %q, want %q", got, want)
	}
}

// serves checks that so many copies took visitors throughout.
func (c *colony) serves(least int, during func()) {
	c.Helper()
	c.fewest = spec.MostCopies
	during()
	if c.fewest < least {
		c.Fatalf("at times %d copies served, want %d", c.fewest, least)
	}
}

func TestANewReleaseStartsBesideTheOldOneOnItsMachines(t *testing.T) {
	play(t, func(c *colony) {
		c.away = 1
		c.deploy(release(1, 2))
		c.after(5*time.Second, "n2:1 serving, n3:1 serving")
		c.away = 0
		c.serves(2, func() {
			c.try(release(2, 2))
			c.after(time.Minute, "n2:1 serving, n2:2 ready, n3:1 serving, n3:2 ready")
			c.deploy(release(1, 2))
			c.after(time.Second, "n2:1 serving, n3:1 serving")
			c.deploy(release(3, spec.OnEachMachine))
			c.after(3*time.Second, "n1:3 serving, n2:3 serving, n3:3 serving")
		})
		if c.seen[release(2, 2)] {
			c.Error("a release that was taken back has had visitors")
		}
	})
}

func TestASpareTakesThePlaceOfAMachineThatIsAway(t *testing.T) {
	play(t, func(c *colony) {
		c.deploy(release(1, 2))
		c.after(5*time.Second, "n1:1 serving, n2:1 serving")
		c.serves(1, func() {
			c.away = 1
			c.after(3*time.Second, "n1:1 silent, n2:1 serving")
			c.after(5*time.Second, "n2:1 serving, n3:1 serving")
			c.deploy(release(2, 2))
			c.run(5 * time.Second)
			c.away = 0
			c.after(time.Minute, "n2:2 serving, n3:2 serving")
		})
	})
}

func TestASpareTakesThePlaceOfACopyThatKeepsExiting(t *testing.T) {
	play(t, func(c *colony) {
		c.crashes = place{1, release(1, 1)}
		c.deploy(release(1, 1))
		c.run(tick * 6)
		c.runners[c.crashes].Resting = true
		c.runners[c.crashes].Exits = spec.ManyCrashes
		c.after(10*time.Second, "n1:1 failing, n2:1 serving")
	})
}

func TestMachinesWithoutMemoryForTwoTakeTurns(t *testing.T) {
	play(t, func(c *colony) {
		c.memory = map[honeyant.NodeID]int64{1: 150, 2: 150, 3: 150}
		c.deploy(release(1, 3))
		c.after(5*time.Second, "n1:1 serving, n2:1 serving, n3:1 serving")
		c.serves(2, func() {
			c.try(release(2, 3))
			c.after(time.Minute, "n1:1 cramped, n1:2 ready, n2:1 serving, n2:2 cramped, n3:1 serving, n3:2 cramped")
			c.deploy(release(1, 3))
			c.after(time.Minute, "n1:1 serving, n2:1 serving, n3:1 serving")
		})
		c.serves(1, func() {
			c.deploy(release(3, 3))
			c.after(time.Minute, "n1:3 serving, n2:3 serving, n3:3 serving")
		})
	})
}

func TestAnotherMachineMakesRoomIfTheFirstOneDies(t *testing.T) {
	play(t, func(c *colony) {
		c.memory = map[honeyant.NodeID]int64{1: 150, 2: 150, 3: 150}
		c.deploy(release(1, 3))
		c.run(5 * time.Second)
		c.try(release(2, 3))
		c.run(10 * time.Second)
		c.away = 1
		c.after(time.Minute, "n2:1 cramped, n2:2 ready, n3:1 serving, n3:2 cramped")
	})
}

func TestALoneCopyWithoutMemoryForTwoMoves(t *testing.T) {
	play(t, func(c *colony) {
		c.memory = map[honeyant.NodeID]int64{1: 150, 2: 150, 3: 150}
		c.deploy(release(1, 1))
		c.after(5*time.Second, "n1:1 serving")
		c.serves(1, func() {
			c.deploy(release(2, 1))
			c.after(time.Minute, "n2:2 serving")
		})
	})
}

func TestAPauseEndsOnlyWhenTheLastCopyIsDead(t *testing.T) {
	play(t, func(c *colony) {
		c.deploy(release(1, 2))
		c.run(5 * time.Second)
		c.away, c.wanted = 1, Wanted{}
		c.after(failover.DefaultTimeout-2*tick, "n1:1 silent, n2:1 serving")
		c.after(orphanLimit, "")
		if apps := c.board.Apps(); len(apps) > 0 {
			c.Errorf("the board still lists %q", apps)
		}
	})
}

func TestNoChangeOfLeaderOrReleaseLeavesVisitorsWithoutACopy(t *testing.T) {
	for seed := range uint64(30) {
		play(t, func(c *colony) {
			dice := rand.New(rand.NewPCG(seed, 0))
			c.deploy(release(1, 2))
			c.run(5 * time.Second)
			c.serves(1, func() {
				for number := 2; number < 30; number++ {
					next := release(number, []spec.CopyCount{1, 2, 3, spec.OnEachMachine}[dice.IntN(4)])
					switch dice.IntN(4) {
					case 0:
						c.board = NewBoard(uint64(number))
					case 1:
						c.try(next)
					case 2:
						c.deploy(c.wanted.Admitted)
					case 3:
						c.deploy(next)
					}
					c.run(tick * time.Duration(1+dice.IntN(30)))
				}
			})
		})
	}
}
