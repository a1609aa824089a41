package daemon

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"path"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	stored "github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/maintenance"
	"github.com/honeyant/honeyant/storage/retention"
)

// restoreCheck compares restored metadata with the stores at hand, before any daemon runs. A copy
// counts wherever it is found, because the colony adopts those that have moved since the backup.
type restoreCheck struct {
	offline
	self honeyant.NodeID
	tell func(stage string, done, total uint64)

	// One of these is set.
	stores  []*chunk.Store
	objects iter.Seq2[honeyant.ChunkID, error] // of a bucket, in order
	bucket  honeyant.StoreID
	packed  func(*meta.ChunkInfo) (bool, error) // whether a pack of that bucket has a chunk

	m      *honeyant.Map
	far    bool               // this machine is, so the near ones count as lost
	unlike []honeyant.ChunkID // sorted; the bucket has them and should not, or the reverse
	report api.RestoreReport
}

// maxLostListed bounds the files that a report names.
const maxLostListed = 1000

// run never fails: a restore must not depend on its check.
func (c *restoreCheck) run(ctx context.Context) *api.RestoreReport {
	c.report = api.RestoreReport{LostFiles: []api.LostFile{}, Again: []api.Step{}}
	r, err := meta.Do(ctx, c, &meta.ListNodes{})
	if err == nil {
		c.m = &r.Map
		me, _ := c.m.Node(c.self)
		c.far = me.Far
		err = c.listSteps(ctx)
	}
	if err == nil && c.objects != nil {
		err = c.compareBucket(ctx)
	}
	if err == nil {
		err = c.checkFiles(ctx)
	}
	if err != nil {
		c.report.Fault = honeyant.Plain(err)
	}
	return &c.report
}

func byID(a, b honeyant.ChunkID) int { return bytes.Compare(a[:], b[:]) }

func (c *restoreCheck) inBucket(info *meta.ChunkInfo) bool {
	return slices.ContainsFunc(info.Replicas, func(r stored.ReplicaInfo) bool { return r.Store == c.bucket })
}

// compareBucket fills unlike. Both lists are in order, so it holds a page of each.
func (c *restoreCheck) compareBucket(ctx context.Context) error {
	next, stop := iter.Pull2(c.objects)
	defer stop()
	id, err, more := next()
	for op, done := (&meta.ListChunks{Volume: honeyant.MainVolume}), uint64(0); err == nil; {
		page, failed := meta.Do(ctx, c, op)
		if failed != nil {
			return failed
		}
		for i := range page.Chunks {
			op.After = page.Chunks[i].ID
			for more && err == nil && byID(id, op.After) < 0 {
				id, err, more = next()
			}
			packed, failed := c.packed(&page.Chunks[i])
			if failed != nil {
				return failed
			}
			if (packed || more && id == op.After) != c.inBucket(&page.Chunks[i]) {
				c.unlike = append(c.unlike, op.After)
			}
		}
		done += uint64(len(page.Chunks))
		if c.tell("looking for the chunks in the bucket", done, 0); page.EOF {
			break
		}
	}
	return err
}

// found reports whether a store at hand has a chunk.
func (c *restoreCheck) found(info *meta.ChunkInfo) bool {
	if c.objects != nil {
		_, unlike := slices.BinarySearchFunc(c.unlike, info.ID, byID)
		return unlike != c.inBucket(info) && !slices.ContainsFunc(info.Replicas, func(r stored.ReplicaInfo) bool { return r.Store == c.bucket && r.Bad })
	}
	return !maintenance.Gone(c.m, info) && slices.ContainsFunc(c.stores, func(s *chunk.Store) bool {
		held, err := s.Stat(info.ID, 0)
		return err == nil && held.Sum == info.Sum
	})
}

// unseen returns the stores that the colony will have, and that are not at hand.
func (c *restoreCheck) unseen() (list []honeyant.Store) {
	for _, s := range c.m.Stores {
		atHand := s.ID == c.bucket || s.Node == c.self && c.objects == nil
		if s.State != honeyant.StoreRemoved && !atHand && (!c.far || s.Far || s.IsBucket()) {
			list = append(list, s)
		}
	}
	return list
}

