package vfs

// This file ranks writers when space runs out: uploads stop first, then other programs, and
// services last. See storage/placement/reserve.go.

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/placement"
)

// rank says how much of the free space a writer may take.
type rank int

const (
	rankProgram rank = iota
	rankUpload
	rankService
	ranks
)

// A claim is what the credit must know of a write besides its length.
type claim struct {
	rank rank
	// Only for a service:
	tree   honeyant.TreeID
	growth int64 // the bytes that are no overwrite
	filled int64 // the bytes of the file that hold data afterwards
}

// rankOf ranks the writers of a file in a tree. in may be nil.
func (ad *admission) rankOf(in *inode, tree honeyant.TreeID) rank {
	switch {
	case in != nil && in.yields.Load():
		return rankUpload
	case tree != 0 && ad.o.Reserve.On() && ad.isService(tree):
		return rankService
	}
	return rankProgram
}

// claimOf describes a write of n bytes at off. To fill a hole is growth too.
func (ad *admission) claimOf(in *inode, off, n int64) claim {
	in.mu.Lock()
	tree := in.attr.Tree
	in.mu.Unlock()
	c := claim{rank: ad.rankOf(in, tree)}
	if c.rank != rankService {
		return c
	}
	unstored := in.unstored()
	in.mu.Lock()
	defer in.mu.Unlock()
	stored := int64(in.attr.Blocks) * 512
	before := max(stored, in.filled.Load())
	after := min(stored+unstored+n, max(in.size(), off+n))
	c.tree = tree
	c.filled = max(before, after)
	c.growth = c.filled - before
	return c
}

// freeSpace is the room under a policy, less the margin.
type freeSpace struct {
	total   int64
	byRank  [ranks]int64
	reserve int64 // its size, even if it is off
}

func measureSpace(m *honeyant.Map, policy honeyant.Policy, services *placement.ReserveSwitch) freeSpace {
	total, all := placement.Room(m, policy)
	_, open := placement.Room(services.Hide(m), policy)
	margin := placement.Margin(m, total)
	s := freeSpace{total: total, reserve: placement.ReserveSize(m, policy)}
	s.byRank[rankService] = all - margin
	s.byRank[rankProgram] = open - margin
	s.byRank[rankUpload] = open - margin - s.reserve/placement.ReserveSitePart
	return s
}

// freeFor returns the room that a claim may use on all machines together. r.mu is held.
func (r *spaceCredit) freeFor(c claim, now time.Time) int64 {
	free := r.space.byRank[c.rank]
	use := r.services[c.tree]
	if use == nil {
		return free
	}
	use.Limit(r.space.reserve - free + r.used(now))
	return max(r.space.byRank[rankProgram], free-use.Leaves(r.space.reserve, c.growth > 0, now))
}

// charge counts an admitted write against its service. r.mu is held.
func (r *spaceCredit) charge(c claim, n int64, now time.Time) {
	if c.rank != rankService {
		return
	}
	if r.services == nil {
		r.services = map[honeyant.TreeID]*placement.ReserveUse{}
	}
	if r.services[c.tree] == nil {
		r.services[c.tree] = new(placement.ReserveUse)
	}
	r.services[c.tree].Add(n, c.growth, now)
}
