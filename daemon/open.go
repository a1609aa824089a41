package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/daemon/lossbook"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/version"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
	"github.com/honeyant/honeyant/storage/replica"
)

var errAlone = errors.New("this machine is in no colony yet: run honeyant init, or honeyant join ... with the line that `honeyant token create` prints on a machine of the colony. If all machines are lost, see: honeyant help disaster")

// Lasting reports whether an error from Open or Fault needs an operator.
func Lasting(err error) bool {
	return errors.Is(err, errAlone) || errors.Is(err, config.ErrRemoved) || errors.Is(err, errOnlyCopy) || errors.Is(err, errDiverged)
}

const (
	foundDeadline = 30 * time.Second // a first node becoming its own leader
	closeDeadline = 20 * time.Second // writing out what the mounts hold at the end
)

// openMembership joins network, metadata and chunks, now that all of them exist.
func (n builder) openMembership(context.Context) (err error) {
	n.wireColony()
	self := n.identity.Self()
	metaHandler := metaclient.NewServer(metaclient.ServerOptions{Watch: audit{n.Node}.watch, Leader: n.locator.localLeader, Hint: n.locator.leaderHint, Level: n.level})
	n.calls.meta = rpc.NewClient(n.net, n.colony.resolve, rpc.ProtoMeta, rpc.Options{Self: self, Local: metaHandler, Log: n.log})
	n.calls.leases = rpc.NewClient(n.net, n.colony.resolve, rpc.ProtoMeta, rpc.Options{Self: self, Local: metaHandler, Log: n.log})
	n.doer = metaclient.NewAdmin(n.sessionOptions("daemon"))
	n.losses = lossbook.Open(lossbook.Options{FS: n.parts.FS, Dir: n.path, Meta: n.doer, Log: n.log})
	n.forwarder = n.newForwarder()
	stamper := forward.NewStamper(n.database.applied, n.database.View)
	n.start(stamper.Run)
	n.agent, err = cluster.NewAgent(cluster.AgentOptions{
		Identity: n.identity, Calls: n.colony, Doer: n.doer, Tracker: n.tracker, Self: n.member(), MapFile: n.dir.MapFile(),
		Methods: n.controlMethods(), Stamp: stamper.Stamp, HearStamp: n.hearServices,
		Announced: n.book.Hear, Leader: n.locator.consensusLeader, Report: n.report, Outdated: n.fault.set, Log: n.log,
	})
	if err != nil {
		return err
	}
	if err := known(n.dir.MapFile(), n.agent.Level()); err != nil {
		return err
	}
	n.calls.control = rpc.NewClient(n.net, n.colony.resolve, rpc.ProtoControl, rpc.Options{Self: self, Local: n.agent.Handle, Log: n.log})
	n.buckets = buckets.New(buckets.Options{Self: n.identity.Self(), Meta: n.doer, Map: n.agent.Map, Vault: n.agent.Vault,
		Memory: n.pools.Write, Transport: n.parts.Buckets, Log: n.log, Restoring: n.restoring})
	n.agent.OnMap(func(_, m *honeyant.Map) { n.buckets.MapChanged(m) })
	n.chunks = replica.New(replica.Options{Network: n.net, Map: n.agent.Map, Local: n.stores, Self: self, Log: n.log, OnBad: events{n.Node}.reportBad,
		Fresh: n.agent.Fresh, Session: (&sessionList{meta: n.doer}).find, Buckets: n.buckets, Streams: n.streams()})
	n.commands = n.newCommands()
	n.agent.OnMap(events{n.Node}.mapChanged)
	n.colony.join(n.agent, n.calls.control)
	return nil
}

// streamBytes is the network and disk buffer memory of one end of a stream.
const streamBytes = 256 << 10

// streams returns how many streams the pool has room for, half of it at each end (rule 37).
func (n *settings) streams() int { return max(4, int(n.pools.Streams/streamBytes/2)) }

