package locks

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// The old owner's program holds no lock. It has dirty bytes and a dirty mapping.
func TestAnOldOwnerStaysOut(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	c := localcluster.Start(t, localcluster.Options{})
	next, m := c.Leader(c.Machines[0]), c.Machines[2]
	if m == next {
		m = c.Machines[1]
	}
	for _, loss := range []struct {
		name       string
		away, back func()
	}{
		{"paused", func() { m.Signal(syscall.SIGSTOP) }, func() { m.Signal(syscall.SIGCONT) }},
		{"crashed", m.Crash, m.Start},
	} {
		t.Run(loss.name, func(t *testing.T) {
			c.T = t
			here, there := filepath.Join(m.Mount, loss.name), filepath.Join(next.Mount, loss.name)
			must(t, os.Mkdir(here, 0o755))
			m.OK("owner", "take", here, "--holder", "old")
			old := start(t, "old", here, "")
			old.gets("ok", "open db", "open journal", "open shm", "write shm", "mmap shm", "fsync shm")
			if r := next.OK("why", there); !strings.Contains(r.Out, `for "old"`) {
				t.Errorf("why: %s", r.Out)
			}
			old.gets("ok", "store shm", "write db")

			loss.away()
			c.Until(time.Minute, "the take", func() bool {
				r, err := next.Call(callLimit, "owner", "take", there)
				if err != nil || r.Code != 0 && (r.Code != 2 || !strings.Contains(r.Errs, `owns the directory for "old"`)) {
					t.Fatalf("take: %+v, %v", r, err)
				}
				return r.Code == 0
			})
			for _, name := range dataFiles {
				must(t, os.WriteFile(filepath.Join(there, name), []byte("new"), 0o644))
			}
			next.OK("owner", "release", there)
			loss.back()

			other := start(t, "another program", here, "")
			c.Until(time.Minute, "a new session", func() bool { return other.call("mkdir d") == "EROFS" })
			other.gets("EROFS", "open new", "unlink journal", "rename journal", "truncate db")
			m.AwaitMount()
			var all []api.Ownership
			if m.JSON(&all, "owner", "ls", here); len(all) != 1 || all[0].Node != "" || len(all[0].KeptOut) != 1 {
				t.Errorf("owner ls: %+v", all)
			}

			m.OK("owner", "take", here)
			old.gets("EIO", "write db", "write db", "fsync db", "ftruncate db", "fallocate db", "open db", "unlink journal", "rename journal", "mkdir d")
			c.Until(unmapLimit, "the end of the mapping", func() bool { return old.call("store shm") == "SIGBUS" })
			old.gets("ok", "close shm", "close db", "close journal", "mkdir d")
			other.gets("ok", "open shm", "fsync shm")
			keptNewBytes(t, []*program{old, {name: "next", dir: there}})
		})
	}
}
