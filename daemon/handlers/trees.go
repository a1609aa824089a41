package handlers

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// tree is a directory tree with one policy, and that policy's effect.
type tree struct {
	path   string // of its top, below the root of the volume; "/": everything without a policy of its own
	others bool   // other trees have other policies
	roomy  int    // machines that have room for new chunks
	policy honeyant.Policy
	honeyant.Keeping
}

// treeReport tells what the policies ask for, and how far that is met. It runs on the leader.
type treeReport struct {
	state   State
	tracker tracker
	retags  func() uint64
}

// list lists the policies, on the leader, each different one once, the default or that of the root
// first.
func (tr *treeReport) list(ctx context.Context, m *honeyant.Map) ([]tree, error) {
	list, err := meta.Policies(tr.state.View(), honeyant.MainVolume)
	if err != nil {
		return nil, err
	}
	var all []tree
	for _, p := range list {
		if slices.ContainsFunc(all, func(t tree) bool { return t.policy.Equal(p.Policy) }) {
			continue
		}
		t := tree{path: "/", policy: p.Policy, Keeping: p.Policy.On(m), roomy: len(withRoom(m, p.Policy))}
		if p.At != 0 && p.At != honeyant.RootIno {
			at, err := meta.FindDirPath(ctx, applied{tr.state}, p.At)
			if err != nil || at.Orphan {
				continue // it has just been deleted
			}
			t.path = at.Path
		}
		all = append(all, t)
	}
	for i := range all {
		all[i].others = len(all) > 1
	}
	return all, nil
}

// files names what is in the tree.
func (t *tree) files() string {
	switch {
	case t.path != "/":
		return "the files in " + t.path
	case t.others:
		return "all other files"
	}
	return "all files"
}

// warning is empty if the tree has at least two copies and as many as requested. short reports that
// more were requested explicitly.
func (t *tree) warning(m *honeyant.Map) (text string, short bool) {
	short = t.policy.Copies != 0 && t.Copies < t.Asked
	asked := ""
	if short {
		asked = fmt.Sprintf(" (copies=%d is asked for)", t.Asked)
	}
	switch {
	case len(t.Holders) == 0:
		return fmt.Sprintf("No store can take %s: those that the policy names were removed or are being emptied (honeyant policy set).", t.files()), true
	case t.inBucket() && !short:
	case t.inBucket() && t.Copies == 1:
		return fmt.Sprintf("There is one copy only of %s, in a bucket%s.", t.files(), asked), true
	case t.Copies == 1 && !t.policy.Far.IsZero():
		return fmt.Sprintf("There is one near copy only of %s%s: if its machine dies, what the far copy lacks is gone.", t.files(), asked), short
	case len(t.Holders) == 1:
		return fmt.Sprintf("There is one copy only, on %s%s: if that machine dies, %s are gone.", t.place(m), asked, t.files()), short
	case t.Copies == 1:
		return fmt.Sprintf("There is one copy only of %s: if a machine dies, those that it holds are gone.", t.files()), short
	case short:
		return fmt.Sprintf("There are %d copies of %s, one on each machine that can hold one; copies=%d is asked for.", t.Copies, t.files(), t.Asked), true
	}
	return "", false
}

// inBucket reports whether the tree has a copy in a bucket, whatever the machines hold.
func (t *tree) inBucket() bool {
	return t.policy.Bucket != 0 || t.Copies == len(t.Holders) && slices.ContainsFunc(t.Holders, honeyant.NodeID.IsBucket)
}

// leastRoom is what a store must have left for a machine to count as one that takes new files.
const leastRoom = honeyant.ChunkSize

// withRoom lists the machines that have room for new chunks under a policy.
func withRoom(m *honeyant.Map, p honeyant.Policy) []honeyant.NodeID {
	own := *m
	own.Stores = slices.DeleteFunc(slices.Clone(m.Stores), func(s honeyant.Store) bool { return s.Available < leastRoom })
	return p.On(&own).Open
}

// spare returns how many machines may fail together while new data stays readable and writes
// continue.
func (t *tree) spare() int {
	if len(t.Holders) == 0 {
		return math.MaxInt // nothing is written there, whoever dies
	}
	spare := t.Copies - 1
	if t.inBucket() && len(t.Holders) == 1 {
		return math.MaxInt
	}
	if !t.full() { // else no file can be written now, whoever dies
		spare = min(spare, t.roomy-t.needed())
	}
	return spare
}

