// This file measures a service's memory and the machine's free memory. Caches count as free, and
// swap does not.

package supervisor

import (
	"context"
	"maps"
	"os"

	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// Processes returns those of the service: the descendants of this one, and those in its containers.
func (c *Candidate) Processes(ctx context.Context) []int {
	descendants := proc.WithDescendants(os.Getpid())[1:]
	return append(descendants, proc.WithDescendants(c.Containers(ctx)...)...)
}

// gauge measures the memory of processes. That walks their page tables, which costs more than a
// database at rest. So it waits until they have changed, or used the processor.
type gauge struct {
	footprint func(proc.Process) int64

	ticks map[int]uint64 // at the last measurement, by process
	bytes int64
}

func (g *gauge) read(ticks map[int]uint64) int64 {
	if maps.Equal(ticks, g.ticks) {
		return g.bytes
	}
	g.ticks, g.bytes = ticks, 0
	for pid := range ticks {
		g.bytes += g.footprint(proc.Of(pid))
	}
	return g.bytes
}

// ticksOf returns the processor time of each process.
func ticksOf(processes []int) map[int]uint64 {
	ticks := map[int]uint64{}
	for _, pid := range processes {
		s, _ := proc.Of(pid).Stat() // then it has ended
		ticks[pid] = s.Used
	}
	return ticks
}

// freeMemory returns 0 only if it is unknown.
func freeMemory() int64 {
	_, free := isolation.Memory()
	return free
}
