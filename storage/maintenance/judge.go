package maintenance

import (
	"cmp"
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/placement"
)

// chunkPlan is what should be done with one chunk under one map. It is a pure function of both.
type chunkPlan struct {
	m        *honeyant.Map
	policy   honeyant.Policy
	wanted   int
	upload   honeyant.StoreID   // the policy's bucket, if it lacks its copy
	counting []honeyant.Replica // count towards the policy: one per node, good, on stores that stay
	also     []honeyant.Replica // count towards the chunk's other policies
	present  int                // of these, on nodes that are up
	sources  []honeyant.Replica // can be read now
	safe     []honeyant.NodeID  // machines that are up and have one of these on a sound disk
	fit      []placed           // may count
	missing  int                // copies to be made
	wider    []honeyant.StoreID // could take a copy that is in the zone of another one
	surplus  []honeyant.Replica // may go once nothing is missing; damaged ones too
	far      honeyant.Replica   // the copy in the policy's far place; zero: none
	spare    []honeyant.Replica // surplus in a far zone, which a recovery point may need (J10)
	bad      []honeyant.Replica // damaged, on stores that are up
	dropping []honeyant.Replica // a drop is committed: to be carried out
	holders  []honeyant.StoreID // stores that are no target: they hold, get or drop a replica
	leaving  []honeyant.StoreID // draining stores that hold a replica, one that is being dropped too
}

// placed is a replica and the node that has it.
type placed struct {
	honeyant.Replica
	node honeyant.Node
}

// short reports whether fewer copies can be read now than the policy wants.
func (v *chunkPlan) short() bool { return v.present < v.wanted }

// lost reports whether no copy can be read now.
func (v *chunkPlan) lost() bool { return len(v.sources) == 0 }

// judge looks at a chunk. Of several policies the one that lacks most speaks, and a copy is surplus
// only if it is so for all.
func judge(m *honeyant.Map, c *meta.ChunkInfo) chunkPlan {
	v := judgeBy(m, c, c.Placement())
	for _, p := range c.Also {
		w := judgeBy(m, c, c.Apply(p))
		if w.lack() > v.lack() {
			v, w = w, v
		}
		v.surplus = slices.DeleteFunc(v.surplus, func(r honeyant.Replica) bool { return !slices.Contains(w.surplus, r) })
		v.also = slices.Concat(v.also, w.also, w.counting)
		v.wider = nil // another policy may keep the copy that would make way
	}
	v.surplus = slices.DeleteFunc(v.surplus, func(r honeyant.Replica) bool {
		if !inFarZone(m, r.Store) || slices.Contains(c.Replicas, record.ReplicaInfo{Replica: r, Bad: true}) {
			return false
		}
		v.spare = append(v.spare, r)
		return true
	})
	return v
}

// lack ranks how far a chunk is from its policy.
func (v *chunkPlan) lack() int {
	switch {
	case v.missing > 0:
		return 2 + v.missing
	case v.short():
		return 2
	case v.upload != 0:
		return 1
	}
	return 0
}

func judgeBy(m *honeyant.Map, c *meta.ChunkInfo, policy honeyant.Policy) chunkPlan {
	v := chunkPlan{m: m, policy: policy}
	v.wanted = v.policy.On(m).Copies
	if !policy.Far.IsZero() && m != nil {
		v.far, _ = farCopy(c, m.FarStores(policy.Far))
	}
	for _, r := range c.Replicas {
		store, known := m.Store(r.Store)
		node, _ := m.Node(store.Node)
		v.weigh(c, r, store, known, node)
	}
	v.elect()
	v.missing = max(0, v.wanted-len(v.counting))
	if b := v.policy.Bucket; b != 0 && m.IsBucket(b) && !slices.Contains(v.holders, b) {
		v.upload = b
	} else {
		v.findWider(c)
	}
	return v
}

// weigh sorts one replica in.
func (v *chunkPlan) weigh(c *meta.ChunkInfo, r record.ReplicaInfo, store honeyant.Store, known bool, node honeyant.Node) {
	v.holders = append(v.holders, r.Store)
	if !known || store.State == honeyant.StoreRemoved || node.State == honeyant.NodeRemoved {
		if r.Dropping {
			v.dropping = append(v.dropping, r.Replica)
		}
		return // gone; the sweep takes it off the list
	}
	if store.State == honeyant.StoreDraining {
		v.leaving = append(v.leaving, r.Store)
	}
	readable := node.State == honeyant.NodeUp && !store.Missing()
	switch {
	case r.Dropping:
		v.dropping = append(v.dropping, r.Replica)
		return
	case r.Bad:
		v.surplus = append(v.surplus, r.Replica)
		if readable {
			v.bad = append(v.bad, r.Replica)
		}
		return
	}
	fits := v.policy.Allows(&store)
	if readable {
		v.sources = append(v.sources, r.Replica)
		if store.State != honeyant.StoreFailing && (fits || !store.Far) && !slices.Contains(v.safe, node.ID) {
			v.safe = append(v.safe, node.ID)
		}
	}
	stays := store.Takes() && node.State != honeyant.NodeOut
	switch {
	case node.State == honeyant.NodeOut, store.Missing():
		// Unreachable: nothing to drop there until it is back.
	case !fits && r.Store == c.Policy.Tier:
		// It stays, so that the chunk need not be uploaded when it is cold again.
	case !fits && r.Replica == v.far:
	case !stays || !fits:
		v.surplus = append(v.surplus, r.Replica)
	default:
		v.fit = append(v.fit, placed{r.Replica, node})
	}
}