// needed returns how many machines must take a new chunk of the tree.
func (t *tree) needed() int { return t.policy.Floor(len(t.Holders)) }

// full warns that too few machines are up and have room for the tree's new files.
func (t *tree) full() bool { return t.roomy < t.needed() }

// fullAlone warns that this tree is full although others are not.
func fullAlone(trees []tree, i int) bool { return trees[i].full() && !trees[0].full() }

// copied summarises the existing copies.
type copied struct {
	counted bool // all chunks were looked at since this node leads and a policy last changed
	whole   bool // and since a machine or a store last changed its state, and have the copies that they should
	fewest  int  // the least copies of a chunk that are left; math.MaxInt: there are no chunks
	away    int  // machines that may have had copies when they were counted, and are unfit now
}

// copies returns that summary. short counts the chunks marked as having too few.
func (tr *treeReport) copies(jobs *maintenance.State, m *honeyant.Map, short uint64) copied {
	current := jobs.Current(m)
	c := copied{counted: jobs.Scanned && jobs.Policies == tr.policyChanges(), fewest: math.MaxInt}
	c.whole = c.counted && current && jobs.Short+short == 0
	if fewest, ok := jobs.Fewest(); ok {
		c.fewest = fewest
	}
	if short > jobs.Short { // marked at the commit, and not looked at yet
		c.fewest = min(c.fewest, 1)
	}
	for _, id := range (honeyant.Policy{}).Holders(m.Stores) {
		failed := slices.ContainsFunc(m.Stores, func(s honeyant.Store) bool { return s.Node == id && s.State == honeyant.StoreFailing })
		if one, _ := m.Node(id); !current && (one.State != honeyant.NodeUp || failed) {
			c.away++
		}
	}
	return c
}

// policyChanges counts the changes after which chunks may want other copies.
func (tr *treeReport) policyChanges() uint64 { return tr.retags() + tr.state.PolicyChanges() }

// mayLose returns how many machines may fail together while all data stays available.
func mayLose(m *honeyant.Map, trees []tree, copied *copied) int {
	voters, up := 0, 0
	for _, one := range m.Nodes {
		if one.Role == honeyant.RoleVoter && one.State != honeyant.NodeRemoved {
			voters++
			if one.State == honeyant.NodeUp {
				up++
			}
		}
	}
	lose := min(up-(voters/2+1), copied.fewest-1-copied.away)
	for i := range trees {
		lose = min(lose, trees[i].spare()-copied.away)
		if fullAlone(trees, i) {
			lose = 0 // it does not serve now
		}
	}
	if !copied.counted {
		return 0
	}
	return max(0, lose)
}

// holdsAll reports whether a machine is known to have a copy of every chunk.
func holdsAll(trees []tree, copied *copied, id honeyant.NodeID) bool {
	return copied.whole && !slices.ContainsFunc(trees, func(t tree) bool {
		return !t.inBucket() && (t.Copies < len(t.Holders) || !slices.Contains(t.Holders, id)) // also before chunks have the policy: they may be on their way
	})
}

// nearlyFull is the share of free space below which an operator should act.
const nearlyFull = 20

// place names the store on the only machine that can hold a copy.
func (t *tree) place(m *honeyant.Map) string {
	for _, s := range m.Stores {
		if s.Node == t.Holders[0] && t.policy.Uses(s.ID) && s.Stays() {
			if one, ok := m.Node(s.Node); ok && one.Name != "" {
				return fmt.Sprintf("%s (%s)", s.ID, one.Name)
			}
			return fmt.Sprintf("%s (%s)", s.ID, s.Node)
		}
	}
	return t.Holders[0].String()
}

// remedy says how there can be more copies.
func (t *tree) remedy() string {
	switch {
	case t.policy.Placement == honeyant.PlacePinned && len(t.Holders) <= len(t.policy.Pinned) && t.Copies < t.Asked:
		return "For more copies pin as many stores, each on another machine (placement=pinned:s1,s2), or use placement=spread."
	case t.Copies < t.Asked:
		return "More copies come by themselves once more machines share their disks."
	}
	return "For more copies: copies=2."
}
