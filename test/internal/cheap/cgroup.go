package cheap

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	cgroups     = "/sys/fs/cgroup"
	memoryBytes = 460 << 20 // what the kernel leaves of 512 MB
)

// limit has the files of a controller and their values, for both versions of cgroups.
type limit struct {
	controller string
	v1, v2     map[string]any
}

var (
	memoryLimit = limit{
		controller: "memory",
		v1:         map[string]any{"memory.limit_in_bytes": memoryBytes, "memory.swappiness": 0},
		v2:         map[string]any{"memory.max": memoryBytes, "memory.swap.max": 0},
	}
	processorLimit = limit{
		controller: "cpu",
		v1:         map[string]any{"cpu.cfs_period_us": 50000, "cpu.cfs_quota_us": 25000},
		v2:         map[string]any{"cpu.max": "25000 50000"},
	}
)

// makeGroup returns the directory of a cgroup with the limit. The colony's sweep finds it by name.
// In version 1 it is below the test's own group. Version 2 allows no limits there.
func (l limit) makeGroup(name string) (dir string, err error) {
	var files map[string]any
	for _, own := range proc.Self.Cgroups() {
		if slices.Contains(strings.Split(own.Controllers, ","), l.controller) {
			dir, files = filepath.Join(cgroups, l.controller, own.Path, name), l.v1
		}
	}
	if files == nil {
		dir, files = filepath.Join(cgroups, name), l.v2
		if err := l.enable(); err != nil {
			return "", err
		}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", fmt.Errorf("cheap machines need cgroups: %w", err)
	}
	for file, value := range files {
		if err := os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, value), 0); err != nil {
			return "", fmt.Errorf("cheap machines need the cgroup controller %s: %w", l.controller, err)
		}
	}
	return dir, nil
}

// enable gives new groups of version 2 the controller. The top of a container's own cgroup
// namespace refuses that, because it has processes.
func (l limit) enable() error {
	err := os.WriteFile(filepath.Join(cgroups, "cgroup.subtree_control"), []byte("+"+l.controller), 0)
	if err != nil {
		return fmt.Errorf("cheap machines need the cgroup controller %s; start a container with --cgroupns=host: %w", l.controller, err)
	}
	return nil
}

// enter is put before the command line of a program that is to run in a cgroup.
func enter(dir string) []string {
	return []string{"sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, dir}
}
