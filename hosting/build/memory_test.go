package build

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/hosting/isolation/isolationtest"
)

const (
	machineMemory = 384 << 20
	groupVariable = "HONEYANT_TEST_MEMORY_GROUP"
)

// smallGroup returns a cgroup below the test's own. The played machine gets the same one.
func smallGroup(t *testing.T) string {
	if dir := os.Getenv(groupVariable); dir != "" {
		return dir
	}
	groups, _ := os.ReadFile("/proc/self/cgroup")
	own := regexp.MustCompile(`(?m):memory:(.*)$`).FindSubmatch(groups)
	if own == nil {
		t.Skip("it needs cgroup v1")
	}
	dir, err := os.MkdirTemp("/sys/fs/cgroup/memory"+string(own[1]), "honeyant-test-")
	if err != nil {
		t.Skip("it needs a cgroup of its own:", err)
	}
	t.Cleanup(func() { must(t, os.Remove(dir)) })
	must(t, os.WriteFile(dir+"/memory.limit_in_bytes", []byte(strconv.Itoa(machineMemory)), 0))
	must(t, os.WriteFile(dir+"/memory.swappiness", []byte("0"), 0))
	t.Setenv(groupVariable, dir)
	return dir
}

// The test stands for the live release, which the kernel would choose if only the size counted.
func TestTheKernelEndsABuildThatRunsOutOfMemory(t *testing.T) {
	group := smallGroup(t)
	if !isolationtest.OnMachine(t) {
		return
	}
	must(t, os.WriteFile(group+"/cgroup.procs", []byte(strconv.Itoa(os.Getpid())), 0))
	_, err := syscall.Mmap(-1, 0, machineMemory/2, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE|syscall.MAP_POPULATE)
	must(t, err)

	w := open(t, func(text string) { t.Log(text) })
	if err := w.Run(t.Context(), "head -c 1G /dev/zero | tail >/dev/null", nil); !strings.Contains(fmt.Sprint(err), "has run out of memory") {
		t.Errorf("the build has ended with: %v", err)
	}
	must(t, w.Close())
	if got := output(t, "echo works"); got != "works" {
		t.Errorf("the next build says %q", got)
	}
}
