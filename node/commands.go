package node

import (
	"cmp"
	"time"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/alerts"
	"github.com/honeyant/honeyant/internal/util/defect"
	"github.com/honeyant/honeyant/internal/util/turn"
	"github.com/honeyant/honeyant/node/commands"
	"github.com/honeyant/honeyant/node/internal/drill"
)

// newCommands gives commands the parts of the node that they work on.
func (n builder) newCommands() *commands.Node {
	calls := n.parts.jobCalls(n.leader, n.chunks)
	return &commands.Node{
		Dir: n.path, Log: n.log, Began: n.began, Config: n.cfg, Identity: n.identity,
		Agent: n.agent, Control: n.calls.control, Buckets: n.buckets, Reserve: &n.reserved, Defects: defect.ListOf(n.leadership.ctx),
		Referee: n.leadership.currentReferee,
		Tracker: n.tracker, Quorum: n.quorum, Roll: n.roll, Verify: n.verifier.verifyCopies, Leader: n.leader, State: n.database, Meta: n.doer,
		Losses: n.losses, Leading: n.leadership, Long: n.leadership.longCommands, Fitness: n.leadership.Fitness, HandOver: n.leadership.HandOver,
		Mounts: n.mounts, Resumed: n.mounts.Resumed, Exports: n.exported.own, TrashListing: turn.New(1),
		Devices: n.mounts.Devices, Counted: n.docker.Counted, Findings: n.options.Findings, Offer: n.forwarder.Offer,
		LeaderNow: n.locator.leaderNow, Level: n.level, Address: n.address.get, Facts: n.facts, Memory: n.memoryStatus, Examine: n.exams.reportOf,
		Drill: drill.New(drill.Options{Leader: calls.Meta, Applied: appliedState{n.database}, View: n.database.View, Map: n.tracker.Map,
			Backups: n.leadership.Backups, Jobs: n.leadership.Jobs, Chunks: calls.Chunks, Buckets: n.buckets, Unpack: n.database.unpack, Log: n.log}),
	}
}

// methods returns the socket's commands: those of package commands, and those that need this
// package's internals.
func (n *Node) methods() admin.Methods {
	all := n.commands.Local()
	mounts := mountCommands{n.mounts}
	all["mount"] = tellingDocker(n.docker, admin.Typed(mounts.add))
	all["umount"] = tellingDocker(n.docker, admin.Typed(mounts.remove))
	all["mounts"] = admin.Typed(mounts.list)
	all["export"] = admin.Typed(n.exports.Add)
	all["export.ls"] = admin.Typed(n.exports.List)
	all["export.rm"] = admin.Typed(n.exports.Remove)
	all["node.meet"] = admin.Typed(n.peers.meetCommand)
	all["service.address"] = admin.Typed(forwardCommands{n.mounts.Locate, n.forwarder}.address)
	all["cache"] = admin.Typed(n.cache.status)
	all["cache.clear"] = admin.Typed(n.cache.clear)
	links := &linkCommands{locate: n.mounts.Locate, reachLevel: n.commands.ReachLevel, table: n.bucketLinks}
	all["volume.link"] = admin.Typed(links.link)
	all["volume.unlink"] = admin.Typed(links.unlink)
	all["volume.links"] = admin.Typed(n.bucketLinks.List)
	all["colony.exports"] = admin.Typed(n.exported.all)
	all["colony.trips"] = admin.Typed(tripReport{n.identity.Self(), n.colony.Map, n.distances.from}.trips)
	all["hosting.consent"] = admin.Typed(n.readConsent)
	all["hosting.gateway"] = admin.Typed(n.noteGateway)
	all["hosting.service"] = admin.Typed(n.units.Note)
	all["days"] = admin.Typed(n.day.days)
	all["program"] = admin.Typed((&program{log: n.log, net: n.net, address: n.address.get, start: n.start}).offer)
	return all
}

// facts returns the machine's facts for the alerts.
func (n *Node) facts() alerts.Facts {
	f := n.parts.Facts(n.path)
	if at := n.cloud.Load(); at != nil {
		f.Cloud, f.Plan = at.Cloud, at.Plan
	}
	for _, u := range n.stores.usage() {
		f.Stored += u.Used
	}
	f.OpenFiles, f.Chunks = n.mounts.OpenFiles(), n.stores.mostChunks()
	f.CallDeadline = n.cfg.CallDeadline
	f.Inodes = cmp.Or(f.Inodes, n.fullestInodes())
	f.OddCopy = n.home.newestOddCopy()
	f.Clones = cloneFacts(n.identity.Self(), n.guard, n.stores)
	f.Hosting, f.Uptime = n.hostingFacts(), time.Since(n.began)
	f.Cache = n.cached.total().Monthly(time.Since(n.began))
	return f
}
