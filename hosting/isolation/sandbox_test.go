package isolation

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/proc"
)

func TestAContainersLimitBoundsTheFreeMemory(t *testing.T) {
	root := t.TempDir()
	for path, text := range map[string]string{
		"memory.max": "1000\n", "memory.stat": "anon 300\nfile 600\nshmem 50\n", "a/memory.max": "max\n", "a/unit/memory.max": "10\n",
		"memory/a/memory.limit_in_bytes": "900\n", "memory/a/memory.stat": "rss 1\ntotal_rss 400\n",
	} {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(root, path)), 0o755))
		must(t, os.WriteFile(filepath.Join(root, path), []byte(text), 0o644))
	}
	for controllers, want := range map[string][2]int64{"": {1000, 650}, "memory": {900, 500}} {
		total, free := memoryInGroups(root, []proc.Cgroup{{Controllers: controllers, Path: "/a/unit"}})
		if total != want[0] || free != want[1] {
			t.Errorf("%q: %d and %d, want %d", controllers, total, free, want)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAnApplicationHoldsWhatItsUserOrItsContainersDo(t *testing.T) {
	all := []process{{1, 0, 0, 1}, {2, 1, 70001, 10}, {3, 1, 70001, 20}, {4, 1, 0, 100}, {5, 4, 33, 200}, {6, 5, 0, 400}, {7, 1, 33, 1000}}
	got := fmt.Sprint(sumUsage([]Tenant{{App: "php", UID: 70001}, {App: "compose", Roots: []int{4}}, {App: "static"}}, all))
	if want := "[{php 30 [2 3]} {compose 700 [4 5 6]} {static 0 []}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestASmallProcessIsRankedByItsApplication(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "sleep", "60")
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	h := Measure([]Tenant{{Roots: []int{cmd.Process.Pid}}})[0]
	for bytes, want := range map[int64]string{0: "300", 400: "700", 900: "1000"} {
		h.Bytes = bytes
		h.Rank(1000)
		if got, err := os.ReadFile(proc.Of(cmd.Process.Pid).KillScore()); strings.TrimSpace(string(got)) != want {
			t.Errorf("%d of 1000: %q, want %s: %v", bytes, got, want, err)
		}
	}
}

func TestOnlyANewApplicationLosesSightOfTheMachinesTmp(t *testing.T) {
	fresh := &spec.App{UID: 70001}
	if !Of(fresh, "/srv/colony").OwnTmp || Of(fresh, "/tmp/colony").OwnTmp || Of(&spec.App{UID: 70001, SharedTmp: true}, "/srv/colony").OwnTmp {
		t.Error("want a /tmp for a new application alone, unless that hides the colony")
	}
}

func TestWhatLiesInThePlaceOfATmpIsMovedAside(t *testing.T) {
	in, elsewhere, e := t.TempDir(), t.TempDir(), Sandbox{UID: 70001}
	own, err := e.makeTmp(in, "tmp")
	must(t, err)
	must(t, os.WriteFile(own+"/kept", nil, 0o600))
	_, err = e.makeTmp(in, "tmp")
	must(t, err)
	must(t, os.Remove(own+"/kept"))
	must(t, os.RemoveAll(filepath.Dir(own)))
	must(t, os.Symlink(elsewhere, filepath.Dir(own)))
	_, err = e.makeTmp(in, "tmp")
	must(t, err)
	if made, _ := os.ReadDir(elsewhere); len(made) > 0 {
		t.Errorf("a link has led root to make %v", made)
	}
}

func TestATmpInMemoryIsKeptOnTheDisk(t *testing.T) {
	disk, e := t.TempDir(), Sandbox{UID: 70001}
	memory, err := os.MkdirTemp("/dev/shm", "honeyant-test")
	if err == nil {
		defer os.RemoveAll(memory)
	}
	if !isInMemory(memory) || isInMemory(disk) {
		t.Skip("needs /dev/shm in memory, and TMPDIR on a disk")
	}
	own, err := e.placeTmp(memory, disk)
	must(t, err)
	other, err := e.placeTmp(disk, disk)
	must(t, err)
	if isInMemory(own) || own == other {
		t.Errorf("/tmp is %s, and /var/tmp is %s", own, other)
	}
	used, err := e.makeTmp(memory, "tmp")
	must(t, err)
	own, err = e.placeTmp(memory, disk)
	if err != nil || own != used {
		t.Errorf("%v: it gets %s, while a running command has %s", err, own, used)
	}
}
