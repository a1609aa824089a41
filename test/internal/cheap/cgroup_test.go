package cheap

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func group(t *testing.T, l limit) string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	dir, err := l.makeGroup(fmt.Sprint("honeyant-test-", os.Getpid()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.Remove(dir) })
	return dir
}

func runIn(dir string, args ...string) ([]byte, error) {
	line := slices.Concat(enter(dir), args)
	return exec.Command(line[0], line[1:]...).CombinedOutput()
}

func TestAProgramGetsOnlyTheMemoryOfItsMachine(t *testing.T) {
	dir := group(t, memoryLimit)
	fill := func(bytes int) error {
		_, err := runIn(dir, "dd", "if=/dev/zero", "of=/dev/null", "count=1", "iflag=fullblock", fmt.Sprint("bs=", bytes))
		return err
	}
	if err := fill(memoryBytes / 10); err != nil {
		t.Errorf("with a tenth of the memory: %v", err)
	}
	if err := fill(memoryBytes + memoryBytes/10); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("with more than the memory: %v", err)
	}
	if spare, err := Memory(dir).Spare(); err != nil || spare < memoryBytes/2 {
		t.Errorf("%d bytes are spare afterwards: %v", spare, err)
	}
}

func TestAProgramIsCountedAgainstTheQuotaOfItsMachine(t *testing.T) {
	dir := group(t, processorLimit)
	const spin = `while grep -qx 'nr_periods 0' "$0"; do :; done`
	if out, err := runIn(dir, "timeout", "60", "sh", "-c", spin, filepath.Join(dir, "cpu.stat")); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	stat, err := os.ReadFile(filepath.Join(dir, "cpu.stat"))
	if err != nil || !strings.Contains(string(stat), "nr_periods") {
		t.Errorf("cpu.stat counts no periods: %s, %v", stat, err)
	}
}
