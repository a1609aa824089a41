package handlers

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// costDeadline is how long a person waits for the files to be counted.
const costDeadline = 5 * time.Second

// tryPolicy is setPolicy that changes nothing.
func (pc *policyCommands) tryPolicy(ctx context.Context, req PolicyRequest) (cost api.PolicyCost, err error) {
	c, err := pc.resolvePolicy(ctx, req)
	if err != nil {
		return cost, err
	}
	from := req.Path
	if req.Remove {
		if c.Policy, err = pc.inherited(ctx, c.Dir); err != nil {
			return cost, err
		}
		from = "its parent"
	}
	now, err := meta.Do(ctx, pc.meta, &meta.GetPolicy{Volume: honeyant.MainVolume, Ino: c.Dir})
	if err != nil {
		return cost, err
	}
	before := pc.known()
	r, note, err := pc.reach(ctx, before, c)
	if err != nil {
		return cost, err
	}
	was, p := now.Policy, r.Policy
	elsewhere := r.ChangesBelow || was.Bucket != p.Bucket || was.Tier != p.Tier || was.Far != p.Far || !slices.Equal(was.Pinned, p.Pinned)
	if elsewhere || was.Asked() != p.Asked() {
		if err := policyCostMethod.Call(ctx, pc.ask, *c, &cost); err != nil {
			return cost, err
		}
	}
	cost.Removes = cost.DroppedBytes > 0 || cost.Partial && (elsewhere || p.Asked() < was.Asked())
	names, err := pc.bucketNames(ctx)
	s := &cost.Policy
	*s = pc.policyStatus(req.Path, p, names)
	if s.From = from; req.Remove {
		return cost, err
	}
	if note != "" {
		s.Notes = append(s.Notes, note)
	}
	noteNaming(s, p, c.Named)
	pc.explain(s, before, c, &r)
	return cost, err
}

// inherited returns the policy that a directory would have without one of its own.
func (pc *policyCommands) inherited(ctx context.Context, dir honeyant.Ino) (honeyant.Policy, error) {
	above := &meta.GetPolicy{Volume: honeyant.MainVolume}
	if dir != honeyant.RootIno {
		parent, err := meta.Do(ctx, pc.meta, &meta.Lookup{Volume: honeyant.MainVolume, Parent: dir, Name: ".."})
		if err != nil {
			return honeyant.Policy{}, err
		}
		above.Ino = parent.Attr.Ino
	}
	r, err := meta.Do(ctx, pc.meta, above)
	if err != nil {
		return honeyant.Policy{}, err
	}
	return r.Policy, nil
}

// policyCost counts on the leader, in the directory and in the policies that inherit from it.
func (tr *treeReport) policyCost(ctx context.Context, c policyChange) (cost api.PolicyCost, err error) {
	m, end := tr.tracker.Map(), time.Now().Add(costDeadline)
	if m == nil {
		return cost, errNewLeader("")
	}
	f, err := tr.forecast(&c)
	if err != nil {
		return cost, err
	}
	trees := append([]meta.PolicyDir{{PolicyReply: meta.PolicyReply{At: c.Dir, Policy: f.own}}}, f.changedBelow()...)
	w := meta.Walk{Volume: honeyant.MainVolume}
	w.Skip = func(i *record.Inode) bool { return i.PolicyAt == i.Attr.Ino || i.Attr.Ino.InSnapshot() }
	w.File = func(f *meta.WalkedFile) bool {
		before := cost.Bytes
		f.Extents(func(c *meta.ChunkInfo, length uint32) {
			made, dropped := maintenance.Moves(m, c, trees[0].Policy)
			cost.Bytes += uint64(length)
			cost.CopiedBytes += uint64(made) * uint64(length)
			cost.DroppedBytes += uint64(dropped) * uint64(length)
		})
		if cost.Bytes > before {
			cost.Files++
		}
		return time.Now().Before(end)
	}
	for next := []byte(nil); ; {
		w.Top = trees[0].At
		if next, err = w.Run(tr.state.View(), next, walkAtOnce); len(next) == 0 {
			trees = trees[1:]
		}
		if cost.Partial = len(trees) > 0; err != nil || !cost.Partial || ctx.Err() != nil || !time.Now().Before(end) {
			return cost, err
		}
	}
}
