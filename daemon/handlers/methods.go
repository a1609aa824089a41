package handlers

import (
	"context"
	"maps"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/copies"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/webui"
	"github.com/honeyant/honeyant/storage/placement"
	"github.com/honeyant/honeyant/storage/retention"
)

// leaderMethods are the commands that the leader answers.
func (f *families) leaderMethods() api.Methods {
	all := api.NewMethods(
		api.Bind(api.ColonyStatusMethod, f.leaderStatus.colonyStatus),
		api.Bind(advice.ColonyDataMethod, f.data.measureData),
		api.Bind(api.NodeShowMethod, f.nodes.showNode),
		api.Bind(api.NodeDrainMethod, f.nodes.drainNode),
		api.Bind(api.NodeDrainedMethod, f.nodes.drainProgress),
		api.Bind(api.NodeRemoveMethod, f.removal.remove),
		api.Bind(NodeLabelMethod, f.nodes.labelNode),
		api.Bind(placement.NodeSurveyMethod, f.departures.survey),
		api.Bind(api.NodeOutMethod, f.departures.markOut),
		api.Bind(api.NodeResignMethod, f.departures.resign),
		api.Bind(api.StoreLsMethod, f.stores.listStores),
		api.Bind(api.StoreAddMethod, f.stores.addBucket),
		api.Bind(api.StoreRmMethod, f.stores.removeStore),
		api.Bind(api.VolumeLsMethod, f.stores.listVolumes),
		api.Bind(api.TokenCreateMethod, f.tokens.createToken),
		api.Bind(api.TokenLsMethod, f.tokens.listTokens),
		api.Bind(api.TokenRevokeMethod, f.tokens.revokeToken),
		api.Bind(api.WorkerLsMethod, f.workers.listWorkers),
		api.Bind(WorkerPaceMethod, f.workers.paceWorker),
		api.Bind(WorkerPauseMethod, f.workers.pauseWorker),
		api.Bind(WorkerResumeMethod, f.workers.resumeWorker),
		api.Bind(api.ScrubMethod, f.workers.scrubNow),
		api.Bind(StockMethod, f.stores.takeStock),
		api.Bind(api.FsckMethod, f.fsck.fsck),
		api.Bind(api.FsckCompareMethod, f.comparisons.now),
		api.Bind(api.FsckConfirmMethod, f.fsck.confirmIncarnation),
		api.Bind(api.FsckReleaseMethod, f.fsck.release),
		api.Bind(api.FsckLostMethod, f.fsck.listLost),
		api.Bind(api.FsckGiveUpMethod, f.fsck.giveUpLost),
		api.Bind(policyCostMethod, f.trees.policyCost),
		api.Bind(policyReachMethod, f.trees.policyReach),
		api.Bind(api.NodeTryMethod, f.departures.tryNode),
		api.Bind(api.LeaseHoldersMethod, f.inspector.leaseHolders),
		api.Bind(FileReadMethod, f.inspector.readApplied),
		api.Bind(BackupMakeMethod, f.backups.makeBackup),
		api.Bind(retention.BackupPastMethod, f.backups.past),
		api.Bind(retention.BackupKeepMethod, f.backups.keep),
		api.Bind(api.BackupLsMethod, f.backups.listBackups),
		api.Bind(api.UpgradeStateMethod, f.leaderUpgrade.upgradeState),
		api.Bind(silenceNoteMethod, f.leaderSilences.note),
		api.Bind(alerts.LsMethod, f.alerts.listAlerts),
		api.Bind(alerts.SetMethod, f.alerts.changeAlerts),
		api.Bind(alerts.TestMethod, f.alerts.testAlerts),

		api.Bind(api.JobGetMethod, f.jobs.get),
		bindJob(f.jobs, api.FsckStartMethod, "fsck", f.fsck.fsck),
		bindJob(f.jobs, api.FsckGiveUpStartMethod, "fsck --give-up", f.fsck.giveUpLost),
		bindJob(f.jobs, api.NodeDrainedStartMethod, "node drain", f.nodes.drainProgress),
		bindJob(f.jobs, BackupMakeStartMethod, "backup now", f.backups.makeBackup),

		api.Bind(api.BackupVerifyMethod, f.drill.Verify),
		bindJob(f.jobs, api.BackupVerifyStartMethod, "backup verify", f.drill.Verify),

		api.Bind(ColonyContentsMethod, f.contents.contents),
		api.Bind(ColonyVolumesMethod, f.contents.volumes),
		api.Bind(ColonyFoldersMethod, f.folderReport.latest),
		api.Bind(ColonyEventsMethod, f.events.list),
		bindJob(f.jobs, foldersStartMethod, "du", f.folderReport.du),
		api.Bind(api.DirPathsMethod, f.trees.dirPaths),
		api.Bind(webui.AuditActMethod, f.audit.dashboardAct),

		api.Bind(setup.SealMethod, f.setups.Seal),
		api.Bind(setup.OpenMethod, f.setups.Open),
		api.Bind(setup.NamesMethod, f.setups.Names),

		api.Bind(registry.GetMethod, f.registry.Get),
		api.Bind(registry.ListMethod, f.registry.List),
		api.Bind(registry.PutMethod, f.registry.Put),
		api.Bind(registry.StampMethod, f.registry.Stamp),
		api.Bind(registry.ClockMethod, f.registry.Clock),
		api.Bind(spec.HostingMachinesMethod, f.hosting.machines),

		api.Bind(failover.ServiceAttendMethod, f.leaderServices.attend),
		api.Bind(failover.ServiceNoteMethod, f.leaderServices.note),
		api.Bind(api.ServiceListMethod, f.leaderServices.list),
		api.Bind(copies.AttendMethod, f.leaderServices.attendCopy),
		api.Bind(forward.ServiceCopiesMethod, f.leaderServices.findCopies),
		api.Bind(spec.ServiceOwnerMethod, f.leaderServices.owner),
		api.Bind(forward.ServiceRoutesMethod, routeList{f.registry}.routes),
		api.Bind(api.ServiceHandOverMethod, f.leaderServices.handOver),

		api.Bind(snapshot.LsMethod, f.leaderSnapshots.listSnapshots),
		api.Bind(api.SnapshotCloseMethod, f.walls.setSnapshots(true)),
		api.Bind(api.SnapshotOpenMethod, f.walls.setSnapshots(false)),
		api.Bind(controller.WallsListMethod, f.walls.list),
		api.Bind(snapshot.HavingMethod, f.leaderSnapshots.snapshotsHaving),
		api.Bind(snapshot.RmMethod, f.leaderSnapshots.removeSnapshot),
		api.Bind(snapshot.BeginMethod, f.leaderSnapshots.beginSnapshot),
		api.Bind(snapshot.BringMethod, f.leaderSnapshots.beginRestore),
		api.Bind(snapshot.RestoredMethod, f.leaderSnapshots.restoreProgress),
		api.Bind(snapshot.SchedulesMethod, f.leaderSnapshots.listSchedules),
		api.Bind(snapshot.PlanMethod, f.leaderSnapshots.changeSchedule),

		api.Bind(trashListMethod, f.leaderTrash.listTrash),
		api.Bind(trashPurgeMethod, f.leaderTrash.purgeTrash),
		api.Bind(TrashUndeleteMethod, f.leaderTrash.undelete),
		api.Bind(trashDeletionsMethod, f.leaderTrash.listDeletions),
		api.Bind(TrashHistoryMethod, f.leaderTrash.history),
		api.Bind(TrashRetentionMethod, f.leaderTrash.retention),
		api.Bind(trashUndoMethod, f.leaderTrash.undoDeletion),
		api.Bind(trashForgetMethod, f.leaderTrash.purgeDeletion),
		api.Bind(trashCarryMethod, f.leaderTrash.carryDeletions),
		api.Bind(trashStartMethod, (&trashJobs{trash: f.leaderTrash, jobs: f.jobs}).start),
	)
	maps.Copy(all, f.changes.Methods())
	return all
}

