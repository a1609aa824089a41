// This file brings a copy its files: the release on the local disk, and the data in the colony.

package supervisor

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// ownerPace is the time between looks at a directory that a service still owns.
	ownerPace = 50 * time.Millisecond
	// ownerPatience is how long that service may take to stop.
	ownerPatience = agent.DrainLimit + 2*failover.DefaultStopTimeout
	// longestInstallRetry is the most time between two tries of an install.
	longestInstallRetry = 30 * time.Second
)

func (s *Service) mount() string { return strings.TrimSuffix(s.Dir, s.Path) }

// install insists until ctx ends. One failure may be an election; the second is reported.
func (c *appCopy) install(ctx context.Context) {
	children := agent.Children{NodeDir: c.NodeDir, Mount: c.mount}
	for failures := 0; ctx.Err() == nil; failures++ {
		var kept string
		err := c.awaitNoOwner(ctx)
		if err == nil {
			kept, err = children.InstallCopy(ctx, c.Release, c.keeper.live.Load().UID)
		}
		c.keeper.stale.Store(true) // also after a failure, since the disk may be full
		if err == nil {
			for name := range strings.Lines(kept) {
				c.Say(strings.TrimSpace(name) + " stays in the colony as the application has written it")
			}
			c.lack()
			return
		}
		if failures > 0 {
			c.lack(spec.Problem{Text: fmt.Sprintf("release %d cannot be installed: %v", c.Release.Number, err), Do: "Run there: honeyant doctor"})
		}
		_ = wait.For(ctx, wait.Nth(failures, time.Second, longestInstallRetry)) // the loop sees the end
	}
}

// awaitNoOwner waits for the release before, or a migration, to give the directory up. It takes the
// directory from a machine that is dead, which fences what may be left there.
func (c *appCopy) awaitNoOwner(ctx context.Context) error {
	directory := failover.Client{Call: c.call, Place: failover.Place{Path: c.Path}}
	for began := time.Now(); ; {
		owner, err := c.owner(ctx)
		if err != nil || owner.Node == "" || c.keeper.live.Load().Release != c.Release {
			return err
		}
		if overdue := time.Since(began) > ownerPatience; owner.Silent || overdue {
			epoch, err := directory.Take(ctx, overdue)
			if err == nil && epoch != 0 {
				err = directory.Release(ctx, epoch)
			}
			if err != nil {
				return err
			}
		}
		if err := wait.For(ctx, ownerPace+time.Since(began)/20); err != nil {
			return err
		}
	}
}

// pruneFiles spares the releases to come, since a live migration may run from one.
func (k *Copies) pruneFiles() {
	var kept []int
	for release := range k.copies {
		kept = append(kept, release.Number)
	}
	for _, local := range agent.LocalReleases(k.NodeDir, k.live.Load().Release.App) {
		if local.Number <= k.newest && !slices.Contains(kept, local.Number) {
			k.working.Go(agent.Discard(local.Dir))
		}
	}
}

// dropFiles keeps the files through a migration, after which most are needed again. A signal
// may come before the news of a removal, so the definition decides then.
func (k *Copies) dropFiles(ctx context.Context, signalled bool) {
	const deadline = 2 * time.Second
	ctx, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	live, colony := k.live.Load().Release, registry.Client{Call: k.Call}
	if signalled {
		if all, err := spec.ListLiveApps(ctx, colony); err != nil || all[live.App].Release.InCopies() {
			return
		}
	}
	if migrates, err := spec.IsMigrating(ctx, colony, live.App); err == nil && !migrates {
		agent.Discard(filepath.Join(spec.CopiesDir(k.NodeDir), live.App))()
	}
}
