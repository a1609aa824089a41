package cheap

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Memory is the directory of a machine's memory cgroup.
type Memory string

// Spare returns the bytes that are free, or in page cache that the kernel can drop.
func (m Memory) Spare() (int, error) {
	usage, err := os.ReadFile(filepath.Join(string(m), "memory.current"))
	if errors.Is(err, fs.ErrNotExist) {
		usage, err = os.ReadFile(filepath.Join(string(m), "memory.usage_in_bytes"))
	}
	if err != nil {
		return 0, err
	}
	used, err := strconv.Atoi(strings.TrimSpace(string(usage)))
	if err != nil {
		return 0, err
	}
	stat, err := os.ReadFile(filepath.Join(string(m), "memory.stat"))
	for line := range strings.Lines(string(stat)) {
		var name string
		var size int
		if _, err := fmt.Sscan(line, &name, &size); err == nil && (name == "active_file" || name == "inactive_file") {
			used -= size
		}
	}
	return memoryBytes - used, err
}

// Eat makes this process, which must run on the machine, take all but so many spare bytes. It
// shrinks when others grow. If it is too slow at that, the kernel kills it and nobody else.
// Eat returns only with an error.
func (m Memory) Eat(leave int) error {
	const bite, rest = 1 << 20, 20 * time.Millisecond
	if err := os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0); err != nil {
		return err
	}
	var eaten [][]byte
	for {
		spare, err := m.Spare()
		switch {
		case err != nil:
		case spare > leave:
			var pages []byte
			pages, err = unix.Mmap(-1, 0, bite, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_POPULATE)
			eaten = append(eaten, pages)
		case spare < leave-2*bite && len(eaten) > 0:
			err = unix.Munmap(eaten[0])
			eaten = eaten[1:]
		default:
			time.Sleep(rest)
		}
		if err != nil {
			return err
		}
	}
}
