package availability

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// spread deals services of some sizes to machines with some free memory.
func spread(free, sizes []int64) *Colony {
	c, room := &Colony{Settled: true}, map[string]int64{}
	for i, bytes := range free {
		c.Machines = append(c.Machines, Machine{ID: fmt.Sprint(i), Up: true, Fit: true})
		room[fmt.Sprint(i)] = bytes
	}
	for i, size := range sizes {
		run := Run{Definition: Definition{Name: fmt.Sprint(i)}, Owner: fmt.Sprint(i % len(free)), Running: true, Memory: size, Free: room}
		run.Standby = slices.DeleteFunc(slices.Sorted(maps.Keys(room)), func(id string) bool { return id == run.Owner })
		c.Services = append(c.Services, run)
	}
	return c
}

func canLose(c *Colony) int {
	all := c.Assess()
	return all.Summary(len(c.Machines)).CanLose
}

func TestSixServicesOnThreeMachines(t *testing.T) {
	for free, want := range map[[3]int64]int{{189, 189, 189}: 0, {190, 190, 100}: 0, {190, 190, 190}: 1, {380, 380, 0}: 1, {760, 760, 760}: 2} {
		if got := canLose(spread(free[:], slices.Repeat([]int64{190}, 6))); got != want {
			t.Errorf("with %d free, %d machines may fail, want %d", free, got, want)
		}
	}
}

func TestWhatIsPromisedFitsInAnyOrder(t *testing.T) {
	random, promises := rand.New(rand.NewPCG(1, 1)), 0
	some := func(n int, most int64) (all []int64) {
		for range n {
			all = append(all, 1+random.Int64N(most))
		}
		return all
	}
	for range 3000 {
		free, sizes := some(3+random.IntN(3), 30), some(1+random.IntN(10), 10)
		lost := random.Perm(len(free))[:canLose(spread(free, sizes))]
		promises += len(lost)
		for _, i := range random.Perm(len(sizes)) {
			if !slices.Contains(lost, i%len(free)) {
				continue
			}
			able := slices.DeleteFunc(random.Perm(len(free)), func(m int) bool { return slices.Contains(lost, m) || free[m] < sizes[i] })
			if len(able) == 0 {
				t.Fatalf("without %d, service %d of %d does not fit into %d", lost, i, sizes, free)
			}
			free[able[0]] -= sizes[i]
		}
	}
	if promises < 2000 {
		t.Errorf("only %d losses were promised", promises)
	}
}
