package namespaces_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// memoryGroup is a cgroup, of version 1 or 2, in which something is killed beyond a limit, page
// cache included.
type memoryGroup string

func newMemoryGroup(name string, limit int64) (g memoryGroup, err error) {
	dir, file := filepath.Join("/sys/fs/cgroup/memory", name), "memory.limit_in_bytes"
	if _, err := os.Stat("/sys/fs/cgroup/memory"); err != nil {
		raw, err := os.ReadFile("/sys/fs/cgroup/cgroup.subtree_control")
		if err != nil || !strings.Contains(string(raw), "memory") {
			return "", errors.New("no memory controller of cgroups, neither version 1 nor 2")
		}
		dir, file = filepath.Join("/sys/fs/cgroup", name), "memory.max"
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return "", err
	}
	return memoryGroup(dir), os.WriteFile(filepath.Join(dir, file), []byte(fmt.Sprint(limit)), 0)
}

// enter is put before the command line of a program that is to run in the group.
func (g memoryGroup) enter() []string {
	return []string{"sh", "-c", "echo $$ >" + filepath.Join(string(g), "cgroup.procs") + ` && exec "$@"`, "sh"}
}

// confine starts the machine's daemon again in a group of its own.
func (c *colony) confine(m *machine, limit int64) memoryGroup {
	m.Colony.T.Helper()
	group, err := newMemoryGroup(m.Namespace(), limit)
	if err != nil {
		c.t.Skip(err)
	}
	c.restartUnder(m, group.enter())
	return group
}

// withoutLock runs a daemon that may not lock its program in memory.
var withoutLock = []string{"prlimit", "--memlock=0", "setpriv", "--bounding-set=-ipc_lock", "--inh-caps=-ipc_lock"}

func (c *colony) restartUnder(m *machine, wrapper []string) {
	m.Stop()
	m.Enter = wrapper
	m.Start()
	m.AwaitMount()
	c.healthy(m, 30*time.Second)
}

// kills counts what was killed for memory.
func (g memoryGroup) kills(t *testing.T) (n int) {
	t.Helper()
	for _, file := range []string{"memory.oom_control", "memory.events"} {
		raw, err := os.ReadFile(filepath.Join(string(g), file))
		if err != nil {
			continue
		}
		for line := range strings.Lines(string(raw)) {
			if _, err := fmt.Sscanf(line, "oom_kill %d", &n); err == nil {
				return n
			}
		}
	}
	t.Fatalf("%s does not count what it kills", g)
	return 0
}

// resident reads what the kernel says of a daemon's memory, in bytes: VmRSS or VmHWM, the peak.
func resident(m *machine, field string) int64 {
	m.Colony.T.Helper()
	f, err := os.Open(fmt.Sprintf("/proc/%d/status", m.Daemon().Pid()))
	m.Colony.Must(err)
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		var kib int64
		if _, err := fmt.Sscanf(s.Text(), field+": %d kB", &kib); err == nil {
			return kib << 10
		}
	}
	m.Colony.T.Fatalf("%s has no %s: is it dead?", m.Name, field)
	return 0
}

// TestMemory: a daemon with a cap of 96 MiB lives in a cgroup of 200 MiB through a gigabyte and
// thousands of small files.
func TestMemory(t *testing.T) {
	c := newColony(t, plan{diskMiB: 1700})
	m := c.Machines[0]
	const mib = 1 << 20
	idlesWithin := func(allowed int64) {
		t.Helper()
		c.pass(3 * time.Second)
		idle := resident(m, "VmRSS")
		t.Logf("idle: %d MiB resident, %d of them locked", idle/mib, resident(m, "VmLck")/mib)
		if idle > allowed*mib {
			t.Errorf("%d MiB resident when idle, %d are allowed", idle/mib, allowed)
		}
	}
	c.restartUnder(m, withoutLock)
	idlesWithin(60)
	c.confine(m, 200<<20)
	idlesWithin(68) // the lock adds the pages of the program that an idle daemon does not use
	began := time.Now()
	big := pattern(5, 4<<20)
	f, err := os.Create(filepath.Join(m.Mount, "big"))
	check(t, err)
	for range 256 {
		_, err := f.Write(big)
		check(t, err)
	}
	check(t, f.Sync())
	check(t, f.Close())
	t.Logf("1 GiB written at %.0f MB/s, peak %d MiB", 1074/time.Since(began).Seconds(), resident(m, "VmHWM")/mib)
	began = time.Now()
	f, err = os.Open(filepath.Join(m.Mount, "big"))
	check(t, err)
	defer f.Close()
	got := make([]byte, len(big))
	for i := range 256 {
		if _, err := io.ReadFull(f, got); err != nil || string(got) != string(big) {
			t.Fatalf("piece %d of the gigabyte reads wrongly: %v", i, err)
		}
	}
	t.Logf("and read at %.0f MB/s, peak %d MiB", 1074/time.Since(began).Seconds(), resident(m, "VmHWM")/mib)
	began = time.Now()
	var programs sync.WaitGroup
	var small [4]*traffic
	for i := range small {
		programs.Go(func() { small[i] = tree(m, fmt.Sprintf("small%d", i), 1250, 6000) })
	}
	programs.Wait()
	t.Logf("5,000 files of 6 kB at %.0f/s by 4 programs, peak %d MiB", 5000/time.Since(began).Seconds(), resident(m, "VmHWM")/mib)
	small[3].whole(t, c.Machines[1])
	if peak := resident(m, "VmHWM"); peak > 160*mib {
		t.Errorf("peak of %d MiB resident, 160 are allowed", peak/mib)
	}
}
