package daemon

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/consistency"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/maintenance"
	"github.com/honeyant/honeyant/storage/retention"
)

// Each part of the node is a type with only the dependencies that it uses. It gets them here, as
// soon as they are open.

// wireLocal makes the parts that need only the directory. plain is Parts.FS without encryption.
func (n builder) wireLocal(plain vfs.FS) {
	n.home = &nodeDir{path: n.path, dir: n.dir.Layout, fs: n.parts.FS, log: n.log}
	n.address = &ownAddress{self: n.identity.Self(), dir: n.dir.Layout, cfg: n.cfg, log: n.log}
	n.disk = &diskWatch{dir: n.dir.Layout, cfg: n.cfg, fs: n.parts.FS, log: n.log,
		onFull: func() { n.leadership.hurry() }}
	n.probe = metadataProbe(plain, n.path, n.disk.room)
}

// openMetadata opens this node's copy of the metadata, and repairs it if need be.
func (n builder) openMetadata(context.Context) error {
	r := &repairer{self: n.identity.Self(), path: n.path, dir: n.dir.Layout, pools: n.pools, fs: n.parts.FS,
		log: n.log, damage: n.damage, openCopy: n.openCopy, quorumOptions: n.quorumOptions, home: n.home}
	return r.open()
}

// wireColony makes the parts that need the port and the metadata.
func (n builder) wireColony() {
	self := n.identity.Self()
	n.trust = &trust{self: self, direct: n.leader.Direct(), known: n.colony.Map, damage: n.damage,
		past: n.quorum.Past, compare: n.quorum.Compare, halt: n.quorum.Halt}
	n.locator = &locator{local: n.leader, epoch: n.leader.Epoch, known: n.colony.Map, heard: n.colony.heard,
		answering: n.colony.leader, elected: n.quorum.Leader, appliedEpoch: n.database.Epoch, mayServe: n.trust.mayServe}
	n.verifier = &verifier{log: n.log, control: n.colony, known: n.colony.Map, damage: n.damage, halt: n.quorum.Halt,
		leads: n.quorum.IsLeader, transfer: n.quorum.TransferLeadership, verifyLog: n.quorum.VerifyFiles,
		verifyState: n.database.verify, home: n.home, trust: n.trust}
	n.exams = &exams{self: self, log: n.log, net: n.net, control: n.colony, resolve: n.colony.resolve,
		probes: n.stores.probes, trouble: n.trust.trouble, metadata: n.probe, unchecked: n.absences.unchecked}
	n.peers = &peers{self: self, log: n.log, net: n.net, port: n.net.Network, book: n.book, control: n.colony,
		known: n.colony.Map, tracked: n.tracker.Map, fresh: n.colony.fresh, wake: n.colony.wake, address: n.address.get,
		leaderNow: n.locator.leaderNow}
	n.distances = distances{self: self, control: n.colony}
	n.parting = &parting{self: self, control: n.colony, known: n.colony.Map, level: n.level, flush: n.mounts.Sync}
	n.day = &dayLog{self: self, file: n.home.marker(dayFile), log: n.log, control: n.colony, known: n.colony.Map,
		facts: func() alerts.Facts { return n.parts.Facts(n.path) }}
	n.exported = &exportList{self: self, control: n.colony, known: n.colony.Map,
		peek: func(ctx context.Context) ([]api.ExportStatus, error) {
			return n.exports.Peek(ctx, n.commands.AtLeader())
		}}
	n.archive = &archive{self: self, name: n.cfg.Name, dir: filepath.Join(n.path, "bench"), log: n.log, net: n.net,
		known: n.colony.Map, links: &n.links}
	n.measurer = &measurer{self: self, name: n.cfg.Name, path: n.path, log: n.log, nodeCtx: n.ctx, net: n.net,
		known: n.colony.Map, archive: n.archive}
	n.leadership = &leadership{ctx: worker.WithDefects(n.ctx, worker.NewDefects(n.log)), log: n.log, leader: n.leader, tracker: n.tracker, quorum: n.quorum,
		prepare: n.prepareEpoch, hire: n.hireAtLevel,
		vet: func(ctx context.Context) { n.replica.Vet(ctx, n.quorum) },
		exams: examinerNeeds{self: self, nodeCtx: n.ctx, logger: n.log, downAfter: n.cfg.DownAfter, tracker: n.tracker,
			quorum: n.quorum, known: n.colony.Map, control: n.colony, examine: n.exams.examine}}
}

