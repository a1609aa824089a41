package handlers

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta"
)

// WatchOp is a metaclient.Watch. It audits the commands that reach the leader as operations.
func (n *Node) WatchOp(ctx context.Context, caller honeyant.NodeID, op meta.Op) func(error) {
	a := n.families().audit
	did := a.describeOp(ctx, caller, op)
	if did == nil {
		return nil
	}
	did.command = op.Code().String()
	return func(outcome error) { a.record(ctx, caller, did, outcome) }
}

// describeOp returns nil for the operations on files, and for what daemons do by themselves.
func (a *auditor) describeOp(ctx context.Context, caller honeyant.NodeID, op meta.Op) *act {
	switch op := op.(type) {
	case *meta.SetPolicy:
		return a.setPolicy(ctx, op)
	case *meta.SetRetention:
		return a.setRetention(ctx, op)
	case *meta.SetQuota:
		return &act{text: "changed the quota of " + a.dirName(ctx, op.Ino)}
	case *meta.AckLosses:
		return &act{text: "acknowledged losses"}
	case *meta.TakeOwner:
		if op.Force && !op.Ask {
			return &act{text: "took " + a.dirName(ctx, op.Ino) + " by force"}
		}
	case *meta.PutSetting:
		return putSetting(caller, op)
	case *meta.AddNode, *meta.UpdateNode, *meta.RemoveNode, *meta.AddToken, *meta.RevokeToken, *meta.AddBucket, *meta.UpdateStore,
		*meta.DropBegin, *meta.DropEnd, *meta.ForgetChunk:
		did := &act{text: "sent the operation " + op.Code().String() + ", which no command does"}
		return did.warnIf(true)
	}
	return nil
}

// guardedSettings begin the names of the safeguards that only the leader has reason to write.
var guardedSettings = []string{"alerts", "backups", "drill", registry.SettingPrefix, "retention", "sealed.", "worker.", snapshot.SettingSchedules, meta.SettingNightlyRoom}

func putSetting(caller honeyant.NodeID, op *meta.PutSetting) *act {
	did := &act{text: "changed the setting " + op.Name}
	if len(op.Value) == 0 {
		did.text = "deleted the setting " + op.Name
	}
	switch {
	case slices.ContainsFunc(guardedSettings, func(prefix string) bool { return strings.HasPrefix(op.Name, prefix) }):
		return did.warnIf(true)
	case op.Name == setup.Setting(caller):
		return nil
	case op.Name == cluster.SettingHold, op.Name == "buckets", strings.HasPrefix(op.Name, "setup."):
		return did
	}
	return nil
}

// dirName reads the applied state, so that it waits for no lease of a silent machine.
func (a *auditor) dirName(ctx context.Context, dir honeyant.Ino) string {
	at, err := meta.FindDirPath(ctx, applied{a.state}, cmp.Or(dir, honeyant.RootIno))
	if err != nil || at.Orphan {
		return meta.DirPathStandIn(dir)
	}
	return at.Path
}

func (a *auditor) setPolicy(ctx context.Context, op *meta.SetPolicy) *act {
	policy := func(ctx context.Context) (*meta.PolicyReply, error) {
		return meta.Do(ctx, a.direct, &meta.GetPolicy{Volume: op.Volume, Ino: op.Ino})
	}
	weaker := func(was, now *meta.PolicyReply) bool { return weakerPolicy(a.members(), was.Policy, now.Policy) }
	did := &act{weakens: weakerBy(ctx, policy, weaker)}
	dir := a.dirName(ctx, op.Ino)
	if op.Remove {
		did.text = "removed the policy of " + dir
		return did
	}
	names, _ := buckets.Load(ctx, applied{a.state}) // without them, buckets are named by their IDs
	did.text = "set the policy of " + dir + " to " + policyWord("copies", op.Policy, names)
	if op.Policy.SyncNames || op.Policy.LazyNames {
		did.text += " " + policyWord("names", op.Policy, names)
	}
	for _, key := range []string{"bucket", "far"} {
		if op.Named.For(op.Policy)&inheritedKeys[key] != 0 {
			did.text += " " + policyWord(key, op.Policy, names)
		}
	}
	return did
}

// weakerPolicy reports whether files lose a copy, their bucket or their far place.
func weakerPolicy(m *honeyant.Map, was, now honeyant.Policy) bool {
	endsFar := !was.Far.IsZero() && now.Far != was.Far
	endsBucket := was.Bucket != 0 && now.Bucket != was.Bucket
	return endsFar || endsBucket || now.On(m).Copies < was.On(m).Copies
}

func (a *auditor) setRetention(ctx context.Context, op *meta.SetRetention) *act {
	kept := func(ctx context.Context) (*meta.RetentionReply, error) {
		return meta.Do(ctx, a.direct, &meta.GetRetention{Volume: op.Volume, Ino: op.Ino})
	}
	weakens := weakerBy(ctx, kept, func(was, now *meta.RetentionReply) bool { return now.Seconds < was.Seconds })
	value := "auto"
	if op.Seconds < 0 {
		value = "off"
	} else if op.Seconds > 0 {
		value = config.DurationText(time.Duration(op.Seconds) * time.Second)
	}
	return &act{text: "set the policy of " + a.dirName(ctx, op.Ino) + " to trash=" + value, weakens: weakens}
}

// DoForTracker runs an operation of the tracker on this node's leader. It audits those that a
// machine has asked for: its join, and the zone in its honeyant.toml.
func (n *Node) DoForTracker(ctx context.Context, op meta.Op) (meta.Reply, error) {
	a := n.families().audit
	if add, ok := op.(*meta.AddNode); ok {
		return a.join(ctx, add)
	}
	update, ok := op.(*meta.UpdateNode)
	if !ok || update.Set&meta.SetNodeZone == 0 {
		return a.direct.Do(ctx, op)
	}
	did := a.zoneChange(update.Node.ID, update.Node.Zone)
	did.command = "zone"
	reply, err := a.direct.Do(ctx, op)
	if err == nil { // else the tracker repeats it
		a.record(ctx, update.Node.ID, did, nil)
	}
	return reply, err
}

// join adds a machine. Strangers can ask for that, so a refusal is left to package cluster's log.
func (a *auditor) join(ctx context.Context, op *meta.AddNode) (meta.Reply, error) {
	tokens, err := meta.Do(ctx, a.direct, &meta.ListTokens{}) // first: its last use deletes a token
	if err != nil {
		return nil, err
	}
	added, err := meta.Do(ctx, a.direct, op)
	if err != nil {
		return nil, err
	}
	text := fmt.Sprintf("joined as %s at %s", op.Name, op.Address)
	for _, t := range tokens.Tokens {
		if !bytes.Equal(t.Hash, op.TokenHash) {
			continue
		}
		text += " with the token " + t.Name
		if t.Maker != 0 {
			text += " of " + a.name(t.Maker)
		}
	}
	a.record(ctx, added.Node.ID, &act{command: "join", text: text}, nil)
	joined := human.Machine(added.Node.ID.String(), parse.Clean(op.Name)) + " joined the colony."
	a.events.add(ctx, Event{At: time.Now(), Kind: EventJoined, Text: joined})
	return added, nil
}
