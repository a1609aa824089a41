package handlers

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/daemon/buckets"
)

// clientReads are the leader's commands that change nothing and tell no secret.
var clientReads = []string{
	"colony.status", "colony.data", "colony.contents", "colony.volumes", "colony.events", "colony.folders", "folders.start",
	"node.show", "store.ls", "volume.ls", "worker.ls", "job.get", "backup.ls", "backup.past", "alerts.ls", "service.list",
	"policy.cost", "policy.reach", "lease.holders", "file.read",
	"service.copies", "service.owner", "service.routes",
	"snapshot.ls", "snapshot.having", "snapshot.schedules", "trash.list", "trash.deletions",
	"trash.history", "trash.retention",
}

// A clientRule reports whether a client may run a command with these parameters.
type clientRule func(client honeyant.NodeID, params json.RawMessage) bool

// clientRules are for the commands that a client may run in part. A restore from the trash is not
// among them: it takes a file out, which can then be overwritten.
var clientRules = map[string]clientRule{
	"trash.start":    onlyIf(func(_ honeyant.NodeID, r trashJobRequest) bool { return r.Command == "ls" }),
	"upgrade.state":  onlyIf(func(_ honeyant.NodeID, r api.UpgradeRequest) bool { return !r.Finish && !r.Hold }),
	"silence.note":   onlyIf(func(client honeyant.NodeID, c comeback) bool { return c.Node == client }),
	"registry.stamp": onlyIf(func(_ honeyant.NodeID, q registry.Query) bool { return q.Prefix == registry.Services }),
	"node.remove":    onlyIf(func(client honeyant.NodeID, r api.RemoveRequest) bool { return r.Node == client.String() }),
}

func onlyIf[T any](allowed func(client honeyant.NodeID, request T) bool) clientRule {
	return func(client honeyant.NodeID, params json.RawMessage) bool {
		var request T
		return json.Unmarshal(params, &request) == nil && allowed(client, request)
	}
}

// clientMay reports whether a client may run one of the leader's commands.
func clientMay(client honeyant.NodeID, name string, params json.RawMessage) bool {
	if rule := clientRules[name]; rule != nil {
		return rule(client, params)
	}
	return slices.Contains(clientReads, name)
}

// bucketNames returns the buckets with their names at least. A client may not read their settings.
func (pc *policyCommands) bucketNames(ctx context.Context) (names buckets.Configs, _ error) {
	if !honeyant.IsClient(pc.known(), pc.self) {
		return buckets.Load(ctx, pc.meta)
	}
	var stores []api.StoreStatus
	err := api.StoreLsMethod.Query(ctx, pc.ask.patiently, &stores)
	for _, s := range stores {
		if id, err := honeyant.ParseStoreID(s.ID); err == nil && s.Bucket != "" {
			names = append(names, buckets.Config{Store: id, Name: s.Bucket})
		}
	}
	return names, err
}
