// Package cheap makes the machines of a test colony like the smallest rented ones. Each has half a
// processor, 512 MB without swap, CUBIC, and a slow disk that also holds the daemon's program.
package cheap

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/provision/localcluster"
)

const roundTrip = 2 * time.Millisecond

// Hardware is what one machine runs on.
type Hardware struct {
	Disk   *Disk
	Memory Memory
	Enter  []string // is put before the command line of a program that is to run on it

	machine *localcluster.Machine
}

// New is localcluster.New with such machines. The options must ask for namespaces and disks.
func New(t localcluster.T, o localcluster.Options) (*localcluster.Colony, map[*localcluster.Machine]*Hardware) {
	t.Helper()
	all := map[*localcluster.Machine]*Hardware{}
	o.Attach = func(m *localcluster.Machine) error {
		disk, err := attach(m)
		all[m] = &Hardware{Disk: disk, machine: m}
		return err
	}
	c := localcluster.New(t, o)
	c.Delay(roundTrip)
	c.ForceCubic()
	cpus, err := processors()
	c.Must(err)
	for i, m := range c.Machines {
		c.Must(all[m].confine(cpus[i%len(cpus)]))
		c.Must(all[m].install())
	}
	return c, all
}

// processors lists those that the test may use.
func processors() (cpus []int, err error) {
	var set unix.CPUSet
	err = unix.SchedGetaffinity(0, &set)
	for cpu := 0; len(cpus) < set.Count(); cpu++ {
		if set.IsSet(cpu) {
			cpus = append(cpus, cpu)
		}
	}
	return cpus, err
}

func (h *Hardware) confine(cpu int) error {
	memory, err := memoryLimit.makeGroup(h.machine.Namespace())
	if err != nil {
		return err
	}
	quota, err := processorLimit.makeGroup(h.machine.Namespace())
	if err != nil {
		return err
	}
	h.Memory = Memory(memory)
	h.Enter = slices.Clip(slices.Concat(enter(memory), enter(quota), []string{"taskset", "-c", fmt.Sprint(cpu)}))
	return nil
}

// install gives the daemon a program of its own. A cached page counts for the cgroup that touched
// it first, so the copy goes past the cache, and the test's commands keep the original.
func (h *Hardware) install() error {
	m := h.machine
	program := filepath.Join(m.Disk, "program")
	if err := localcluster.Run("dd", "if="+m.Program, "of="+program, "bs=1M", "oflag=direct", "conv=fsync"); err != nil {
		return err
	}
	m.Enter = append(h.Enter, "sh", "-c", `shift && exec "$0" "$@"`, program)
	return os.Chmod(program, 0o755)
}

// DisplaceCache reads more than the machine's memory, as a backup does. Unused pages of the
// daemon's program are then only on the disk.
func (h *Hardware) DisplaceCache() {
	const script = `truncate -s "$1" "$0" && cat "$0" >/dev/null && rm "$0"`
	m := h.machine
	ctx, cancel := context.WithTimeout(context.Background(), localcluster.CallLimit)
	defer cancel()
	line := append(h.Enter, "sh", "-c", script, filepath.Join(m.Disk, "holes"), fmt.Sprint(2*memoryBytes))
	if out, err := m.Command(ctx, line[0], line[1:]...).CombinedOutput(); err != nil {
		m.Colony.T.Fatalf("displacing the page cache of %s: %v: %s", m.Name, err, out)
	}
}
