package edges

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/provision/localcluster"
)

var (
	seedFlag = flag.Uint64("seed", 0, "decides the values; default: a fixed one, or a new one with -long")
	long     = flag.Bool("long", false, "also try the slow limits, and more values")
	only     = flag.String("limits", "", "try only the limits that match this regular expression")
)

func TestEdges(t *testing.T) {
	program := os.Getenv(localcluster.ProgramEnv)
	if testing.Short() || program == "" {
		t.Skip("it needs the built programs: make suite NAME=edges")
	}
	seed := cmp.Or(*seedFlag, seedtest.Fixed)
	if *long {
		seed = cmp.Or(*seedFlag, rand.Uint64())
	}
	t.Logf("SEED=%d", seed)
	c := startColony(t, seed)

	var samples []*sample
	c.stage("the old release", func() {
		samples = c.makeSamples(func(e edge) []int {
			switch {
			case e.slow:
				return nil
			case *long:
				return []int{e.max, e.max + 1}
			case strings.Contains(e.what, "path"):
				return []int{e.max}
			}
			return nil
		})
		// That release does not say what its trash leaves out.
		samples = slices.DeleteFunc(samples, func(s *sample) bool { return len(s.fitForTrash()) < len(s.want) })
		c.saveAndDelete(samples, "old")
	})
	c.stage("the upgrade", func() {
		c.upgrade(program)
		c.bringBack(samples, "old")
	})
	c.stage("samples", func() {
		samples = c.makeSamples(c.values)
		c.each(samples, "settings", c.setPolicyAndQuota)
		c.check("quota ls", c.do("quota", "ls"))
		c.saveAndDelete(samples, "new")
		c.checkLists()
	})
	c.stage("restores", func() { c.bringBack(samples, "new") })
	c.stage("commands", func() { c.each(samples, "commands", c.nameInCommands) })
	c.stage("calls", func() {
		c.doors = openDoors(c, program+"-gateway")
		defer c.doors.close()
		c.makeCalls()
	})
	c.stage("health", c.checkHealth)
	c.stage("the backup", func() {
		c.each(samples, "reading", c.remember)
		c.restoreBackup()
		c.each(samples, "after backup restore", func(s *sample) error { return c.holds(s.top, s.want) })
	})
}

func (c *colony) stage(name string, do func()) {
	began := time.Now()
	do()
	c.mustRun()
	if !c.t.Failed() { // the errors stay the last messages
		c.t.Logf("%s: %.1f s", name, time.Since(began).Seconds())
	}
}

func (c *colony) each(samples []*sample, what string, do func(*sample) error) {
	for _, s := range samples {
		c.check(s.label+": "+what, do(s))
	}
}

// chosen returns the limits of this run.
func chosen() (list []edge) {
	wanted := regexp.MustCompile(*only)
	for _, page := range slices.Sorted(maps.Keys(edges)) {
		for _, e := range edges[page] {
			e.what = page + ", " + e.what
			if wanted.MatchString(e.what) && (*long || !e.slow) {
				list = append(list, e)
			}
		}
	}
	return list
}

// values lie below, at and above a limit. A prefix or a suffix can take one that is well below it
// over another limit, so the distance varies. A short run takes one that works, and one that is
// refused.
func (c *colony) values(e edge) []int {
	distance := func() int { return 1 + c.chance.IntN(min(32, e.max/4)) }
	list := []int{e.max - distance(), e.max, e.max + 1}
	switch {
	case *long && e.slow:
		return list[1:]
	case *long:
		return append(list, e.max-1, e.max+distance())
	case e.errno != nil || e.call != nil:
		return []int{list[c.chance.IntN(2)], e.max + 1}
	}
	return []int{list[c.chance.IntN(3)]}
}

func (c *colony) makeSamples(values func(edge) []int) (samples []*sample) {
	for _, e := range chosen() {
		if e.sample == nil {
			continue
		}
		for _, n := range values(e) {
			s := &sample{label: fmt.Sprintf("%s = %d", e.what, n), mount: c.writer.Mount, top: c.newDir(), level: c.level, chance: c.chance, alphabet: seedtest.OddBytes}
			if c.chance.IntN(4) == 0 {
				s.alphabet = seedtest.OddWide
			}
			s.file = s.top + "/" + s.draw(20)
			var want error
			if n > e.max {
				want = e.errno
			}
			err := e.sample(s, n)
			if !errors.Is(err, want) {
				c.check(s.label, fmt.Errorf("got %q, want %v", brief(fmt.Sprint(err)), want))
			}
			if err == nil {
				samples = append(samples, s)
			}
		}
	}
	c.each(samples, "reading", c.remember)
	return samples
}

func (c *colony) makeCalls() {
	for _, e := range chosen() {
		if e.call == nil {
			continue
		}
		for _, n := range c.values(e) {
			err := e.call(c, n)
			if n > e.max {
				err = wantRefusal(err, e.says)
			}
			c.check(fmt.Sprintf("%s = %d", e.what, n), err)
		}
	}
}

func wantRefusal(err error, says string) error {
	if r, ok := errors.AsType[refusal](err); ok && strings.Contains(r.Error(), says) {
		return nil
	}
	return fmt.Errorf("got %v, want a refusal that says %q", err, says)
}
