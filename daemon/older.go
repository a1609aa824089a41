// This file keeps a daemon from serving below wire.Oldest, and raises the level of an older colony.

package daemon

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/version"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

const (
	raiseDeadline = 2 * time.Minute // for the election of a leader that raises the level
	levelPoll     = 20 * time.Millisecond
)

// awaitUpgrade comes before the metadata are opened, so a machine that waits here can get its older
// program back. A machine that was promoted or restored needs nobody.
func (n builder) awaitUpgrade(ctx context.Context) error {
	unmark := func() error { return n.home.unmark(filepath.Base(n.dir.UpgradeFile())) }
	stored := n.net.stored
	if stored == nil || wire.LevelOf(stored) >= wire.Oldest || n.restoring() {
		return unmark()
	}
	ctx, end := context.WithCancelCause(ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer end(nil)
	// The others refuse a machine that was removed, so it would wait for them for ever.
	removed := &removal{dir: n.dir.Layout, log: n.log, identity: n.identity, net: n.net, known: func() *honeyant.Map { return stored },
		hearsLeader: func() bool { return false }, incarnation: func() uint64 { return 0 }, fail: end}
	asking.Go(func() { removed.monitor(ctx) })
	told := ""
	err := cluster.AwaitUpgrade(ctx, cluster.UpgradeOptions{
		Self: n.identity.Self(), Member: n.member(), Map: stored, Network: n.net, RPC: rpc.Options{Log: n.log},
		Report: func() cluster.Report {
			return cluster.Report{Version: version.Text(), Feature: featureLevel, Level: wire.LevelOf(stored), Stores: n.stores.recentUsage()}
		},
		Tell: func(reason string) error {
			if reason != told {
				told = reason
				n.log.Warn("the daemon waits", "error", config.OlderColony(reason))
				if err := config.WriteFile(n.dir.UpgradeFile(), []byte(reason), 0o644); err != nil {
					n.log.Warn("cannot leave the reason for commands", "error", err)
				}
			}
			if n.options.Waiting == nil {
				return nil
			}
			return n.options.Waiting(config.OlderColony(reason))
		},
	})
	return errors.Join(cmp.Or(context.Cause(ctx), err), unmark())
}

// prepareEpoch comes before a leader publishes a map. It raises the level of an older colony,
// whatever is held back and whoever is away. Higher levels wait for all members.
func (n *Node) prepareEpoch(ctx context.Context) error {
	for !n.identity.Founding() && n.database.Level() < wire.Oldest {
		_, err := n.leader.Direct().Do(ctx, meta.RaiseLevel(wire.Oldest))
		if err == nil {
			n.log.Info("the formats of an older release are migrated; older programs cannot come back", "level", wire.Oldest)
			break
		}
		n.log.Warn("level not raised", "level", wire.Oldest, "error", err)
		if err := wait.For(ctx, time.Second); err != nil {
			return err
		}
	}
	return n.trust.skipNumbers(ctx)
}

// hireAtLevel is hire once this node's own map has the level, by which its jobs encode. A node
// without a map need not wait: its first one comes after prepareEpoch.
func (n *Node) hireAtLevel(ctx context.Context) (staff, error) {
	for n.agent.Map() != nil && n.level() < wire.Oldest {
		select {
		case <-n.newMap:
		case <-ctx.Done():
			return staff{}, ctx.Err()
		}
	}
	return n.hire(ctx)
}

// awaitLevel returns when the node may serve. After an error, the next start waits in awaitUpgrade.
func (n builder) awaitLevel(ctx context.Context) error {
	if n.agent.Map() == nil && (n.database.applied() == 0 || n.database.Level() >= wire.Oldest) {
		return nil // only a command can help it to a map, which leaveOlderColony then checks
	}
	return n.awaitRaise(ctx)
}

var errOlderLeader = config.OlderColony("an older honeyant leads it. Install this version on all machines")

func (n builder) awaitRaise(ctx context.Context) error {
	for began := time.Now(); ; {
		heard, m := !n.agent.Heard().IsZero(), n.agent.Map()
		switch {
		case wire.LevelOf(m) >= wire.Oldest:
			return nil
		case n.Fault() != nil:
			return n.Fault()
		case heard && m.Leader != n.identity.Self():
			return errOlderLeader
		case time.Since(began) > raiseDeadline:
			reason := strings.TrimSuffix("no leader was elected. "+n.trust.troubleText(), " ")
			return honeyant.E("node.Open", honeyant.Unavailable, "", config.OlderColony(strings.TrimSuffix(reason, ".")))
		}
		if err := wait.For(ctx, levelPoll); err != nil {
			return err
		}
	}
}

// saveRaisedMap lets a promoted node start again without its former voters, whom the map of an
// older colony would make it wait for.
func (n builder) saveRaisedMap(ctx context.Context) error {
	if wire.LevelOf(n.net.stored) >= wire.Oldest {
		return nil
	}
	if err := n.awaitRaise(ctx); err != nil || n.agent.Map() == nil {
		return err
	}
	return cluster.SaveMap(n.dir.MapFile(), n.agent.Map())
}

// leaveOlderColony stops a node that serves when the level falls, as it does when an older program
// restores a backup.
func (n events) leaveOlderColony() {
	if n.serving.Load() && n.level() < wire.Oldest {
		n.fault.set(errOlderLeader)
	}
}
