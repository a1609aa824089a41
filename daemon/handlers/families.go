package handlers

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/drill"
	"github.com/honeyant/honeyant/daemon/registrar"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta/timeouts"
)

// families holds one value of each family of commands, and of the helpers that they share. Each
// depends only on those above it.
type families struct {
	jobs            *jobCommands
	recorder        *eventRecorder
	audit           *auditor
	setups          *setup.Safe
	roster          *roster
	voters          *voters
	trees           *treeReport
	bucketReport    *bucketReport
	inspector       *inspector
	losses          *losses
	facts           *factSource
	nodes           *nodeCommands
	removal         *removal
	departures      *departures
	tokens          *tokenCommands
	stores          *storeCommands
	backups         *backupCommands
	drill           *drill.Drill
	workers         *workerCommands
	fsck            *fsckCommands
	comparisons     *comparisons
	leaderSnapshots *leaderSnapshots
	leaderTrash     *leaderTrash
	leaderUpgrade   *leaderUpgrade
	leaderServices  *leaderServices
	pauses          timeouts.Pauses
	leaderSilences  *leaderSilences
	health          *healthReporter
	leaderStatus    *leaderStatus
	data            *dataCommands
	contents        *contentsReport
	folderReport    *folderReport
	events          *eventCommands
	alerts          *alertCommands
	watches         *registrar.Watcher
	notices         *registryNotices
	registry        *registrar.Store
	hosting         *hostingReport
	changes         *controller.Coordinator
	walls           *leaderWalls

	relay     *relay
	paths     *paths
	access    *access
	files     *fileCommands
	policies  *policyCommands
	quotas    *quotaCommands
	folders   *folderCommands
	volumes   *volumeCommands
	owners    *ownerCommands
	writers   *writerCommands
	services  *serviceCommands
	snapshots *snapshotCommands
	trash     *trashCommands
	upgrade   *upgradeCommands
	patience  *patienceCommands
	silences  *silenceReporter
	outage    *outageReport
	status    *statusCommands
	why       *whyCommands
	users     *userCommands
}

// wireLeader makes the families that run on the leader.
func (f *families) wireLeader(n *Node) {
	self, direct := n.Identity.Self(), n.Leader.Direct()
	f.jobs = &jobCommands{table: n.Long}
	f.recorder = &eventRecorder{log: n.Log, direct: direct}
	f.audit = &auditor{self: self, log: n.Log, direct: direct, control: n.Control, state: n.State, known: n.Agent.Map,
		events: f.recorder, registry: n.Registry}
	f.setups = &setup.Safe{Leader: direct, Map: n.Tracker.Map, Caller: callerOf}
	f.roster = &roster{tracker: n.Tracker, known: n.Agent.Map}
	f.voters = &voters{self: self, quorum: n.Quorum, fitness: n.Fitness}
	f.trees = &treeReport{state: n.State, tracker: n.Tracker, retags: n.Leader.Retags}
	f.bucketReport = &bucketReport{direct: direct, meta: n.Meta, state: n.State, leading: n.Leading, buckets: n.Buckets,
		known: n.Agent.Map}
	f.inspector = &inspector{state: n.State, tracker: n.Tracker, leases: n.Leader, level: n.Level}
	f.losses = &losses{self: self, log: n.Log, meta: n.Meta, book: n.Losses,
		holders: func(ctx context.Context) map[honeyant.NodeID]int { return f.facts.holders(ctx, n.Agent.Map()) }}
	f.facts = &factSource{self: self, log: n.Log, mounts: n.Mounts, control: n.Control, machine: n.Facts,
		losses: f.losses, encryption: n.encryption()}
	f.watches = &registrar.Watcher{Ask: n.AskLeader}
	f.notices = &registryNotices{self: self, known: n.Agent.Map, control: n.Control, own: f.watches, due: make(chan struct{}, 1)}
	f.registry = &registrar.Store{Leader: direct, View: n.State.View, Changed: f.notices.send}
	f.hosting = &hostingReport{known: n.Tracker.Map, facts: f.facts, store: f.registry}
	f.nodes = &nodeCommands{self: self, direct: direct, tracker: n.Tracker, leading: n.Leading, roll: n.Roll, registry: f.registry,
		fitness: n.Fitness, locked: n.Agent.Locked, handOver: n.HandOver, promote: n.Quorum.Promote, flush: n.Leader.FlushSessions, roster: f.roster, voters: f.voters}
	f.removal = &removal{direct: direct, registry: f.registry, nodes: f.nodes, setups: f.setups}
	f.departures = &departures{nodes: f.nodes, trees: f.trees}
	f.tokens = &tokenCommands{pin: n.Identity.Pin(), direct: direct, address: doorOf(n.Address, n.Agent.Map)}
	f.stores = &storeCommands{log: n.Log, direct: direct, meta: n.Meta, state: n.State, tracker: n.Tracker,
		leading: n.Leading, buckets: n.Buckets, roll: n.Roll, known: n.Agent.Map, roster: f.roster,
		bucketReport: f.bucketReport}
	f.backups = &backupCommands{tracker: n.Tracker, began: n.Began, every: n.Config.BackupEvery, direct: direct, state: n.State,
		leading: n.Leading, bucketReport: f.bucketReport}
	f.drill = n.Drill
	f.workers = &workerCommands{log: n.Log, direct: direct, state: n.State, leading: n.Leading, jobs: f.jobs}
	f.comparisons = &comparisons{referee: n.Referee, tracker: n.Tracker}
	f.fsck = &fsckCommands{memoryCap: n.Config.MemoryBytes(), direct: direct, state: n.State, tracker: n.Tracker,
		leading: n.Leading, mounts: n.Mounts, verify: n.Verify, comparisons: f.comparisons, losses: f.losses, bucketReport: f.bucketReport}
	f.leaderSnapshots = &leaderSnapshots{leading: n.Leading}
	f.leaderTrash = &leaderTrash{direct: direct, state: n.State, tracker: n.Tracker, listing: n.TrashListing}
	f.leaderUpgrade = &leaderUpgrade{tracker: n.Tracker}
	f.leaderServices = &leaderServices{direct: direct, state: n.State, epoch: n.Leader.Epoch, roster: f.roster, due: make(chan struct{}, 1)}
	f.leaderSilences = &leaderSilences{self: self, direct: direct, known: n.Agent.Map, missed: n.Leader.Missed, paused: f.pauses.Explain}
	f.health = &healthReporter{reserve: n.Reserve, dir: n.Dir, log: n.Log, defects: n.Defects, outAfter: n.Config.OutAfter, direct: direct, tracker: n.Tracker,
		leading: n.Leading, fitness: n.Fitness, locked: n.Agent.Locked, voters: f.voters, trees: f.trees, bucketReport: f.bucketReport,
		facts: f.facts, backups: f.backups, leaderTrash: f.leaderTrash, services: f.leaderServices,
		farReport: &farReport{every: n.Config.FarEvery, state: n.State, leading: n.Leading, buckets: n.Buckets},
		hosting:   newHostingSource(n.State, f.leaderServices), events: f.recorder, comparisons: f.comparisons}
	f.leaderStatus = &leaderStatus{leading: n.Leading, roster: f.roster, inspector: f.inspector, backups: f.backups,
		workers: f.workers, health: f.health}
	f.data = &dataCommands{tracker: n.Tracker, leading: n.Leading, trees: f.trees, facts: f.facts,
		leaderTrash: f.leaderTrash}
	f.contents = &contentsReport{state: n.State, trash: f.leaderTrash}
	f.folderReport = &folderReport{state: n.State, jobs: f.jobs, trash: f.leaderTrash, core: syncx.New(1)}
	f.changes = newCoordinator(n, f)
	f.walls = newLeaderWalls(n, f)
	f.events = &eventCommands{direct: direct, known: n.Agent.Map, leading: n.Leading}
	f.alerts = &alertCommands{dir: n.Dir, leading: n.Leading, roster: f.roster}
}