// controlMethods are the calls that this node answers besides those of package cluster.
func (n builder) controlMethods() cluster.Methods {
	return cluster.Methods{ // the compiler refuses a number that is taken
		methodParting: n.parting.serve, methodPeers: n.peers.serve, methodDay: n.day.serve, methodExports: n.exported.serve,
		methodDistance: n.distances.serve, methodExam: n.exams.serve, methodVerify: n.verifier.serve,
		consistency.Method: n.replica.Serve,
		// The commands are made after the agent, which takes this table.
		handlers.MethodAudit: audit{n.Node}.serve,
		handlers.MethodAdmin: func(ctx context.Context, peer honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
			return n.commands.ServeForwarded()(ctx, peer, m, req)
		},
		handlers.MethodFacts: func(ctx context.Context, peer honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
			return n.commands.ServeFacts(ctx, peer, m, req)
		},
		handlers.MethodRegistryChanged: func(context.Context, honeyant.NodeID, rpc.Method, []byte) ([]byte, error) {
			n.commands.RegistryChanged()
			return nil, nil
		},
		handlers.MethodUse: func(ctx context.Context, _ honeyant.NodeID, _ rpc.Method, req []byte) ([]byte, error) {
			return n.commands.ServeUse(ctx, req)
		},
		handlers.MethodWriters: func(context.Context, honeyant.NodeID, rpc.Method, []byte) ([]byte, error) {
			return n.commands.ServeWriters()
		},
	}
}

// newExporter needs all parts to be open.
func (n builder) newExporter() *exporter {
	return &exporter{log: n.log, leader: n.leader, tracked: n.tracker.Map, mounts: n.mounts.Metrics,
		leads: n.Leads, database: n.database, quorum: n.quorum, usage: n.stores.usage, cache: n.cache,
		jobs: n.leadership.Jobs, fault: n.Fault}
}

