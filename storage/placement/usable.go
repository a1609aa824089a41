package placement

import (
	"maps"
	"math"
	"slices"

	"github.com/honeyant/honeyant"
)

// Usable returns how many bytes fit in all, and how many more fit now, if each byte must have so
// many copies.
func Usable(m *honeyant.Map, copies int) (total, available int64) {
	n := uint8(min(max(copies, 1), math.MaxUint8))
	return Room(m, honeyant.Policy{Copies: n, MinCopies: n})
}

// Room returns how many bytes of data fit in all, and how many more fit now, under a policy, over
// stores of unequal size [26]. As writes do, it counts all copies while different nodes have room
// for them, and then as many as there are nodes with room, down to the policy's floor. Total counts
// active stores on nodes that are up or only briefly away, available those that can be written to.
func Room(m *honeyant.Map, p honeyant.Policy) (total, available int64) {
	if m == nil {
		return 0, 0
	}
	keep := p.On(m)
	capacity, free := map[honeyant.NodeID]int64{}, map[honeyant.NodeID]int64{}
	for _, s := range m.Stores {
		n, ok := m.Node(s.Node)
		if !ok || !s.Takes() || !p.Allows(&s) || s.Capacity <= 0 || n.State != honeyant.NodeUp && n.State != honeyant.NodeDown {
			continue
		}
		capacity[s.Node] += s.Capacity
		if n.State == honeyant.NodeUp {
			free[s.Node] += max(s.Available, 0)
		}
	}
	floor := p.Floor(len(keep.Holders))
	return fill(slices.Collect(maps.Values(capacity)), keep.Copies, floor), fill(slices.Collect(maps.Values(free)), keep.Copies, floor)
}

// fill returns what fits on nodes of these sizes with so many copies, and then in what is left with
// fewer.
func fill(sizes []int64, copies, floor int) (sum int64) {
	for {
		sizes = slices.DeleteFunc(sizes, func(size int64) bool { return size <= 0 })
		copies = min(copies, len(sizes))
		if copies < max(floor, 1) {
			return sum
		}
		all := placeable(sizes, copies)
		for i := range sizes {
			sizes[i] -= all // those that are left have one copy of everything
		}
		sum += all
		copies--
	}
}

// placeable returns the largest x with sum(min(size, x)) >= copies*x: a node larger than x can
// hold one copy of everything and no more.
func placeable(sizes []int64, copies int) int64 {
	sum := int64(0)
	for _, v := range sizes {
		sum += v
	}
	slices.Sort(sizes)
	for i := len(sizes) - 1; copies > 1 && sizes[i] > sum/int64(copies); i-- {
		sum -= sizes[i] // it takes one copy of everything; the rest carry the others
		copies--
	}
	return sum / int64(copies)
}

// marginNode bytes for each node, but no more than one part in marginPart of all there is, stay
// free.
const (
	marginNode = honeyant.ChunkSize
	marginPart = 64
)

// Margin returns what of total bytes stays free for what nobody counts: headers, replicas being
// healed, room that is left in the wrong places.
func Margin(m *honeyant.Map, total int64) int64 {
	n := 0
	for _, node := range m.Nodes {
		if node.State != honeyant.NodeRemoved {
			n++
		}
	}
	return min(int64(n)*marginNode, total/marginPart)
}
