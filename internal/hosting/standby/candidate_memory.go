// A service is placed by the memory that it uses, so that nobody has to declare a figure.
//
// Invariant: caches count as free, and swap does not.

package standby

import (
	"context"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Processes returns those of the service: the descendants of this one, and those in its containers.
func (c *Candidate) Processes(ctx context.Context) []int {
	stats, _ := proc.Stats() // then only the containers are known
	children := map[int][]int{}
	for pid, s := range stats {
		children[s.Parent] = append(children[s.Parent], pid)
	}
	all := slices.Concat(children[os.Getpid()], c.Containers(ctx))
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i]]...)
		delete(children, all[i])
	}
	return all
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
	total, free := proc.Memory()
	if total == 0 {
		return 0
	}
	return max(1, min(free, freeInGroups("/sys/fs/cgroup", proc.Self.Cgroups())))
}

// freeInGroups is for a machine that is a container. It leaves the process's own group out, whose
// limit binds only one service.
func freeInGroups(root string, groups []proc.Cgroup) int64 {
	free := int64(math.MaxInt64)
	for _, g := range groups {
		top, limitFile, kinds := root, "memory.max", []string{"anon", "shmem"}
		if slices.Contains(strings.Split(g.Controllers, ","), "memory") {
			top, limitFile, kinds = root+"/memory", "memory.limit_in_bytes", []string{"total_rss", "total_shmem"}
		} else if g.Controllers != "" {
			continue
		}
		for path := filepath.Dir(filepath.Clean("/" + g.Path)); ; path = filepath.Dir(path) {
			free = min(free, freeInGroup(filepath.Join(top, path), limitFile, kinds))
			if path == "/" {
				break
			}
		}
	}
	return free
}

func freeInGroup(dir, limitFile string, kinds []string) int64 {
	limit, _ := os.ReadFile(filepath.Join(dir, limitFile)) // then it has none
	free, err := strconv.ParseInt(strings.TrimSpace(string(limit)), 10, 64)
	if err != nil {
		return math.MaxInt64
	}
	stat, _ := os.ReadFile(filepath.Join(dir, "memory.stat")) // each group with a limit has it
	used := proc.Fields(strings.ReplaceAll(string(stat), " ", ":"))
	for _, kind := range kinds {
		free -= int64(used.Number(kind, 10))
	}
	return free
}