// hire starts the jobs of one epoch.
func (n *Node) hire(ctx context.Context) (staff, error) {
	calls := n.parts.jobCalls(n.leader, n.chunks)
	before := &backupPrep{log: n.log, direct: calls.Meta, tracked: n.tracker.Map, view: n.database.View,
		owned: n.buckets.Owned, pause: n.leader.PauseSyncLogs, aside: n.database.aside}
	referee := consistency.NewReferee(ctx, n.replica, n.quorum, n.leader.Direct())
	past := retention.NewCatalog(calls.Meta, n.commands.State.View())
	maker := backup.NewMaker(backup.Options{
		Meta: calls.Meta, Chunks: calls.Chunks, Map: n.tracker.Map, Before: before.prepare, Every: n.cfg.BackupEvery, Log: n.log,
		Copy:    func(use func(kv.Reader) error) error { return before.copyState(ctx, use) },
		Watcher: &n.database.watcher, Tight: n.disk.isFull, Changes: n.database.files.Load, Spared: past.Spares,
		Unconfirmed: referee.Unconfirmed,
	})
	watcher := n.commands.NewWatcher()
	incarnation, err := promotedTo(n.path)
	if err != nil {
		return staff{}, err
	}
	service, err := maintenance.Start(ctx, maintenance.Options{
		Meta: calls.Meta, Chunks: calls.Chunks, Data: calls.Chunks, Map: n.tracker.Map, Policies: n.commands.PolicyChanges, Volume: honeyant.MainVolume, Log: n.log,
		Applied: n.database.applied, Unsure: n.trust.unsure, Buckets: n.buckets, OnStored: n.tracker.SetStored, Throttled: watcher.Throttled, Steer: n.commands.Steer,
		Logs: n.leader, SyncLogs: calls.SyncLogs, State: n.database.View(),
		Points: maker, Past: past, Changes: n.database.files.Load, FarEvery: n.cfg.FarEvery, Incarnation: incarnation,
		NoteChange: func() { n.database.files.Add(1) }, Glance: n.buckets.Glance, Rewinds: n.buckets.Rewinds, Reserve: &n.reserved,
		Unconfirmed: referee.Unconfirmed,
	})
	if err != nil {
		return staff{}, err
	}
	inUse := func(ctx context.Context, name string) bool {
		return spec.RestoreReads(ctx, n.commands.Registry(), name)
	}
	walls := func(ctx context.Context) []string { return spec.WalledDirectories(ctx, n.commands.Registry()) }
	keeper := snapshot.New(snapshot.Options{Meta: calls.Meta, State: n.commands.State.View(), Volume: honeyant.MainVolume, Gone: n.commands.Trash().Chunks.Gone, InUse: inUse,
		Walls: walls, Mark: spec.MarkAttribute, Room: n.nightlyRoom, Level: n.commands.Level})
	if err := errors.Join(service.Workers().Start(ctx, maker.Job()), service.Workers().Start(ctx, watcher.Job()), keeper.Start(ctx, service.Workers())); err != nil {
		return staff{}, errors.Join(err, service.Close())
	}
	deleted := n.commands.Trash()
	deleted.Meta = calls.Meta
	unreserved := func() *honeyant.Map { return n.reserved.Hide(n.tracker.Map()) }
	bin := deleted.Job(trash.JobOptions{Map: unreserved, Full: n.disk.isFull, Lacks: n.commands.MetadataLacks, Log: n.log,
		RoomWanted: service.RoomWanted})
	if err := errors.Join(service.Workers().Start(ctx, bin), service.Workers().Start(ctx, n.commands.Drill.Job())); err != nil {
		return staff{}, errors.Join(err, service.Close())
	}
	bill := n.buckets.BillJob(n.commands.State.View())
	if err := errors.Join(service.Workers().Start(ctx, n.buckets.LockJob(service)), service.Workers().Start(ctx, bill)); err != nil {
		return staff{}, errors.Join(err, service.Close())
	}
	voters := &voterController{self: n.identity.Self(), log: n.log, outAfter: n.cfg.OutAfter, direct: n.leader.Direct(), tracker: n.tracker,
		quorum: n.quorum, roll: n.roll, members: n.commands.Members, fitness: n.leadership.Fitness, handOver: n.leadership.HandOver,
		resigns: n.commands.Resigns}
	group := &worker.Group{}
	err = group.Start(ctx, worker.Job{Name: "voters", Every: time.Second, Run: voters.step})
	seat := &leaderSeat{self: n.identity.Self(), log: n.log, writers: n.leader.TakeWriters, tracked: n.tracker.Map,
		measure: n.distances.from, fitness: n.leadership.Fitness, handOver: n.quorum.HandOver}
	err = errors.Join(err, group.Start(ctx, worker.Job{Name: "seat", Every: seatEvery, Run: seat.step}), group.Start(ctx, n.commands.LossJob()))
	err = errors.Join(err, group.Start(ctx, n.commands.PatienceJob()), group.Start(ctx, n.commands.ChangeJob()))
	err = errors.Join(err, group.Start(ctx, referee.Job()))
	return staff{service: service, backup: maker, keeper: keeper, watcher: watcher, referee: referee, voters: group}, err
}

// progress is cluster.TrackerOptions.Progress.
func (n *metadata) progress() (applied uint64, led time.Time) {
	led = n.leader.Confirmed() // first: the state must not be older than the proof
	return n.database.applied(), led
}
