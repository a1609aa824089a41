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
func (m *machine) confine(limit int64) memoryGroup {
	m.c.t.Helper()
	group, err := newMemoryGroup(m.c.net.prefix+"-mem", limit)
	if err != nil {
		m.c.t.Skip(err)
	}
	m.stop()
	m.enter = group.enter()
	m.start()
	m.back()
	m.c.healthy(m, 30*time.Second)
	return group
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
func (m *machine) resident(field string) int64 {
	m.c.t.Helper()
	f, err := os.Open(fmt.Sprintf("/proc/%d/status", m.process.Process.Pid))
	m.c.must(err)
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		var kib int64
		if _, err := fmt.Sscanf(s.Text(), field+": %d kB", &kib); err == nil {
			return kib << 10
		}
	}
	m.c.t.Fatalf("%s has no %s: is it dead?", m.name, field)
	return 0
}

// TestMemory: a daemon with a cap of 96 MiB lives in a cgroup of 200 MiB through a gigabyte and
// thousands of small files.
func TestMemory(t *testing.T) {
	c := newColony(t, plan{diskMiB: 1700})
	m := c.machines[0]
	m.confine(200 << 20)
	c.pass(3 * time.Second)
	const mib = 1 << 20
	idle := m.resident("VmRSS")
	t.Logf("idle: %d MiB resident", idle/mib)
	if idle > 60*mib {
		t.Errorf("%d MiB resident when idle, 60 are allowed", idle/mib)
	}
	began := time.Now()
	big := pattern(5, 4<<20)
	f, err := os.Create(filepath.Join(m.mount, "big"))
	check(t, err)
	for range 256 {
		_, err := f.Write(big)
		check(t, err)
	}
	check(t, f.Sync())
	check(t, f.Close())
	t.Logf("1 GiB written at %.0f MB/s, peak %d MiB", 1074/time.Since(began).Seconds(), m.resident("VmHWM")/mib)
	began = time.Now()
	f, err = os.Open(filepath.Join(m.mount, "big"))
	check(t, err)
	defer f.Close()
	got := make([]byte, len(big))
	for i := range 256 {
		if _, err := io.ReadFull(f, got); err != nil || string(got) != string(big) {
			t.Fatalf("piece %d of the gigabyte reads wrongly: %v", i, err)
		}
	}
	t.Logf("and read at %.0f MB/s, peak %d MiB", 1074/time.Since(began).Seconds(), m.resident("VmHWM")/mib)
	began = time.Now()
	var programs sync.WaitGroup
	var small [4]*traffic
	for i := range small {
		programs.Go(func() { small[i] = tree(m, fmt.Sprintf("small%d", i), 1250, 6000) })
	}
	programs.Wait()
	t.Logf("5,000 files of 6 kB at %.0f/s by 4 programs, peak %d MiB", 5000/time.Since(began).Seconds(), m.resident("VmHWM")/mib)
	small[3].whole(t, c.machines[1])
	if peak := m.resident("VmHWM"); peak > 160*mib {
		t.Errorf("peak of %d MiB resident, 160 are allowed", peak/mib)
	}
}
