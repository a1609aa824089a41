package handlers

import (
	"context"

	"github.com/honeyant/honeyant/api"
)

// leaderMethods are the commands that the leader answers.
func (f *families) leaderMethods() api.Methods {
	return api.Methods{
		"colony.status": api.Typed(f.leaderStatus.colonyStatus),
		"colony.data":   api.Typed(f.data.measureData),
		"node.show":     api.Typed(f.nodes.showNode),
		"node.drain":    api.Typed(f.nodes.drainNode),
		"node.drained":  api.Typed(f.nodes.drainProgress),
		"node.remove":   api.Typed(f.removal.remove),
		"node.label":    api.Typed(f.nodes.labelNode),
		"node.survey":   api.Typed(f.departures.survey),
		"node.out":      api.Typed(f.departures.markOut),
		"node.resign":   api.Typed(f.departures.resign),
		"store.ls":      api.Typed(f.stores.listStores),
		"store.add":     api.Typed(f.stores.addBucket),
		"store.rm":      api.Typed(f.stores.removeStore),
		"volume.ls":     api.Typed(f.stores.listVolumes),
		"token.create":  api.Typed(f.tokens.createToken),
		"token.ls":      api.Typed(f.tokens.listTokens),
		"token.revoke":  api.Typed(f.tokens.revokeToken),
		"worker.ls":     api.Typed(f.workers.listWorkers),
		"worker.pace":   api.Typed(f.workers.paceWorker),
		"worker.pause":  api.Typed(f.workers.pauseWorker),
		"worker.resume": api.Typed(f.workers.resumeWorker),
		"scrub":         api.Typed(f.workers.scrubNow),
		"stock":         api.Typed(f.stores.takeStock),
		"fsck":          api.Typed(f.fsck.fsck),
		"fsck.compare":  api.Typed(f.comparisons.now),
		"fsck.confirm":  api.Typed(f.fsck.confirmIncarnation),
		"fsck.release":  api.Typed(f.fsck.release),
		"fsck.lost":     api.Typed(f.fsck.listLost),
		"fsck.giveup":   api.Typed(f.fsck.giveUpLost),
		"policy.cost":   api.Typed(f.trees.policyCost),
		"policy.reach":  api.Typed(f.trees.policyReach),
		"node.try":      api.Typed(f.departures.tryNode),
		"lease.holders": api.Typed(f.inspector.leaseHolders),
		"file.read":     api.Typed(f.inspector.readApplied),
		"backup.make":   api.Typed(f.backups.makeBackup),
		"backup.past":   api.Typed(f.backups.past),
		"backup.keep":   api.Typed(f.backups.keep),
		"backup.ls":     api.Typed(f.backups.listBackups),
		"upgrade.state": api.Typed(f.leaderUpgrade.upgradeState),
		"silence.note":  api.Typed(f.leaderSilences.note),
		"alerts.ls":     api.Typed(f.alerts.listAlerts),
		"alerts.set":    api.Typed(f.alerts.changeAlerts),
		"alerts.test":   api.Typed(f.alerts.testAlerts),

		"job.get":            api.Typed(f.jobs.get),
		"fsck.start":         f.jobs.starter("fsck", api.Typed(f.fsck.fsck)),
		"fsck.giveup.start":  f.jobs.starter("fsck --give-up", api.Typed(f.fsck.giveUpLost)),
		"node.drained.start": f.jobs.starter("node drain", api.Typed(f.nodes.drainProgress)),
		"backup.make.start":  f.jobs.starter("backup now", api.Typed(f.backups.makeBackup)),

		"backup.verify":       api.Typed(f.drill.Verify),
		"backup.verify.start": f.jobs.starter("backup verify", api.Typed(f.drill.Verify)),

		"colony.contents": api.Typed(f.contents.contents),
		"colony.volumes":  api.Typed(f.contents.volumes),
		"colony.folders":  api.Typed(f.folderReport.latest),
		"colony.events":   api.Typed(f.events.list),
		"folders.start":   f.jobs.starter("du", api.Typed(f.folderReport.du)),
		"dir.paths":       api.Typed(f.trees.dirPaths),
		"audit.act":       api.Typed(f.audit.dashboardAct),

		"setup.seal":  api.Typed(f.setups.Seal),
		"setup.open":  api.Typed(f.setups.Open),
		"setup.names": api.Typed(f.setups.Names),

		"change.check":   f.changes.method("change.check"),
		"change.propose": f.changes.method("change.propose"),
		"change.admit":   f.changes.method("change.admit"),
		"change.get":     f.changes.method("change.get"),
		"change.resume":  f.changes.method("change.resume"),

		"registry.get":     api.Typed(f.registry.Get),
		"registry.list":    api.Typed(f.registry.List),
		"registry.put":     api.Typed(f.registry.Put),
		"registry.stamp":   api.Typed(f.registry.Stamp),
		"registry.clock":   api.Typed(f.registry.Clock),
		"hosting.machines": api.Typed(f.hosting.machines),

		"service.attend":   api.Typed(f.leaderServices.attend),
		"service.note":     api.Typed(f.leaderServices.note),
		"service.list":     api.Typed(f.leaderServices.list),
		"service.owner":    api.Typed(f.leaderServices.owner),
		"service.routes":   api.Typed(routeList{f.registry}.routes),
		"service.handover": api.Typed(f.leaderServices.handOver),

		"snapshot.ls":        api.Typed(f.leaderSnapshots.listSnapshots),
		"snapshot.close":     f.walls.setSnapshots(true),
		"snapshot.open":      f.walls.setSnapshots(false),
		"walls.list":         api.Typed(f.walls.list),
		"snapshot.having":    api.Typed(f.leaderSnapshots.snapshotsHaving),
		"snapshot.rm":        api.Typed(f.leaderSnapshots.removeSnapshot),
		"snapshot.begin":     api.Typed(f.leaderSnapshots.beginSnapshot),
		"snapshot.bring":     api.Typed(f.leaderSnapshots.beginRestore),
		"snapshot.restored":  api.Typed(f.leaderSnapshots.restoreProgress),
		"snapshot.schedules": api.Typed(f.leaderSnapshots.listSchedules),
		"snapshot.plan":      api.Typed(f.leaderSnapshots.changeSchedule),

		"trash.list":      api.Typed(f.leaderTrash.listTrash),
		"trash.purge":     api.Typed(f.leaderTrash.purgeTrash),
		"trash.undelete":  api.Typed(f.leaderTrash.undelete),
		"trash.deletions": api.Typed(f.leaderTrash.listDeletions),
		"trash.history":   api.Typed(f.leaderTrash.history),
		"trash.retention": api.Typed(f.leaderTrash.retention),
		"trash.undo":      api.Typed(f.leaderTrash.undoDeletion),
		"trash.forget":    api.Typed(f.leaderTrash.purgeDeletion),
		"trash.carry":     api.Typed(f.leaderTrash.carryDeletions),
		"trash.start":     api.Typed((&trashJobs{trash: f.leaderTrash, jobs: f.jobs}).start),
	}
}

