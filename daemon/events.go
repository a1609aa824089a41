package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
)

// events takes what consensus, the agent and the client of chunks tell the node.
type events struct{ *Node }

// leaderChanged is raft.Events.OnLeader.
func (n events) leaderChanged(leading bool, term uint64) {
	select {
	case <-n.colony.ready: // what leads needs all parts of the node
	case <-n.ctx.Done():
	}
	switch {
	case !n.colony.joined(): // Open has failed
	case leading:
		n.leadership.begin(term)
	default:
		n.leadership.end()
	}
}

// halted is called when this node's metadata role cannot go on (rule 9).
func (n events) halted(err error) {
	mark := ""
	switch m := n.colony.Map(); {
	case errors.Is(err, raft.ErrWentBack) && n.colony.joined():
		err = fmt.Errorf("%w. %s", err, n.trust.troubleText())
	case errors.Is(err, errOddLeader):
		mark = markOddLeader
	case errors.Is(err, errOdd):
		mark = markOdd
	case errors.Is(err, raft.ErrDiverged) && holdersOf(m, n.identity.Self()).voters > 1:
		mark, err = markDiverged, fmt.Errorf("%w; the next start moves this copy aside and fetches the leader's", err)
	case errors.Is(err, raft.ErrDiverged):
		err = fmt.Errorf("%w (%w). Stop the other daemon, run `%s` here, and start the other again", errDiverged, err, howto.WhileStopped(howto.Here, "node promote"))
	case errors.Is(err, raft.ErrDamaged), errors.Is(err, errDamaged), errors.Is(n.database.failure(), honeyant.Corrupt):
		mark, err = markDamaged, honeyant.E("node.Run", honeyant.Corrupt, n.path, errDamaged)
	}
	if mark != "" {
		if err := config.WriteFile(n.home.marker(damagedFile), []byte(mark), 0o600); err != nil {
			n.log.Error("cannot record that this node's metadata needs a repair", "error", err)
		}
	}
	n.fault.set(fmt.Errorf("this node's metadata role has stopped: %w", err))
}

// wentBack is raft.Events.OnWentBack.
func (n events) wentBack() {
	if n.colony.joined() {
		n.log.Error("this machine cannot trust its metadata", "why", n.trust.troubleText())
		n.trust.yield()
	}
}

// superseded is called when the cluster has a newer incarnation than this node knows (rule 4).
func (n events) superseded(incarnation uint32) {
	if err := config.WriteFile(n.home.marker(supersededFile), []byte(fmt.Sprintln(incarnation)), 0o600); err != nil {
		n.log.Error("cannot record that this node's metadata is superseded", "error", err)
	}
	n.fault.set(honeyant.E("node.Run", honeyant.Stale, "", fmt.Errorf("the colony was promoted to incarnation %d without this node; its old metadata must not be used", incarnation)))
}

// mapChanged follows the map: removed nodes are cut off, stores follow incarnation and level.
func (n events) mapChanged(old, now *honeyant.Map) {
	wait.Wake(n.newMap)
	n.leaveOlderColony()
	n.absences.mapChanged(n.identity.Self(), old, now)
	n.net.Recheck()
	n.hub.MapChanged()
	if mine := n.quorum.Incarnation(); mine != 0 && uint64(now.Incarnation) > mine {
		// A node with metadata of the new incarnation knows it before the map does.
		n.superseded(now.Incarnation)
		return
	}
	if err := n.stores.raise(now.Incarnation); err != nil {
		n.log.Error("cannot record the incarnation in a store", "error", err)
	}
	if wire.LevelOf(now) >= feature.PackedStores {
		n.stores.upgrading.Do(func() { n.start(n.stores.upgrade) })
	}
	if wire.LevelOf(now) >= feature.BlockCRCs {
		for _, store := range n.stores.open {
			store.EnableBlockCRCs()
		}
	}
	if self, ok := now.Node(n.identity.Self()); ok && self.State == honeyant.NodeRemoved {
		newRemoval(n.Node).stop()
		return
	}
	n.trust.yield()
	n.leadership.MapChanged()
}

// reportBad tells the leader about a replica that failed its checksum.
func (n events) reportBad(id honeyant.ChunkID, r honeyant.Replica) {
	n.log.Warn("found a damaged or missing replica", "chunk", id, "store", r.Store)
	n.start(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, closeDeadline)
		defer cancel()
		var err error
		if n.isClient() {
			err = n.chunks.Recheck(ctx, id, r)
		} else {
			_, err = meta.Do(ctx, n.doer, &meta.ReportBad{Volume: honeyant.MainVolume, Chunk: id, Replica: r})
		}
		if err != nil && !errors.Is(err, honeyant.NotExist) && !errors.Is(err, honeyant.Stale) {
			n.log.Warn("cannot report a damaged replica; the next scrub will find it", "chunk", id, "error", err)
		}
	})
}

// settingMirror records whether the mirror of a two-node colony was in sync (rule 3). Promotion
// shows it to the operator.
const (
	settingMirror = "mirror"
	mirrorInSync  = "in-sync"
	mirrorSolo    = "solo"
)

// mirrorChanged is raft.Events.OnMirror: the fact is committed before the leader goes on
// without its mirror.
func (n events) mirrorChanged(inSync bool) {
	value := mirrorSolo
	if inSync {
		value = mirrorInSync
		n.log.Info("the mirror is in sync")
	} else {
		n.log.Warn("the mirror does not answer; continuing without it")
	}
	ctx, cancel := context.WithTimeout(n.ctx, 10*time.Second)
	defer cancel()
	if _, err := meta.Do(ctx, n.leader.Direct(), &meta.PutSetting{Name: settingMirror, Value: []byte(value)}); err != nil {
		n.log.Warn("cannot commit the mirror's state", "error", err)
	}
}
