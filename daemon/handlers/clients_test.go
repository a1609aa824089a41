package handlers

import (
	"slices"
	"strings"
	"testing"
)

var notForClients = strings.Fields(`
	audit.act node.drain node.drained node.drained.start node.label node.try store.add store.rm
	node.survey node.out node.resign
	token.create token.ls token.revoke worker.pace worker.pause worker.resume scrub stock
	fsck fsck.start fsck.compare fsck.confirm fsck.release fsck.lost fsck.giveup fsck.giveup.start
	backup.make backup.make.start backup.verify backup.verify.start backup.keep alerts.set alerts.test
	copies.attend service.attend service.note service.handover setup.names setup.open setup.seal
	change.admit change.check change.propose change.get change.resume
	dir.paths registry.clock registry.get registry.list registry.put hosting.machines
	snapshot.rm snapshot.begin snapshot.bring snapshot.restored snapshot.plan snapshot.close snapshot.open walls.list
	trash.purge trash.undelete trash.undo trash.forget trash.carry`)

func TestEachCommandIsClassifiedForClients(t *testing.T) {
	for name := range new(families).leaderMethods() {
		allowed := slices.Contains(clientReads, name) || clientRules[name] != nil
		if allowed == slices.Contains(notForClients, name) {
			t.Errorf("may a client run %s? List it either in clients.go or in notForClients", name)
		}
	}
}
