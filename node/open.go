package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/fitness"
	"github.com/honeyant/honeyant/internal/version"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/remote"
	"github.com/honeyant/honeyant/node/commands"
	"github.com/honeyant/honeyant/replica"
	"github.com/honeyant/honeyant/rpc"
	"github.com/honeyant/honeyant/rpc/wire"
)

// Restarting the daemon does not cure these errors.
var (
	errAlone   = errors.New("this machine is in no colony yet: run honeyant init, or honeyant join ... with the line that `honeyant token create` prints on a machine of the colony")
	errRemoved = errors.New("this machine was removed from the colony; to use it again, empty its directory and join as a new one")
)

// Lasting reports whether an error from Open or Fault needs an operator.
func Lasting(err error) bool {
	return errors.Is(err, errAlone) || errors.Is(err, errRemoved) || errors.Is(err, errOnlyCopy) || errors.Is(err, errDiverged)
}

const (
	foundDeadline = 30 * time.Second // a first node becoming its own leader
	closeDeadline = 20 * time.Second // writing out what the mounts hold at the end
)

// openMembership joins network, metadata and chunks, now that all of them exist.
func (n *Node) openMembership(context.Context) (err error) {
	self := n.identity.Self()
	metaHandler := remote.NewServer(remote.ServerOptions{Leader: n.localLeader, Hint: n.leaderHint, Level: n.level})
	n.calls.meta = rpc.NewClient(n.net, n.resolve, rpc.ProtoMeta, rpc.Options{Self: self, Local: metaHandler, Log: n.log})
	n.doer = remote.NewAdmin(n.sessionOptions("daemon"))
	n.commands = n.newCommands()
	n.agent, err = cluster.NewAgent(cluster.AgentOptions{
		Identity: n.identity, Calls: lateCaller{n}, Doer: n.doer, Tracker: n.tracker, Self: n.member(), MapFile: n.dir.MapFile(),
		Methods: cluster.Methods{ // the compiler refuses a number that is taken
			commands.MethodAdmin: n.commands.ServeForwarded(), methodParting: n.serveParting, commands.MethodFacts: n.commands.ServeFacts, methodPeers: n.servePeers, methodDay: n.serveDay,
			methodExam: n.serveExam, methodVerify: n.serveVerify,
		},
		Announced: n.book.Hear, Leader: n.consensusLeader, Report: n.report, Outdated: n.fault.set, Log: n.log,
	})
	if err != nil {
		return err
	}
	n.commands.Agent = n.agent
	if err := known(n.dir.MapFile(), n.agent.Level()); err != nil {
		return err
	}
	n.calls.control = rpc.NewClient(n.net, n.resolve, rpc.ProtoControl, rpc.Options{Self: self, Local: n.agent.Handle, Log: n.log})
	n.commands.Control = n.calls.control
	n.openBuckets()
	n.chunks = replica.New(replica.Options{Network: n.net, Map: n.agent.Map, Local: n.stores, Self: self, Log: n.log, OnBad: n.reportBad,
		Fresh: n.agent.Fresh, Buckets: n.buckets, Streams: n.streams()})
	n.agent.OnMap(n.mapChanged)
	close(n.leadership.ready)
	return nil
}

// streamBytes is the network and disk buffer memory of one end of a stream.
const streamBytes = 256 << 10

// streams returns how many streams the pool has room for, half of it at each end (rule 37).
func (n *Node) streams() int { return max(4, int(n.pools.Streams/streamBytes/2)) }

// sessionOptions are how this node reaches the metadata leader.
func (n *Node) sessionOptions(name string) remote.Options {
	return remote.Options{Caller: n.calls.meta, Local: n.localLeader, Leader: n.leaderHint, Candidates: n.voters,
		Node: n.identity.Self(), Name: name, Deadline: n.cfg.CallDeadline, Log: n.log, Level: n.level}
}

// serveProtocols begins to answer the other nodes.
func (n *Node) serveProtocols(context.Context) error {
	serve := func(p rpc.Proto, h rpc.Handler) {
		n.start(func(ctx context.Context) {
			if err := rpc.Serve(ctx, n.net.Listen(p), h, rpc.Options{Log: n.log}); err != nil && ctx.Err() == nil {
				n.fault.set(fmt.Errorf("%s: %w", p, err))
			}
		})
	}
	serve(rpc.ProtoMeta, n.agent.Guard(n.compared(remote.NewServer(remote.ServerOptions{Leader: n.localLeader, Hint: n.leaderHint, Level: n.level}))))
	serve(rpc.ProtoControl, n.agent.Handle)
	n.start(func(ctx context.Context) { n.agent.ServeJoin(ctx, n.net.Listen(rpc.ProtoJoin)) })
	n.start(func(ctx context.Context) {
		replica.NewServer(n.chunks).Serve(ctx, n.net.Listen(rpc.ProtoChunk))
	})
	n.start(n.serveMeasuring)
	n.start(n.loadLinks)
	n.agent.Start()
	return nil
}

// found initialises a new cluster on its first node. It can be repeated after a crash.
func (n *Node) found(ctx context.Context) error {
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
	return nil
}

// waitLeading waits until this node leads.
func (n *Node) waitLeading(ctx context.Context) error {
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
	return cluster.Member{Name: n.cfg.Name, Address: n.ownAddress(), Zone: n.cfg.Zone}
}

// localLeader is this node's leader while it leads.
func (n *Node) localLeader() (*meta.Leader, bool) {
	_, ok := n.leader.Epoch()
	return n.leader, ok && (n.numbered.Load() || !n.unsure())
}

