package supply

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// lock makes one command of apt fail for a while, as it does beside another apt.
func lock(m *Machine, command string, duration time.Duration) {
	free := time.Now().Add(duration)
	run := m.run
	m.run = func(ctx context.Context, args ...string) (string, error) {
		if args[1] == command && time.Now().Before(free) {
			return "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7 (apt-get)\n", errors.New("exit status 100")
		}
		return run(ctx, args...)
	}
}

func TestInstallWaitsForAnotherApt(t *testing.T) {
	for name, c := range map[string]struct {
		command    string
		held, want time.Duration
		fails      bool
	}{
		"the lists":                 {"update", time.Minute, time.Minute, false},
		"the archives":              {"install", time.Minute, time.Minute, false},
		"lists that stay locked":    {"update", time.Hour, lockTime, false},
		"archives that stay locked": {"install", time.Hour, lockTime, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, ran := fake(t, both, "")
				lock(m, c.command, c.held)
				began := time.Now()
				err := m.Install(t.Context(), []string{"node"})
				installed := strings.HasSuffix(strings.Join(*ran, "\n"), "apt-get install nodejs")
				if errors.Is(err, errLocked) != c.fails || installed == c.fails || time.Since(began) != c.want {
					t.Errorf("after %v: %v; installed: %v", time.Since(began), err, installed)
				}
			})
		})
	}
}

func TestInstallWaitsForCloudInit(t *testing.T) {
	for _, takes := range []time.Duration{31 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			m, _ := fake(t, both, "", "/run/cloud-init/status.json")
			done := time.AfterFunc(takes, func() { _ = os.WriteFile(filepath.Join(m.root, "/run/cloud-init/result.json"), nil, 0o644) })
			defer done.Stop()
			began := time.Now()
			err := m.Install(t.Context(), []string{"node"})
			if want := min(takes+time.Second, firstBootTime); err != nil || time.Since(began) != want {
				t.Errorf("%v after %v, want %v", err, time.Since(began), want)
			}
		})
	}
}
