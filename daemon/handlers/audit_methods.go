package handlers

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api"
)

// Every method is either described or quiet; a test checks that. One that is neither is logged by
// its name.

// A describer returns the act of a call, or nil if these parameters make it harmless.
type describer func(ctx context.Context, params json.RawMessage) *act

// describers are the methods that destroy something, give away a secret or change who is a member.
func (a *auditor) describers() map[string]describer {
	return map[string]describer{
		"alerts.set":        reading(a.alertsSet),
		"backup.keep":       reading(a.backupKeep),
		"backup.make":       reading(a.backupMake),
		"backup.make.start": reading(a.backupMake),
		"change.propose":    reading(changePropose),
		"fsck.confirm":      warns("confirmed a restore or promotion, which frees the data that is newer"),
		"fsck.giveup":       logs("gave up lost files"),
		"fsck.giveup.start": logs("gave up lost files"),
		"fsck.release":      logs("gave up the sync log of", "path"),
		"node.drain":        reading(a.nodeDrain),
		"node.label":        reading(a.nodeLabel),
		"node.out":          logs("declared a machine out:", "node"),
		"node.remove":       reading(a.nodeRemove),
		"registry.put":      reading(registryPut),
		"setup.open":        warns("read the stored sites and users of", "id"),
		"snapshot.bring":    logs("restored from a snapshot:", "path", "name", "to"),
		"snapshot.close":    logs("closed the snapshots to ordinary users"),
		"snapshot.open":     logs("opened the snapshots to ordinary users"),
		"snapshot.plan":     reading(a.snapshotPlan),
		"snapshot.rm":       reading(a.snapshotRemoval),
		"store.add":         reading(a.storeAdd),
		"store.rm":          warns("removed the store", "store"),
		"token.create":      logs("made a join token"),
		"token.revoke":      logs("revoked a join token"),
		"trash.forget":      warns("purged an item from the trash of the drive", "dir"),
		"trash.purge":       reading(a.trashPurge),
		"trash.start":       reading(a.trashStart),
		"worker.pace":       reading(a.workerPace),
		"worker.pause":      reading(a.workerPause),

		// These run on the caller's machine, and so cannot raise an alert.
		"export":          logs("exported", "path"),
		"export.rm":       logs("ended the export of", "path"),
		"hosting.consent": logs("changed what the colony may run on it"),
		"owner.rm":        logs("ended the ownership of", "path"),
		"patience.set":    logs("changed the patience"),
		"store.key":       logs("read the recovery key"),
		"volume.link":     logs("linked a bucket at", "path"),
		"volume.unlink":   logs("unlinked the bucket at", "path"),
		"volumes.remove":  logs("removed the volume", "name"),
	}
}

// quietMethods are not logged.
var quietMethods = slices.Concat(
	// They only read.
	strings.Fields(`alerts.ls backup.ls backup.past cache colony.contents colony.data colony.exports colony.status
		colony.trips colony.volumes days export.ls file.read file.sum file.why fsck fsck.compare fsck.lost fsck.start job.get
		lease.holders losses.ls mounts node.drained node.drained.start node.show node.try owner.get owner.ls
		patience.get ping policy.cost policy.get policy.reach policy.try quota.ls service.find service.list service.ls
		setup.ls setup.names snapshot.having snapshot.ls snapshot.restored snapshot.schedules snapshot.versions status walls.list
		store.ls token.ls trash.deletions trash.door.ls trash.list trash.ls trash.ls.start volume.links volume.ls
		colony.events colony.folders dir.paths du.start folders.start
		trash.door.history trash.door.retention trash.history trash.retention
		node.survey volumes.get volumes.ls volumes.stamp why worker.ls writers.ls`),
	// They check a change, or follow one that was logged.
	strings.Fields(`change.admit change.check change.get change.resume`),
	// It writes its own line.
	[]string{"audit.act"},
	// Gateways and daemons call them all the time.
	strings.Fields(`hosting.gateway hosting.machines hosting.service registry.clock registry.get registry.list registry.stamp registry.watch`),
	strings.Fields(`copies.attend copies.drain copies.report service.activity service.address service.copies service.owner service.routes`),
	// They destroy nothing, or no more than a program on a mount can.
	strings.Fields(`alerts.test backup.verify backup.verify.start cache.clear file.put mount node.meet owner.release
		program scrub service.attend service.ended service.handover service.host service.note service.report
		service.stay setup.save setup.seal silence.note snapshot.begin snapshot.create stock trash.carry trash.door.carry
		trash.door.restore trash.restore trash.restore.start trash.undelete trash.undo umount upgrade.state
		volumes.adopt volumes.create volumes.enter volumes.fill volumes.filled volumes.leave volumes.mark worker.resume
		node.resign volumes.claim`),
	// The leader logs the method or the operation that they send to it.
	strings.Fields(`losses.ack owner.take policy.set quota.set setup.forget setup.get snapshot.restore snapshot.schedule
		trash.door.purge trash.empty trash.empty.start upgrade volumes.resize`),
)

// watch returns the methods with the audit around them, but for those in except.
func (a *auditor) watch(methods, except api.Methods) api.Methods {
	watched, describers := maps.Clone(methods), a.describers()
	for name, method := range methods {
		if except[name] != nil || slices.Contains(quietMethods, name) {
			continue
		}
		describe := describers[name]
		if describe == nil {
			describe = logs("ran " + name)
		}
		watched[name] = func(ctx context.Context, params json.RawMessage) (any, error) {
			did := describe(ctx, params)
			result, err := method(ctx, params)
			if did != nil {
				did.command = name
				a.record(ctx, cmp.Or(callerOf(ctx), a.self), did, err)
			}
			return result, err
		}
	}
	return watched
}

// Audited puts the audit around the socket's methods. The leader does that for its own.
func (n *Node) Audited(methods api.Methods) api.Methods {
	f := n.families()
	return f.audit.watch(methods, f.relay.methods)
}

// reading makes a describer of a function that takes the method's request.
func reading[P any](describe func(context.Context, P) *act) describer {
	return func(ctx context.Context, params json.RawMessage) *act {
		var req P
		// Like the method, a decoder ignores trailing text. The method refuses what fails here.
		_ = json.NewDecoder(bytes.NewReader(params)).Decode(&req)
		return describe(ctx, req)
	}
}

// logs describes a method by a text and the values of some parameters. No other one is logged.
func logs(text string, keys ...string) describer {
	return reading(func(_ context.Context, params map[string]any) *act {
		did := &act{text: text}
		for _, key := range keys {
			for name, value := range params {
				if s, _ := value.(string); s != "" && strings.EqualFold(name, key) {
					did.text += " " + s
				}
			}
		}
		return did
	})
}

// warns is logs for a method that always weakens a safeguard.
func warns(text string, keys ...string) describer {
	describe := logs(text, keys...)
	return func(ctx context.Context, params json.RawMessage) *act {
		return describe(ctx, params).warnIf(true)
	}
}

// warnIf marks an act of which it is known beforehand whether it weakens a safeguard.
func (did *act) warnIf(weakens bool) *act {
	if weakens {
		did.weakens = func(context.Context) bool { return true }
	}
	return did
}

// weakerBy returns an act.weakens that compares a value before and after. What cannot be read
// counts as weaker.
func weakerBy[T any](ctx context.Context, read func(context.Context) (T, error), weaker func(was, now T) bool) func(context.Context) bool {
	was, unread := read(ctx)
	return func(ctx context.Context) bool {
		now, err := read(ctx)
		return unread != nil || err != nil || weaker(was, now)
	}
}