// sessionOptions are how this node reaches the metadata leader.
func (n *Node) sessionOptions(name string) metaclient.Options {
	return metaclient.Options{Caller: n.calls.meta, Control: n.calls.leases, Local: n.locator.localLeader, Leader: n.locator.leaderHint, Candidates: n.locator.voters,
		Node: n.identity.Self(), Name: name, Deadline: n.cfg.CallDeadline, Log: n.log, Level: n.level, Clock: n.parts.Clock, Watch: audit{n}.watch}
}

// serveCalls answers the calls of one protocol until the node closes.
func (n builder) serveCalls(p rpc.Proto, h rpc.Handler) {
	n.start(func(ctx context.Context) {
		if err := rpc.Serve(ctx, n.net.Listen(p), h, rpc.Options{Log: n.log}); err != nil && ctx.Err() == nil {
			n.fault.set(fmt.Errorf("%s: %w", p, err))
		}
	})
}

// serveControl begins what the node needs to get a map.
func (n builder) serveControl(context.Context) error {
	n.serveCalls(rpc.ProtoControl, confineControls(n.agent.Map, n.agent.Handle))
	n.start(n.hub.Run)
	n.agent.Start()
	return nil
}

// serveProtocols begins to answer the other nodes.
func (n builder) serveProtocols(context.Context) error {
	n.serving.Store(true)
	n.serveCalls(rpc.ProtoMeta, n.agent.Guard(n.trust.compared(metaclient.NewServer(metaclient.ServerOptions{Map: n.agent.Map, Watch: audit{n.Node}.watch, Leader: n.locator.localLeader, Hint: n.locator.leaderHint, Level: n.level}))))
	n.start(func(ctx context.Context) { n.agent.ServeJoin(ctx, n.net.Listen(rpc.ProtoJoin)) })
	n.start(func(ctx context.Context) {
		replica.NewServer(n.chunks).Serve(ctx, n.net.Listen(rpc.ProtoChunk))
	})
	n.start(n.forwarder.Run)
	n.start(n.measurer.serve)
	n.start(n.archive.loadLinks)
	return nil
}

// found initialises a new cluster on its first node. It can be repeated after a crash.
func (n builder) found(ctx context.Context) error {
	if !n.identity.Founding() {
		return nil
	}
	if err := n.quorum.Bootstrap(); err != nil && !errors.Is(err, honeyant.Conflict) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, foundDeadline)
	defer cancel()
	if err := n.waitLeading(ctx); err != nil {
		return err
	}
	if err := n.identity.Found(ctx, n.leader.Direct(), n.member()); err != nil {
		return err
	}
	// A new colony has no older program to go back to. After a crash here, the level rises later.
	if _, err := n.leader.Direct().Do(ctx, meta.RaiseLevel(cmp.Or(n.parts.FirstLevel, featureLevel))); err != nil {
		return err
	}
	n.tracker.Refresh()
	n.agent.Wake()
	return n.awaitRaise(ctx)
}

// waitLeading waits until this node leads.
func (n *metadata) waitLeading(ctx context.Context) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		if _, ok := n.leader.Epoch(); ok {
			return nil
		}
		select {
		case <-ctx.Done():
			return honeyant.E("node.Open", honeyant.Unavailable, "", errors.New("this node did not become the metadata leader in time"))
		case <-tick.C:
		}
	}
}

func (n *Node) member() cluster.Member {
	return cluster.Member{Name: n.cfg.Name, Address: n.address.get(), Zone: n.cfg.Zone}
}

// storeUp reports whether a store answers at present.
func (n *metadata) storeUp(id honeyant.StoreID) bool {
	m := n.tracker.Map()
	return m == nil || m.StoreUp(id)
}

// report builds this node's heartbeat.
func (n *Node) report() cluster.Report {
	n.absences.beforeBeat(n.agent.Heard())
	applied, _ := n.database.AppliedIndex()
	return cluster.Report{Version: version.Text(), Feature: featureLevel, Level: n.level(), Applied: applied, MemTotal: memoryTotal(), MemUsed: residentBytes(),
		UptimeSecs: uint64(time.Since(n.began).Seconds()), Stores: n.stores.recentUsage(), Lines: n.hub.Lines()}
}

