package systemd_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// memoryGroup returns a control group of cgroup v1 for the machine's memory, below this process's.
func (c *container) memoryGroup() string {
	c.t.Helper()
	own, err := os.ReadFile("/proc/self/cgroup")
	check(c.t, err)
	for line := range strings.Lines(string(own)) {
		if _, path, found := strings.Cut(strings.TrimSpace(line), ":memory:"); found {
			return filepath.Join("/sys/fs/cgroup/memory", path, c.group)
		}
	}
	return ""
}

// limitMemory holds for all that the machine starts from now on.
func (c *container) limitMemory(bytes int) {
	c.t.Helper()
	group := c.memoryGroup()
	if group == "" {
		c.t.Fatal("needs the memory controller of cgroup v1")
	}
	check(c.t, os.Mkdir(group, 0o755))
	check(c.t, os.WriteFile(filepath.Join(group, "memory.limit_in_bytes"), []byte(strconv.Itoa(bytes)), 0o644))
	check(c.t, os.WriteFile(filepath.Join(group, "cgroup.procs"), []byte(strconv.Itoa(c.init)), 0o644))
	c.do("systemctl", "restart", "ssh")
}

// logMemory tells what the machine's programs hold, and fails if one was killed for it.
func (c *container) logMemory() {
	c.t.Helper()
	const sum = `for p in /proc/[0-9]*; do echo "$(cat $p/comm) $(grep ^Pss: $p/smaps_rollup)"; done 2>/dev/null |
		awk '{ kb[$1] += $3; all += $3 } END { for (name in kb) if (kb[name] > 10000) printf "%s %d, ", name, kb[name]/1024; printf "in all %d MiB", all/1024 }'`
	c.t.Log(c.do("sh", "-c", sum))
	kills, err := os.ReadFile(filepath.Join(c.memoryGroup(), "memory.oom_control"))
	check(c.t, err)
	if !strings.Contains(string(kills), "oom_kill 0\n") {
		c.t.Errorf("a program was killed for memory: %s", kills)
	}
}

// delegateLimits restarts the machine with so much memory and so many tasks. Its systemd may divide
// them, so the limits of its units are in force.
func (c *container) delegateLimits(bytes, tasks int) {
	c.t.Helper()
	c.controllers = []string{"memory", "pids"}
	c.reboot()
	check(c.t, os.WriteFile(c.delegated("memory")+"/memory.limit_in_bytes", []byte(strconv.Itoa(bytes)), 0o644))
	check(c.t, os.WriteFile(c.delegated("pids")+"/pids.max", []byte(strconv.Itoa(tasks)), 0o644))
	for _, controller := range c.controllers { // its namespace shows only its own group there
		c.do("mount", "-o", "remount,bind,rw", "/sys/fs/cgroup/"+controller)
	}
	c.do("systemctl", "daemon-reexec")
	c.do("systemctl", "start", "ssh")
}

// delegated returns the machine's group for one of its controllers.
func (c *container) delegated(controller string) string {
	c.t.Helper()
	for _, g := range proc.Of(c.nspawn).Cgroups() {
		if g.Controllers == controller && strings.Contains(g.Path, c.group) {
			return filepath.Join("/sys/fs/cgroup", controller, g.Path)
		}
	}
	c.t.Fatalf("needs the controller %s of cgroup v1", controller)
	return ""
}