func (c *restoreCheck) checkFiles(ctx context.Context) error {
	unseen, asked, unchecked, files := c.unseen(), map[honeyant.StoreID]bool{}, false, uint64(0)
	gone := func(info *meta.ChunkInfo) bool {
		if c.found(info) {
			return false
		}
		holders := slices.DeleteFunc(slices.Clone(unseen), func(s honeyant.Store) bool {
			return !slices.ContainsFunc(info.Replicas, func(r stored.ReplicaInfo) bool { return r.Store == s.ID && !r.Bad })
		})
		if len(holders) == 0 && !c.far && !maintenance.Gone(c.m, info) { // it may have moved to any store
			holders = unseen
		}
		for _, s := range holders {
			asked[s.ID], unchecked = true, true
		}
		return len(holders) == 0
	}
	err := meta.WalkUnreadable(ctx, c.db, honeyant.MainVolume, honeyant.RootIno, gone, func(f *meta.WalkedFile, lost uint64) {
		if lost > 0 {
			if c.report.Lost++; c.report.Lost <= maxLostListed {
				c.report.LostFiles = append(c.report.LostFiles, api.LostFile{Path: f.Path(), SizeBytes: f.Attr.Size, LostBytes: lost})
			}
		} else if unchecked {
			c.report.Unchecked++
		}
		if unchecked, files = false, files+1; files%1000 == 0 {
			c.tell("checking the files", files, 0)
		}
	})
	for _, s := range unseen {
		name := "the bucket " + s.ID.String()
		if one, ok := c.m.Node(s.Node); ok && !s.IsBucket() {
			name = one.Name
		}
		if asked[s.ID] && !slices.Contains(c.report.UncheckedOn, name) {
			c.report.UncheckedOn = append(c.report.UncheckedOn, name)
		}
	}
	return err
}

// listSteps lists what lay outside the backup.
func (c *restoreCheck) listSteps(ctx context.Context) (err error) {
	step := func(what string, command ...string) {
		c.report.Again = append(c.report.Again, api.Step{What: what, Command: setup.Line(command...)})
	}
	has := func(setting string) bool {
		_, there, failed := c.db.Get(meta.SettingKey(setting))
		if failed != nil {
			err = failed
		}
		return there
	}
	if list, err := backup.Summary(ctx, c); err == nil { // the files are checked without it
		if gap, _ := retention.OwnGap(ctx, c, list.Last); gap != nil {
			step("This recovery point is incomplete. It lacks " + gap.Lacks + ". " + gap.Advice())
		}
	}
	level, lost := wire.LevelOf(c.m), map[honeyant.NodeID]bool{}
	for _, one := range c.m.Nodes {
		near := c.far && !one.Far && one.State != honeyant.NodeRemoved
		if lost[one.ID] = near || one.State == honeyant.NodeRemoved; near {
			c.report.Near = append(c.report.Near, one.Name)
			step(fmt.Sprintf("If %s is gone for good, remove it.", one.Name), "honeyant", "node", "remove", one.ID.String(), "--force")
		}
		if lost[one.ID] && has(setup.Setting(one.ID)) {
			step(fmt.Sprintf("Bring back the exports, sites, users and services of %s, on the machine that takes its place.", one.Name), "honeyant", "node", "restore", one.ID.String())
		}
	}
	if level < feature.Setups && (c.far || c.objects != nil) {
		step("A backup from before format level 4 has no exports, and no sites and users of gateways. Make those of lost machines again.")
	}
	if !has(cluster.SettingCAKey) {
		step("This machine could not decrypt the colony's keys, so no machine can join, no bucket opens, and its sites, users and services cannot be read. If you can, restore on a former voter, or with --from.")
	}
	if has(settingAlerts) && !has(meta.SettingSecret+settingAlerts) {
		step("Alerts go nowhere. Set their addresses again.", "honeyant", "alerts", "set", "ntfy=new")
	}
	c.listHostingSteps(step)
	if err != nil || level < feature.Owners {
		return err
	}
	trees, err := meta.Do(ctx, c, &meta.ListOwners{Volume: honeyant.MainVolume, Paths: true})
	if err != nil {
		return err
	}
	for _, o := range trees.Owners {
		if lost[o.Node] {
			step("A directory is read-only, since its owner is lost. A service takes it by itself; otherwise take it.", "honeyant", "owner", "take", path.Join(usualMount, o.Path))
		}
	}
	return nil
}

const (
	settingAlerts = "alerts" // package alerts stores it together with the secret one
	usualMount    = "/srv/colony"
)
