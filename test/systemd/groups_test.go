package systemd_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// commandInGroups returns a command that runs in a new control group below this process's, in the
// hierarchies by which systemd follows its units, and in those of the named controllers of cgroup
// v1. The name must begin with one from engine.Group.
//
// systemd-nspawn --keep-unit puts a container below the group of its caller. Two containers from
// one group would share the groups of all their units. Neither could then kill or empty one, and a
// stop would wait for the other's processes.
func commandInGroups(t *testing.T, name string, controllers []string, args ...string) *exec.Cmd {
	t.Helper()
	own, err := os.ReadFile("/proc/self/cgroup")
	check(t, err)
	mounts := map[string][]string{"name=systemd": {"/sys/fs/cgroup/systemd"}, "": {"/sys/fs/cgroup", "/sys/fs/cgroup/unified"}}
	for _, controller := range controllers {
		mounts[controller] = []string{"/sys/fs/cgroup/" + controller}
	}
	var lists []string
	for line := range strings.Lines(string(own)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers, path
		for _, mount := range mounts[fields[1]] {
			if _, err := os.Stat(filepath.Join(mount, "cgroup.procs")); err == nil {
				group := filepath.Join(mount, fields[2], name)
				check(t, os.Mkdir(group, 0o755))
				lists = append(lists, filepath.Join(group, "cgroup.procs"))
			}
		}
	}
	const enter = `while [ "$1" != -- ]; do echo $$ >"$1"; shift; done; shift; exec "$@"`
	return exec.Command("sh", slices.Concat([]string{"-ec", enter, "sh"}, lists, []string{"--"}, args)...)
}
