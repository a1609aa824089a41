// This file installs packages while the machine's own apt may hold the locks. apt waits only for
// dpkg's lock, so an attempt is repeated for the others, until a deadline. A running apt is never
// interrupted.

package supply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// lockTime is how long another apt may keep this one waiting, as a first upgrade does.
	lockTime = 10 * time.Minute
	// firstBootTime is how long cloud-init gets to choose the machine's mirrors.
	firstBootTime = 2 * time.Minute
	retryEvery    = 2 * time.Second
)

// aptInstall keeps the owner's configuration files, about which dpkg would ask. Recommended
// packages are left out on all machines alike: those that matter are named as extras.
var aptInstall = []string{
	"apt-get", "install", "--yes", "--no-remove", "--no-install-recommends",
	"-o", "DPkg::Lock::Timeout=60", "-o", "DPkg::Options::=--force-confold",
}

// errLocked says that another apt has a lock.
var errLocked = errors.New("another apt is running")

// installPackages installs what some needs take.
func (m *Machine) installPackages(ctx context.Context, needs []string) error {
	if err := m.awaitFirstBoot(ctx); err != nil {
		return err
	}
	deadline := time.Now().Add(lockTime)
	for {
		isLast := !time.Now().Before(deadline)
		err := m.attempt(ctx, needs, isLast)
		if !errors.Is(err, errLocked) {
			return err
		}
		if isLast {
			return fmt.Errorf("gave up after %.0f minutes: %w", lockTime.Minutes(), err)
		}
		if err := wait.For(ctx, retryEvery); err != nil {
			return err
		}
	}
}

// awaitFirstBoot waits while cloud-init runs, which may replace apt's sources after ssh is up.
func (m *Machine) awaitFirstBoot(ctx context.Context) error {
	deadline := time.Now().Add(firstBootTime)
	for len(m.find("/run/cloud-init/status.json")) > 0 && len(m.find("/run/cloud-init/result.json")) == 0 && time.Now().Before(deadline) {
		if err := wait.For(ctx, retryEvery); err != nil {
			return err
		}
	}
	return nil
}

// attempt goes on after a failed update, since one broken source need not stop the installation.
// The last attempt does so even if the lists are locked.
func (m *Machine) attempt(ctx context.Context, needs []string, isLast bool) error {
	stale := m.apt(ctx, "apt-get", "update")
	if errors.Is(stale, errLocked) && !isLast {
		return stale
	}
	if err := m.apt(ctx, slices.Concat(aptInstall, m.resolve(ctx, needs))...); err != nil {
		return errors.Join(stale, err)
	}
	return nil
}

func (m *Machine) apt(ctx context.Context, args ...string) error {
	said, err := m.run(ctx, args...)
	if err != nil && strings.Contains(said, "E: Could not get lock") {
		return fmt.Errorf("%w: %w", errLocked, err)
	}
	return err
}

// resolve returns the names that the packages for some needs have in this distribution.
func (m *Machine) resolve(ctx context.Context, needs []string) []string {
	names := packagesFor(needs)
	if i := slices.Index(names, "docker-compose"); i >= 0 && m.exists(ctx, "docker-compose-v2") {
		names[i] = "docker-compose-v2" // on Ubuntu, the other name is Compose 1
	}
	for _, need := range needs {
		for _, extra := range items[need].extras {
			if !slices.Contains(names, extra) && m.exists(ctx, extra) {
				names = append(names, extra)
			}
		}
	}
	return names
}

// exists goes by the output, since apt-cache also succeeds for a virtual package.
func (m *Machine) exists(ctx context.Context, name string) bool {
	said, _ := m.run(ctx, "apt-cache", "show", name)
	return strings.Contains(said, "Package: "+name+"\n")
}
