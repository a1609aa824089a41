package namespaces_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// TestSlowLink: a machine with much memory behind a slow link copies a large file into the colony.
// cp succeeds, others see the file grow meanwhile, and whoever saves a small file there does not
// wait for the large one. All is four times as fast as 5 Mbit/s with the default deadline, which
// takes two minutes.
func TestSlowLink(t *testing.T) {
	if _, err := exec.LookPath("tc"); err != nil {
		t.Skip("needs the program tc")
	}
	const mbit, deadline, size, limit = 20, 7500 * time.Millisecond, 40_000_000, 5 * time.Second
	c := newColony(t, plan{mounts: 1, settings: func(cfg *config.Config) {
		cfg.CallDeadline = deadline
		if cfg.Name == "n4" {
			cfg.Memory = 384 << 20
		}
	}})
	far, near := c.Machines[3], c.Machines[0]
	far.Throttle(mbit)
	large, source := filepath.Join(far.Mount, "large"), filepath.Join(c.Dir, "source")
	data := pattern(1, size)
	check(t, os.WriteFile(source, data, 0o644))
	copied := make(chan error, 1)
	go func() { copied <- localcluster.Run("cp", source, large) }()

	small := &traffic{dir: ".", on: far, root: far.Mount, sums: map[string][32]byte{}}
	seen := &traffic{}
	began := time.Now()
	for n, busy := 0, true; busy; n++ {
		select {
		case err := <-copied:
			check(t, err)
			busy = false
		case <-time.After(time.Second):
		}
		name := fmt.Sprint("small", n)
		if content := pattern(uint64(n), 5000); small.write(name, content) {
			small.sums[name] = sha(content)
		}
		if n%5 == 2 {
			seen.timed("look", func() error { return looksLike(filepath.Join(near.Mount, "large"), data) })
		}
	}
	took := time.Since(began)
	t.Logf("copied in %s; small files took up to %s (%s), looks from elsewhere %s", took, small.stall, small.slow, seen.stall)
	if small.stall > limit || seen.stall > limit || len(small.faults)+len(seen.faults) > 0 {
		t.Errorf("that was long, or wrong: %q, %q", small.faults, seen.faults)
	}
	if least := time.Duration(size*8/mbit) * time.Microsecond; took < least*9/10 {
		t.Errorf("the link is too fast for %s: this tests nothing", least)
	}
	check(t, localcluster.Run("sync", large))
	if got, err := sum(filepath.Join(near.Mount, "large")); err != nil || got != sha(data) {
		t.Errorf("another machine reads other bytes: %v", err)
	}
	small.whole(t, near)
}

// looksLike reads the end of a file that is being written: what there is of it is as in data.
func looksLike(path string, data []byte) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	at := max(0, info.Size()-100_000)
	got, err := io.ReadAll(io.NewSectionReader(f, at, 100_000))
	if err == nil && string(got) != string(data[at:at+int64(len(got))]) {
		err = errors.New("it has other bytes than were written")
	}
	return err
}
