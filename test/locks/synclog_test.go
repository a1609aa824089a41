package locks

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/testcolony"
)

// A daemon crashes while the newest commits are only in a sync log. The replay is no change by
// another machine, so the next daemon still stores the unsynced bytes.
func TestCrashWithASyncLog(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	c := testcolony.Start(t, testcolony.Options{})
	other, m := c.Leader(c.Machines[0]), c.Machines[2]
	if m == other {
		m = c.Machines[1]
	}
	for _, name := range []string{"unseen", "seen"} {
		next := m.Standby()
		f, err := os.Create(filepath.Join(m.Mount, name))
		must(t, err)
		var want []byte
		write := func(fill byte) {
			more := bytes.Repeat([]byte{fill}, 5000)
			_, err := f.Write(more)
			must(t, err)
			want = append(want, more...)
		}
		commit := func() {
			for range 10 {
				write(byte(len(want)))
				must(t, f.Sync())
			}
		}
		check := func(what string, ok func(got []byte) bool) {
			t.Helper()
			if got, err := os.ReadFile(filepath.Join(other.Mount, name)); err != nil || !ok(got) {
				t.Fatalf("%s, %s: %d bytes of %d: %v", name, what, len(got), len(want), err)
			}
		}
		c.Until(time.Minute, "a sync log", func() bool {
			commit()
			logs, err := filepath.Glob(filepath.Join(filepath.Dir(m.Dir), "*", "store", "*.sync"))
			return err == nil && len(logs) > 0
		})
		commit()
		synced := len(want)
		write('u')
		m.Crash()
		if name == "seen" {
			check("during the crash", func(got []byte) bool { return len(got) >= synced && bytes.HasPrefix(want, got) })
		}
		next.Launch()
		write('a')
		must(t, f.Sync())
		must(t, f.Close())
		check("after the crash", func(got []byte) bool { return bytes.Equal(got, want) })
	}
}