// consensusLeader returns the leader according to consensus, or 0. On a disk that hangs, consensus
// never learns of a new one, so a leader that answers heartbeats in a later epoch overrules it.
func (n *Node) consensusLeader() honeyant.NodeID {
	id, ok := n.quorum.Leader()
	if !ok {
		return 0
	}
	if m := n.lastMap(); m != nil && m.Leader != id && m.Epoch > n.database.Epoch() && time.Since(n.agent.Heard()) < fitness.SilentAfter {
		return 0
	}
	return id
}

// leaderNow returns the leader as far as this node knows, or 0.
func (n *Node) leaderNow() honeyant.NodeID {
	if id := n.consensusLeader(); id != 0 {
		return id
	}
	return n.agent.Leader()
}

func (n *Node) leaderHint() (honeyant.NodeID, bool) {
	id := n.leaderNow()
	return id, id != 0
}

// voters lists the nodes that may lead.
func (n *Node) voters() (list []honeyant.NodeID) {
	m := n.agent.Map()
	if m == nil {
		return nil
	}
	for _, one := range m.Nodes {
		if one.Role == honeyant.RoleVoter && one.State != honeyant.NodeRemoved {
			list = append(list, one.ID)
		}
	}
	return list
}

// storeUp reports whether a store answers at present.
func (n *Node) storeUp(id honeyant.StoreID) bool {
	m := n.tracker.Map()
	return m == nil || m.StoreUp(id)
}

func (n *Node) lastMap() *honeyant.Map {
	if !n.joined() {
		return nil
	}
	return n.agent.Map()
}

// report builds this node's heartbeat.
func (n *Node) report() cluster.Report {
	applied, _ := n.database.AppliedIndex()
	return cluster.Report{Version: version.Text(), Feature: featureLevel, Level: n.level(), Applied: applied, MemTotal: memoryTotal(), MemUsed: residentBytes(),
		UptimeSecs: uint64(time.Since(n.began).Seconds()), Stores: n.stores.usage()}
}

// level returns the format level that this node writes.
func (n *Node) level() wire.Level { return n.agent.Level() }

// mapChanged follows the map: removed nodes are cut off, stores follow the incarnation.
func (n *Node) mapChanged(_, now *honeyant.Map) {
	n.net.Recheck()
	if mine := n.quorum.Incarnation(); mine != 0 && uint64(now.Incarnation) > mine {
		// A node with metadata of the new incarnation knows it before the map does.
		n.superseded(now.Incarnation)
		return
	}
	if err := n.stores.raise(now.Incarnation); err != nil {
		n.log.Error("cannot record the incarnation in a store", "error", err)
	}
	if self, ok := now.Node(n.identity.Self()); ok && self.State == honeyant.NodeRemoved {
		n.fault.set(honeyant.E("node.Run", honeyant.Permission, self.ID.String(), errRemoved))
		return
	}
	n.yield()
	n.leadership.MapChanged()
}

// reportBad tells the leader about a replica that failed its checksum.
func (n *Node) reportBad(id honeyant.ChunkID, r honeyant.Replica) {
	n.log.Warn("found a damaged or missing replica", "chunk", id, "store", r.Store)
	n.start(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, closeDeadline)
		defer cancel()
		_, err := meta.Do(ctx, n.doer, &meta.ReportBad{Volume: honeyant.MainVolume, Chunk: id, Replica: r})
		if err != nil && !errors.Is(err, honeyant.NotExist) && !errors.Is(err, honeyant.Stale) {
			n.log.Warn("cannot report a damaged replica; the next scrub will find it", "chunk", id, "error", err)
		}
	})
}

// metadataSuperseded is consensus.Events.OnSuperseded.
func (n *Node) metadataSuperseded(incarnation uint64) { n.superseded(uint32(incarnation)) }

// superseded is called when the cluster has a newer incarnation than this node knows (rule 4).
func (n *Node) superseded(incarnation uint32) {
	if err := config.WriteFile(n.marker(supersededFile), []byte(fmt.Sprintln(incarnation)), 0o600); err != nil {
		n.log.Error("cannot record that this node's metadata is superseded", "error", err)
	}
	n.fault.set(honeyant.E("node.Run", honeyant.Stale, "", fmt.Errorf("the colony was promoted to incarnation %d without this node; its old metadata must not be used", incarnation)))
}

// monitorStores gets the stores their IDs, as soon as there is a leader.
func (n *Node) monitorStores(ctx context.Context) {
	for ctx.Err() == nil {
		err := n.stores.register(ctx, n.agent)
		if err == nil {
			n.agent.Wake()
			n.askForStock(ctx)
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
func (n *Node) Leave() error { return n.end(n.mounts.Leave) }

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
	n.part(ctx)
	if n.quorum != nil && n.quorum.IsLeader() {
		// A clean stop hands the leadership over, so that others need not wait for an election.
		hand, done := context.WithTimeout(ctx, 2*time.Second)
		n.leadership.HandOver(hand)
		done()
	}
	n.stop(errors.New("the node is closing"))
	if n.quorum != nil {
		keep("consensus", n.quorum.Close())
	}
	n.leadership.end()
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
	for _, c := range []*rpc.Client{n.calls.control, n.calls.meta} {
		if c != nil {
			keep("calls", c.Close())
		}
	}
	if n.net != nil {
		keep("network", n.net.Close())
	}
	n.exams.metadata.settle()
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