// localMethods are all commands of the socket: this node's and the leader's.
func (f *families) localMethods() api.Methods {
	local := api.Methods{
		"ping":       api.Typed(func(context.Context, api.None) (api.None, error) { return api.None{}, nil }),
		"status":     api.Typed(f.status.status),
		"policy.get": api.Typed(f.policies.getPolicy),
		"policy.set": api.Typed(f.policies.setPolicy),
		"policy.try": api.Typed(f.policies.tryPolicy),
		"store.key":  api.Typed(f.stores.recoveryKey),
		"why":        api.Typed(f.why.why),
		"file.put":   api.Typed(f.files.putFile),
		"file.sum":   api.Typed(f.files.sumFile),
		"file.why":   api.Typed(f.why.whyFile),
		"upgrade":    api.Typed(f.upgrade.upgrade),

		"patience.get": api.Typed(f.patience.get),
		"patience.set": api.Typed(f.patience.set),

		"registry.watch": api.Typed(f.watches.Watch),

		"losses.ls":  api.Typed(f.losses.list),
		"losses.ack": api.Typed(f.losses.acknowledge),

		"volumes.create": f.volumes.stamping(api.Typed(f.volumes.create)),
		"volumes.adopt":  f.volumes.stamping(api.Typed(f.volumes.adopt)),
		"volumes.get":    api.Typed(f.volumes.get),
		"volumes.ls":     api.Typed(f.volumes.list),
		"volumes.stamp":  api.Typed(f.volumes.stamp),
		"volumes.resize": api.Typed(f.volumes.resize),
		"volumes.claim":  api.Typed(f.volumes.claim),
		"volumes.enter":  api.Typed(f.volumes.enter),
		"volumes.leave":  api.Typed(f.volumes.leave),
		"volumes.mark":   f.volumes.stamping(api.Typed(f.volumes.mark)),
		"volumes.fill":   api.Typed(f.volumes.fill),
		"volumes.filled": api.Typed(f.volumes.filled),
		"volumes.remove": f.volumes.stamping(api.Typed(f.volumes.remove)),

		"snapshot.create":   api.Typed(f.snapshots.createSnapshot),
		"snapshot.restore":  api.Typed(f.snapshots.restoreSnapshot),
		"snapshot.schedule": api.Typed(f.snapshots.scheduleSnapshots),
		"writers.ls":        api.Typed(f.writers.list),
		"snapshot.versions": api.Typed(f.snapshots.listVersions),

		"trash.ls":      f.trash.onTrash("trash.list"),
		"trash.empty":   f.trash.onTrash("trash.purge"),
		"trash.restore": api.Typed(f.trash.restoreDeleted),
		"quota.set":     api.Typed(f.quotas.setQuota),
		"quota.ls":      api.Typed(f.quotas.listQuotas),
		"du.start":      api.Typed(f.folders.start),

		"trash.ls.start":      f.trash.startJob("ls"),
		"trash.empty.start":   f.trash.startJob("empty"),
		"trash.restore.start": f.trash.startJob("restore"),

		"owner.take":    api.Typed(f.owners.take),
		"owner.release": api.Typed(f.owners.release),
		"owner.rm":      api.Typed(f.owners.forget),
		"owner.get":     api.Typed(f.owners.get),
		"owner.ls":      api.Typed(f.owners.list),

		"service.find":   api.Typed(f.services.find),
		"service.report": api.Typed(f.services.report),
		"service.stay":   api.Typed(f.services.stay),
		"service.ended":  api.Typed(f.services.ended),
		"service.ls":     api.Typed(f.services.list),
		"service.host":   api.Typed(f.services.host),

		"service.activity": api.Typed(f.services.activity),

		"trash.door.ls":      f.trash.forDoor("trash.deletions"),
		"trash.door.restore": f.trash.forDoor("trash.undo"),
		"trash.door.purge":   f.trash.forDoor("trash.forget"),
		"trash.door.carry":   f.trash.carry,

		"trash.door.history":   f.trash.forHistory("trash.history"),
		"trash.door.retention": f.trash.forHistory("trash.retention"),
	}
	for name := range f.relay.methods {
		local[name] = f.relay.toLeader(name)
	}
	return local
}
