package upgrade_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/fuse/uring"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/released"
)

// The holder of 0.2.0 relays the requests of a "uring" mount. That mount stays up through an
// upgrade and a crash, and takes /dev/fuse when it is mounted again.
func TestRollingUpgradeKeepsRelayedMounts(t *testing.T) {
	if s := uring.Look(); testing.Short() || !s.Kernel || s.Rings != nil {
		t.Skip("it needs FUSE over io_uring: make upgrade")
	}
	now := present(t)
	c := localcluster.Start(t, localcluster.Options{Program: released.Program(t, released.Level2), Prepare: func(m *machine) {
		m.Configure(func(c *config.Config) { c.FUSETransport = "uring" })
	}})
	m := c.Machines[0]
	whole(m)
	over := func(want string) {
		t.Helper()
		until(m, "it has one mount over "+want, func() error {
			s, err := m.Status()
			if err == nil && (len(s.Mounts) != 1 || s.Mounts[0].Transport != want) {
				err = fmt.Errorf("it has %+v", s.Mounts)
			}
			return err
		})
	}
	over("uring")
	u := startUsers(c)
	for _, end := range []func(*machine){hangUp, (*machine).Crash} {
		end(m)
		m.Program = now
		m.Start()
		u.check()
		over("uring")
	}
	for range 3 {
		m.Crash()
		m.Launch()
		awaitOwnRequest(m)
	}
	m.Crash()
	m.Start()
	u.check()
	u.finish()
	m.Stop()
	m.Start()
	over("dev")
}

// awaitOwnRequest returns when a thread of the daemon waits for its own mount, or after the time
// in which a daemon resumes a mount. A daemon that is killed in that wait cannot exit.
func awaitOwnRequest(m *machine) {
	pattern := fmt.Sprintf("/proc/%d/task/*/wchan", m.Daemon().Pid())
	for began := time.Now(); time.Since(began) < 2*time.Second; {
		threads, err := filepath.Glob(pattern)
		m.Colony.Must(err)
		for _, thread := range threads {
			if where, _ := os.ReadFile(thread); string(where) == "request_wait_answer" {
				return
			}
		}
	}
}
