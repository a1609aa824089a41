package placement

import (
	"slices"

	"github.com/honeyant/honeyant"
)

// OnMachines returns the part of a map and a policy that concerns machines, so that a bucket's
// endless room does not hide theirs. A policy that uses only buckets, or none, stays as it is.
func OnMachines(m *honeyant.Map, p honeyant.Policy) (*honeyant.Map, honeyant.Policy) {
	keep := p.On(m)
	all := len(keep.Holders)
	machines := len(slices.DeleteFunc(keep.Holders, honeyant.NodeID.IsBucket))
	if machines == 0 || machines == all {
		return m, p
	}
	part := *m
	part.Stores = slices.DeleteFunc(slices.Clone(m.Stores), func(s honeyant.Store) bool { return s.IsBucket() })
	p.Copies, p.Bucket = uint8(max(1, keep.Copies-(all-machines))), 0
	p.MinCopies = uint8(max(0, int(p.MinCopies)-(all-machines)))
	return &part, p
}