// level returns the format level that this node writes.
func (n *others) level() wire.Level { return n.agent.Level() }

// monitorStores gets the stores their IDs, as soon as there is a leader.
func (n *Node) monitorStores(ctx context.Context) {
	if n.isClient() && len(n.cfg.Stores) > 0 {
		n.log.Warn("this machine is a client, so the stores in its configuration stay unused")
		return
	}
	for ctx.Err() == nil {
		err := n.stores.register(ctx, n.agent)
		if err == nil {
			n.agent.Wake()
			stock := &inventoryClient{known: n.colony.Map, usage: n.stores.usage, ask: n.commands.AskLeader}
			n.absences.run(ctx, stock.await)
			return
		}
		n.log.Warn("the stores of this node are not registered yet", "error", err)
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// monitorFault stops the node's services after a fatal error.
func (n *Node) monitorFault(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-n.Failed():
		n.log.Error("the node stops", "error", n.Fault())
	}
}

// Close flushes and unmounts the mounts, then stops the node. It may be called twice.
func (n *Node) Close() error { return n.end(n.mounts.Close) }

// Leave is Close for a restart: programs on held mounts wait for the next daemon. The process must
// exit afterwards.
func (n *Node) Leave() error {
	if n.docker != nil {
		n.docker.Leave()
	}
	return n.end(n.mounts.Leave)
}

// end stops the node, using unmount for its mounts.
func (n *Node) end(unmount func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), closeDeadline)
	defer cancel()
	var faults []error
	keep := func(what string, err error) {
		if err != nil {
			faults = append(faults, fmt.Errorf("%s: %w", what, err))
		}
	}
	if n.docker != nil {
		n.docker.Close()
	}
	if n.userSocket != nil {
		keep("users' socket", n.userSocket.Close())
	}
	if n.socket != nil {
		keep("command socket", n.socket.Close())
	}
	if n.exports != nil {
		n.exports.Close()
	}
	if n.mounts != nil {
		keep("mounts", unmount(ctx))
	}
	if n.bucketLinks != nil {
		n.bucketLinks.Report(ctx)
	}
	if n.colony.joined() && n.Fault() == nil && !n.isClient() {
		n.parting.part(ctx)
	}
	if n.leadership != nil && n.quorum.IsLeader() {
		// A clean stop hands the leadership over, so that others need not wait for an election.
		hand, done := context.WithTimeout(ctx, 2*time.Second)
		n.leadership.HandOver(hand)
		done()
	}
	n.stop(errors.New("the node is closing"))
	if n.quorum != nil {
		keep("consensus", n.quorum.Close())
	}
	if n.leadership != nil {
		n.leadership.end()
	}
	if n.agent != nil {
		keep("membership", n.agent.Close())
	}
	if n.tracker != nil {
		keep("tracker", n.tracker.Close())
	}
	n.jobs.Wait()
	if n.linked != nil {
		n.bucketLinks.Close()
		keep("linked buckets", n.linked.Catalog.Close())
	}
	if n.chunks != nil {
		keep("chunks", n.chunks.Close())
	}
	for _, c := range []*rpc.Client{n.calls.control, n.calls.meta, n.calls.leases} {
		if c != nil {
			keep("calls", c.Close())
		}
	}
	if n.net != nil {
		keep("network", n.net.Close())
	}
	if n.probe != nil {
		n.probe.settle()
	}
	if n.database != nil {
		keep("metadata", n.database.Close())
	}
	if n.stores != nil {
		keep("stores", n.stores.close())
	}
	if n.book != nil {
		keep("addresses of others", n.book.Save())
	}
	if n.dir != nil && (n.mounts == nil || !n.mounts.HandedOver()) { // else it stays locked until the process ends
		keep("directory", n.dir.Close())
	}
	return errors.Join(faults...)
}