// wireLocal makes the families that run on the node that is asked.
func (f *families) wireLocal(n *Node) {
	self := n.Identity.Self()
	f.relay = &relay{self: self, control: n.Control, methods: f.audit.watch(f.leaderMethods(), nil), level: n.Level, leads: n.leads,
		known: n.Agent.Map, leaderNow: n.LeaderNow, defects: n.Defects}
	f.paths = &paths{mounts: n.Mounts}
	f.access = &access{meta: n.Meta, paths: f.paths}
	f.files = &fileCommands{mounts: n.Mounts}
	f.policies = &policyCommands{self: self, meta: n.Meta, ask: f.relay.ask, known: n.Agent.Map, level: n.Level, paths: f.paths}
	f.quotas = &quotaCommands{meta: n.Meta, paths: f.paths}
	f.folders = &folderCommands{ask: f.relay.ask, paths: f.paths}
	f.owners = &ownerCommands{self: self, meta: n.Meta, resumed: n.Resumed, paths: f.paths}
	f.volumes = &volumeCommands{meta: n.Meta, paths: f.paths, quotas: f.quotas, policies: f.policies, owners: f.owners}
	f.volumes.uses = &volumeUses{self: self, counted: n.Counted, devices: n.Devices, control: n.Control, known: n.Agent.Map,
		mounts: n.Mounts, owners: f.owners}
	f.writers = &writerCommands{self: self, control: n.Control, known: n.Agent.Map, mounts: n.Mounts}
	f.services = &serviceCommands{self: self, began: n.Began, ask: f.relay.ask, leaderNow: n.LeaderNow, known: n.Agent.Map,
		paths: f.paths, owners: f.owners, offer: n.Offer}
	f.snapshots = &snapshotCommands{ask: f.relay.ask, paths: f.paths}
	f.trash = &trashCommands{ask: f.relay.ask, paths: f.paths, access: f.access}
	f.upgrade = &upgradeCommands{meta: n.Meta, ask: f.relay.ask}
	f.patience = &patienceCommands{meta: n.Meta, known: n.Agent.Map, facts: f.facts}
	f.silences = &silenceReporter{self: self, log: n.Log, ask: f.relay.ask, pauses: &f.pauses,
		queue: make(chan comeback, maxComebacks)}
	f.outage = &outageReport{self: self, cluster: n.Identity.Cluster(), known: n.Agent.Map, heard: n.Agent.Heard,
		examine: n.Examine, locked: n.Agent.Locked, roster: f.roster}
	f.status = &statusCommands{self: self, began: n.Began, mounts: n.Mounts, ask: f.relay.ask, exports: n.Exports,
		memory: n.Memory, losses: f.losses, outage: f.outage, more: n.Findings, encryption: n.encryption()}
	f.why = &whyCommands{self: self, mounts: n.Mounts, ask: f.relay.ask, atLeader: atLeader{f.relay.ask, n.Level},
		known: n.Agent.Map, owners: f.owners}
	f.users = &userCommands{mounts: n.Mounts, paths: f.paths, access: f.access, quotas: f.quotas, trash: f.trash,
		status: f.status, why: f.why}
}
