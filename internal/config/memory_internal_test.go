package config

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// The limit of a container counts as it is seen from inside, and from outside, with both versions
// of cgroups.
func TestGroupMemory(t *testing.T) {
	const none = math.MaxInt64
	for name, c := range map[string]struct {
		own   string
		files map[string]string
		want  int64
	}{
		"version 2 on the machine": {"0::/system.slice/honeyant.service\n", map[string]string{
			"system.slice/honeyant.service/memory.max": "262144000\n", "system.slice/memory.max": "max\n"}, 262144000},
		"version 2, the limit is further up":                   {"0::/a/b\n", map[string]string{"a/b/memory.max": "900\n", "a/memory.max": "800\n"}, 800},
		"version 2 in a cgroup namespace":                      {"0::/\n", map[string]string{"memory.max": "262144000\n"}, 262144000},
		"version 2 without a namespace, its own group mounted": {"0::/../docker/12ab\n", map[string]string{"memory.max": "262144000\n"}, 262144000},
		"version 1 on the machine": {"9:memory:/system.slice/honeyant.service\n1:name=systemd:/x\n", map[string]string{
			"memory/system.slice/honeyant.service/memory.limit_in_bytes": "262144000\n", "memory/memory.limit_in_bytes": "9223372036854771712\n"}, 262144000},
		"version 1 in a container": {"11:cpu,cpuacct:/docker/12ab\n9:hugetlb,memory:/docker/12ab\n0::/system.slice/docker.service\n",
			map[string]string{"memory/memory.limit_in_bytes": "262144000\n", "cpu/memory.limit_in_bytes": "5\n"}, 262144000},
		"no limit":   {"0::/user.slice\n", map[string]string{"user.slice/memory.max": "max\n"}, none},
		"no cgroups": {"", nil, none},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			write := func(path, text string) {
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			write(filepath.Join(root, "proc/self/cgroup"), c.own)
			for at, text := range c.files {
				write(filepath.Join(root, "sys/fs/cgroup", at), text)
			}
			if got := groupMemory(proc.Process(root+"/proc/self"), root); got != c.want {
				t.Errorf("got %d, want %d", got, c.want)
			}
		})
	}
}
