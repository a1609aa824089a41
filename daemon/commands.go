package daemon

import (
	"cmp"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/drill"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/hosting/copies"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
)

// newCommands gives commands the parts of the node that they work on.
func (n builder) newCommands() *handlers.Node {
	calls := n.parts.jobCalls(n.leader, n.chunks)
	return &handlers.Node{
		Dir: n.path, Log: n.log, Began: n.began, Config: n.cfg, Identity: n.identity,
		Agent: n.agent, Control: n.calls.control, Buckets: n.buckets, Reserve: &n.reserved, Defects: worker.DefectsOf(n.leadership.ctx),
		Referee: n.leadership.currentReferee,
		Tracker: n.tracker, Quorum: n.quorum, Roll: n.roll, Verify: n.verifier.verifyCopies, Leader: n.leader, State: n.database, Meta: n.doer,
		Losses: n.losses, Leading: n.leadership, Long: n.leadership.longCommands, Fitness: n.leadership.Fitness, HandOver: n.leadership.HandOver,
		Mounts: n.mounts, Resumed: n.mounts.Resumed, Exports: n.exported.own, TrashListing: syncx.New(1),
		Devices: n.mounts.Devices, Counted: n.docker.Counted, Findings: n.options.Findings, Offer: n.forwarder.Offer,
		LeaderNow: n.locator.leaderNow, Level: n.level, Address: n.address.get, Facts: n.facts, Memory: n.memoryStatus, Examine: n.exams.reportOf,
		Drill: drill.New(drill.Options{Leader: calls.Meta, Applied: appliedState{n.database}, View: n.database.View, Map: n.tracker.Map,
			Backups: n.leadership.Backups, Jobs: n.leadership.Jobs, Chunks: calls.Chunks, Buckets: n.buckets, Unpack: n.database.unpack, Log: n.log}),
	}
}

// methods returns the socket's commands: those of package handlers, and those that need this
// package's internals.
func (n *Node) methods() api.Methods {
	all := n.commands.Local()
	mounts := mountCommands{n.mounts}
	links := &linkCommands{locate: n.mounts.Locate, table: n.bucketLinks}
	all.Add(
		api.Bind(MountMethod, tellingDocker(n.docker, mounts.add)),
		api.Bind(UmountMethod, tellingDocker(n.docker, mounts.remove)),
		api.Bind(api.MountsMethod, mounts.list),
		api.Bind(api.ExportMethod, n.exports.Add),
		api.Bind(api.ExportLsMethod, n.exports.List),
		api.Bind(api.ExportRmMethod, n.exports.Remove),
		api.Bind(NodeMeetMethod, n.peers.meetCommand),
		api.Bind(forward.ServiceAddressMethod, forwardCommands{n.mounts.Locate, n.forwarder}.address),
		api.Bind(copies.DrainMethod, n.forwarder.Drain),
		api.Bind(api.CacheMethod, n.cache.status),
		api.Bind(api.CacheClearMethod, n.cache.clear),
		api.Bind(api.VolumeLinkMethod, links.link),
		api.Bind(api.VolumeUnlinkMethod, links.unlink),
		api.Bind(api.VolumeLinksMethod, n.bucketLinks.List),
		api.Bind(api.ColonyExportsMethod, n.exported.all),
		api.Bind(api.ColonyTripsMethod, tripReport{n.identity.Self(), n.colony.Map, n.distances.from}.trips),
		api.Bind(spec.HostingConsentMethod, n.readConsent),
		api.Bind(spec.HostingGatewayMethod, n.noteGateway),
		api.Bind(spec.HostingServiceMethod, n.units.Note),
		api.Bind(alerts.DaysMethod, n.day.days),
		api.Bind(api.ProgramMethod, (&program{log: n.log, net: n.net, address: n.address.get, start: n.start}).offer),
	)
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
