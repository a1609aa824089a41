// This file finds a machine's memory, or its container's if that is less. Caches count as free, and
// swap does not.

package isolation

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Memory returns the machine's, in bytes. Either figure is 0 only if it is unknown.
func Memory() (total, free int64) {
	total, free = proc.Memory()
	if total == 0 {
		return 0, 0
	}
	limit, left := memoryInGroups("/sys/fs/cgroup", proc.Self.Cgroups())
	return min(total, limit), max(1, min(free, left))
}

// memoryInGroups leaves the process's own group out, whose limit binds only one service.
func memoryInGroups(root string, groups []proc.Cgroup) (total, free int64) {
	total, free = math.MaxInt64, math.MaxInt64
	for _, g := range groups {
		top, limitFile, kinds := root, "memory.max", []string{"anon", "shmem"}
		if slices.Contains(strings.Split(g.Controllers, ","), "memory") {
			top, limitFile, kinds = root+"/memory", "memory.limit_in_bytes", []string{"total_rss", "total_shmem"}
		} else if g.Controllers != "" {
			continue
		}
		for path := filepath.Dir(filepath.Clean("/" + g.Path)); ; path = filepath.Dir(path) {
			limit, left := memoryInGroup(filepath.Join(top, path), limitFile, kinds)
			total, free = min(total, limit), min(free, left)
			if path == "/" {
				break
			}
		}
	}
	return total, free
}

func memoryInGroup(dir, limitFile string, kinds []string) (total, free int64) {
	limit, _ := os.ReadFile(filepath.Join(dir, limitFile)) // then it has none
	total, err := strconv.ParseInt(strings.TrimSpace(string(limit)), 10, 64)
	if err != nil {
		return math.MaxInt64, math.MaxInt64
	}
	stat, _ := os.ReadFile(filepath.Join(dir, "memory.stat")) // each group with a limit has it
	used := proc.Fields(strings.ReplaceAll(string(stat), " ", ":"))
	free = total
	for _, kind := range kinds {
		free -= int64(used.Number(kind, 10))
	}
	return total, free
}
