package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/honeyant/honeyant"
)

// Options of Choose.
type Options struct {
	Local    honeyant.NodeID    // the writer's node, 0 if it has no store or does not matter
	Exclude  []honeyant.StoreID // not these: they hold a copy, or failed just now
	Beside   []honeyant.StoreID // stores with other copies: zones without one come first
	Size     int64              // bytes that must fit
	Draining bool               // draining stores may take it too
	Links    Links              // may be nil
	Rand     func() uint64      // default: math/rand/v2
}

// candidate is a node with its eligible stores.
type candidate struct {
	node   honeyant.NodeID
	zone   int // index in the list of zones
	stores []honeyant.Store
	weight float64 // bytes available in them, less behind a slow link
}

// Choose picks up to want stores for a chunk. Fewer than want is not an error as long as
// there is one: the caller compares with the policy's minimum. The first one is the writer's
// own if that was chosen. Errors: NoSpace if no store may take the chunk.
func Choose(m *honeyant.Map, p honeyant.Policy, want int, o Options) ([]honeyant.StoreID, error) {
	if o.Rand == nil {
		o.Rand = rand.Uint64
	}
	all, zones := candidates(m, p, &o)
	if len(all) == 0 || want <= 0 {
		return nil, honeyant.E("placement.Choose", honeyant.NoSpace, p.Placement.String(),
			fmt.Errorf("no active store on a node that is up has %d bytes for one of %d copies", o.Size, want))
	}
	o.Links.discount(all, len(zones), want)
	var chosen []candidate
	take := func(node honeyant.NodeID) {
		if i := indexOf(all, node); i >= 0 && len(chosen) < want {
			chosen = append(chosen, all[i])
			zones[all[i].zone].copies++
			all = slices.Delete(all, i, i+1)
		}
	}
	if p.Bucket != 0 {
		take(honeyant.BucketNode(p.Bucket))
	}
	if p.Placement == honeyant.PlaceLocal {
		take(o.Local)
	}
	chosen = append(chosen, zones.draw(all, want-len(chosen), o.Rand)...)
	if i := indexOf(chosen, o.Local); i > 0 {
		chosen[0], chosen[i] = chosen[i], chosen[0]
	}
	ids := make([]honeyant.StoreID, len(chosen))
	for i, c := range chosen {
		ids[i] = c.pick(o.Rand)
	}
	return ids, nil
}

func indexOf(all []candidate, node honeyant.NodeID) int {
	return slices.IndexFunc(all, func(c candidate) bool { return node != 0 && c.node == node })
}

// candidates are the nodes that may take the chunk [L2, L4], and the zones that they and the other
// copies are in.
func candidates(m *honeyant.Map, p honeyant.Policy, o *Options) ([]candidate, zones) {
	if m == nil {
		return nil, nil
	}
	var all []candidate
	var in zones
	for _, s := range m.Stores {
		n, ok := m.Node(s.Node)
		if slices.Contains(o.Beside, s.ID) {
			i := in.find(n)
			in[i].copies++
		}
		switch {
		case !s.Takes() && !(o.Draining && s.State == honeyant.StoreDraining):
		case !ok || n.State != honeyant.NodeUp:
		case s.Available <= 0 || s.Available < o.Size || slices.Contains(o.Exclude, s.ID):
		case !p.Allows(&s):
		default:
			i := slices.IndexFunc(all, func(c candidate) bool { return c.node == s.Node })
			if i < 0 {
				i = len(all)
				all = append(all, candidate{node: s.Node, zone: in.find(n)})
			}
			all[i].stores = append(all[i].stores, s)
			all[i].weight += float64(s.Available)
		}
	}
	return all, in
}

// draw picks n of all, each with a probability of n times its share of the weight, those that would
// pass 1 for certain [L3].
//
// It samples systematically: n marks at equal distances on the line of all weights, the first at
// the fraction start of that distance. One order on the line has at most len(all) different
// results [L7].
func draw(all []candidate, n int, start float64) (chosen []candidate) {
	if n >= len(all) {
		return all
	}
	total := 0.0
	for _, c := range all {
		total += c.weight
	}
	for ; n > 0; n-- {
		i := slices.IndexFunc(all, func(c candidate) bool { return c.weight*float64(n) >= total })
		if i < 0 {
			break // no weight is as long as the distance, so none is hit twice
		}
		chosen = append(chosen, all[i])
		total -= all[i].weight
		all = slices.Delete(all, i, i+1)
	}
	step := total / float64(max(n, 1))
	mark, at := step*start, 0.0
	for _, c := range all {
		at += c.weight
		if n > 0 && mark < at {
			chosen = append(chosen, c)
			mark += step
			n--
		}
	}
	return chosen
}

// pick chooses one of the node's stores, weighted by what it has available.
func (c *candidate) pick(random func() uint64) honeyant.StoreID {
	mark := 0.0
	for _, s := range c.stores {
		mark += float64(s.Available)
	}
	mark *= unit(random)
	for _, s := range c.stores {
		if mark -= float64(s.Available); mark < 0 {
			return s.ID
		}
	}
	return c.stores[len(c.stores)-1].ID
}

func shuffle(all []candidate, random func() uint64) {
	for i := len(all) - 1; i > 0; i-- {
		j := int(random() % uint64(i+1))
		all[i], all[j] = all[j], all[i]
	}
}

// unit is a random number in [0, 1).
func unit(random func() uint64) float64 { return float64(random()>>11) / (1 << 53) }