// localMethods are all commands of the socket: this node's and the leader's.
func (f *families) localMethods() api.Methods {
	local := api.NewMethods(
		api.Bind(api.PingMethod, func(context.Context, api.None) (api.None, error) { return api.None{}, nil }),
		api.Bind(api.StatusMethod, f.status.status),
		api.Bind(api.PolicyGetMethod, f.policies.getPolicy),
		api.Bind(PolicySetMethod, f.policies.setPolicy),
		api.Bind(PolicyTryMethod, f.policies.tryPolicy),
		api.Bind(api.StoreKeyMethod, f.stores.recoveryKey),
		api.Bind(api.WhyMethod, f.why.why),
		api.Bind(api.FilePutMethod, f.files.putFile),
		api.Bind(api.FileSumMethod, f.files.sumFile),
		api.Bind(api.FileWhyMethod, f.why.whyFile),
		api.Bind(api.UpgradeMethod, f.upgrade.upgrade),

		api.Bind(api.PatienceGetMethod, f.patience.get),
		api.Bind(api.PatienceSetMethod, f.patience.set),

		api.Bind(registry.WatchMethod, f.watches.Watch),

		api.Bind(api.LossesLsMethod, f.losses.list),
		api.Bind(api.LossesAckMethod, f.losses.acknowledge),

		api.Bind(volumes.CreateMethod, f.volumes.create).Through(f.volumes.stamping),
		api.Bind(volumes.AdoptMethod, f.volumes.adopt).Through(f.volumes.stamping),
		api.Bind(volumes.GetMethod, f.volumes.get),
		api.Bind(volumes.LsMethod, f.volumes.list),
		api.Bind(volumes.StampMethod, f.volumes.stamp),
		api.Bind(volumes.ResizeMethod, f.volumes.resize),
		api.Bind(volumes.ClaimMethod, f.volumes.claim),
		api.Bind(volumes.EnterMethod, f.volumes.enter),
		api.Bind(volumes.LeaveMethod, f.volumes.leave),
		api.Bind(volumes.MarkMethod, f.volumes.mark).Through(f.volumes.stamping),
		api.Bind(volumes.FillMethod, f.volumes.fill),
		api.Bind(volumes.FilledMethod, f.volumes.filled),
		api.Bind(volumes.RemoveMethod, f.volumes.remove).Through(f.volumes.stamping),

		api.Bind(snapshot.CreateMethod, f.snapshots.createSnapshot),
		api.Bind(snapshot.RestoreMethod, f.snapshots.restoreSnapshot),
		api.Bind(snapshot.ScheduleMethod, f.snapshots.scheduleSnapshots),
		api.Bind(WritersLsMethod, f.writers.list),
		api.Bind(snapshot.VersionsMethod, f.snapshots.listVersions),

		api.Bind(TrashLsMethod, f.trash.onTrash(trashListMethod)),
		api.Bind(TrashEmptyMethod, f.trash.onTrash(trashPurgeMethod)),
		api.Bind(TrashRestoreMethod, f.trash.restoreDeleted),
		api.Bind(api.QuotaSetMethod, f.quotas.setQuota),
		api.Bind(api.QuotaLsMethod, f.quotas.listQuotas),
		api.Bind(DuStartMethod, f.folders.start),

		api.Bind(TrashLsStartMethod, f.trash.startJob("ls")),
		api.Bind(TrashEmptyStartMethod, f.trash.startJob("empty")),
		api.Bind(TrashRestoreStartMethod, f.trash.startJob("restore")),

		api.Bind(api.OwnerTakeMethod, f.owners.take),
		api.Bind(api.OwnerReleaseMethod, f.owners.release),
		api.Bind(api.OwnerRmMethod, f.owners.forget),
		api.Bind(api.OwnerGetMethod, f.owners.get),
		api.Bind(api.OwnerLsMethod, f.owners.list),

		api.Bind(failover.ServiceFindMethod, f.services.find),
		api.Bind(failover.ServiceReportMethod, f.services.report),
		api.Bind(copies.ReportMethod, f.services.reportCopy),
		api.Bind(failover.ServiceStayMethod, f.services.stay),
		api.Bind(failover.ServiceEndedMethod, f.services.ended),
		api.Bind(api.ServiceLsMethod, f.services.list),
		api.Bind(api.ServiceHostMethod, f.services.host),

		api.Bind(failover.ServiceActivityMethod, f.services.activity),
	)
	maps.Copy(local, f.doorMethods())
	for name := range f.relay.methods {
		local[name] = f.relay.toLeader(name)
	}
	return local
}

// doorMethods pass the replies of the leader on to the gateway as they are.
func (f *families) doorMethods() api.Methods {
	return api.Methods{
		string(door.ListMethod):    f.trash.forDoor(string(trashDeletionsMethod)),
		string(door.RestoreMethod): f.trash.forDoor(string(trashUndoMethod)),
		string(door.PurgeMethod):   f.trash.forDoor(string(trashForgetMethod)),
		string(door.CarryMethod):   f.trash.carry,

		string(door.HistoryMethod):   f.trash.forHistory(string(TrashHistoryMethod)),
		string(door.RetentionMethod): f.trash.forHistory(string(TrashRetentionMethod)),
	}
}