// elect lets as many copies count as are wanted, one a node: those that can be read first, of these
// one in each zone first, and then those on the emptier stores.
func (v *chunkPlan) elect() {
	if len(v.fit) > v.wanted {
		slices.SortStableFunc(v.fit, func(a, b placed) int { return cmp.Compare(v.fullness(a.Store), v.fullness(b.Store)) })
	}
	var nodes []honeyant.Node
	elected := make([]bool, len(v.fit))
	for _, up := range []bool{true, false} {
		for _, apart := range []bool{true, false} {
			for i, p := range v.fit {
				there := func(n honeyant.Node) bool { return n.ID == p.node.ID || apart && n.SameZone(p.node) }
				if elected[i] || (p.node.State == honeyant.NodeUp) != up || len(v.counting) == v.wanted || slices.ContainsFunc(nodes, there) {
					continue
				}
				elected[i] = true
				v.counting, nodes = append(v.counting, p.Replica), append(nodes, p.node)
				if up {
					v.present++
				}
			}
		}
	}
	for i, p := range v.fit {
		if !elected[i] && p.Replica != v.far {
			v.surplus = append(v.surplus, p.Replica)
		}
	}
}

// fullness returns how much of its room a store has used. The policy's bucket comes before all.
func (v *chunkPlan) fullness(id honeyant.StoreID) float64 {
	if id == v.policy.Bucket {
		return -1
	}
	s, _ := v.m.Store(id)
	return float64(s.Used) / float64(max(s.Used+s.Available, 1))
}

// spareRoom is the part of a store that stays free when copies are moved only for the sake of
// zones.
const spareRoom = 10

// findWider looks for stores in zones without a copy while another zone has two: one more there,
// and one of the two can go.
func (v *chunkPlan) findWider(c *meta.ChunkInfo) {
	stores := storesOf(v.counting)
	if v.present < v.wanted || len(v.surplus)+len(v.dropping) > 0 {
		return
	}
	zones := placement.Zones(v.m, stores)
	if zones == len(stores) {
		return
	}
	for _, s := range v.m.Stores {
		if s.Takes() && v.m.StoreUp(s.ID) && v.policy.Allows(&s) && s.Available > s.Capacity/spareRoom+int64(c.Sum.Length) &&
			!slices.Contains(v.holders, s.ID) && placement.Zones(v.m, append(stores, s.ID)) > zones {
			v.wider = append(v.wider, s.ID)
		}
	}
}

func storesOf(replicas []honeyant.Replica) []honeyant.StoreID {
	stores := make([]honeyant.StoreID, len(replicas))
	for i, r := range replicas {
		stores[i] = r.Store
	}
	return stores
}

// reachable reports whether a store's replicas can be dealt with now: it is up, or gone for good.
func (v *chunkPlan) reachable(id honeyant.StoreID) bool {
	s, known := v.m.Store(id)
	return !known || s.State == honeyant.StoreRemoved || v.m.StoreUp(id)
}

// actionable reports whether anything can be tried now.
func (v *chunkPlan) actionable() bool {
	switch {
	case v.lost():
		return len(v.bad) > 0 // perhaps one of them is not damaged after all
	case v.missing > 0, len(v.wider) > 0, v.upload != 0:
		return true
	}
	return v.unfinishedDrop() >= 0 || v.droppable()
}

// unfinishedDrop returns the index of a committed drop that can be carried out now, or -1.
func (v *chunkPlan) unfinishedDrop() int {
	return slices.IndexFunc(v.dropping, func(r honeyant.Replica) bool { return v.reachable(r.Store) })
}

// droppable reports whether a surplus replica can go now.
func (v *chunkPlan) droppable() bool {
	return v.present >= v.wanted && slices.ContainsFunc(v.surplus, func(r honeyant.Replica) bool { return v.m.StoreUp(r.Store) })
}

// ref returns the chunk with the replicas that may be read.
func (v *chunkPlan) ref(c *meta.ChunkInfo) honeyant.ChunkRef {
	return honeyant.ChunkRef{ID: c.ID, Sum: c.Sum, Replicas: v.sources}
}

// excluded are the stores that may not get another copy: they hold one, or their node has one that
// counts.
func (v *chunkPlan) excluded() []honeyant.StoreID {
	out := slices.Clone(v.holders)
	taken := map[honeyant.NodeID]bool{}
	for _, r := range v.counting {
		s, _ := v.m.Store(r.Store)
		taken[s.Node] = true
	}
	for _, s := range v.m.Stores {
		if taken[s.Node] {
			out = append(out, s.ID)
		}
	}
	return out
}

// tally is what one chunk, or many, add to the State.
type tally struct {
	known, short, lost, pending, bytes, rezoning int64
	safe                                         int // of one chunk: machines that have it
	leaving                                      []honeyant.StoreID
}

func (v *chunkPlan) tally(length uint32) tally {
	if len(v.holders) == 0 {
		return tally{} // given up
	}
	t := tally{known: 1, safe: len(v.safe), pending: int64(v.missing), bytes: int64(v.missing) * int64(length), leaving: v.leaving}
	if slices.ContainsFunc(v.safe, honeyant.NodeID.IsBucket) {
		t.safe = math.MaxInt // it outlives any number of machines
	}
	if len(v.wider) > 0 {
		t.rezoning = int64(length)
	}
	if v.short() {
		t.short = 1
	}
	if v.lost() {
		t.lost = 1
	}
	return t
}
