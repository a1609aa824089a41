package health

import (
	"cmp"
	"slices"

	"github.com/honeyant/honeyant"
)

// quickerBy is how many times quicker than the leader's hanging disk the disk of a successor must
// have been, also since the hang began. Among equally slow machines a new leader gains nothing.
const quickerBy = 4

// MayVote reports whether the machine can help the leader to commit. A full one takes deletes.
func (v Verdict) MayVote() bool { return v.MayLead() || v.Fault == DiskFull }

// MayLead reports whether a leader should stay. One that some machine reaches does: the fault may
// be at the other end. Leading needs no store.
func (v Verdict) MayLead() bool { return !v.Unfit() || v.Fault == Cut || v.Fault == Unwritable }

// Successor returns the voter that should lead after leader, or 0 if none would do better.
// Heartbeats do not count here: they are missing if the leader's own port is closed.
func Successor(leader Facts, others []Facts) honeyant.NodeID {
	own := leader.fault()
	voters := 1
	var able []Facts
	for _, f := range others {
		if f.Node.Role != honeyant.RoleVoter {
			continue
		}
		voters++
		if f.Examined && f.Age < FreshFor && f.bestLink().Count == 0 && f.fault().MayVote() {
			able = append(able, f)
		}
	}
	votes := len(able)
	if own.MayVote() {
		votes++
	}
	if votes <= voters/2 {
		return 0
	}
	able = slices.DeleteFunc(able, func(f Facts) bool {
		_, worse := f.disk(func(d Disk) bool {
			quick := d.Age+f.Age < own.Useless && quickerBy*d.Slowest < own.Useless && d.Waiting < HungAfter/8
			roomy := !d.Tight && (!d.Metadata || d.Age+f.Age <= leader.FullFor) // equal disks fill together
			return own.Fault == DiskFull && !roomy || own.Fault == DiskHung && !quick
		})
		return worse
	})
	if len(able) == 0 {
		return 0
	}
	rank := func(f Facts) int {
		_, tight := f.disk(func(d Disk) bool { return d.Tight })
		switch {
		case f.fault().Unfit():
			return 2
		case tight:
			return 1
		}
		return 0
	}
	return slices.MinFunc(able, func(a, b Facts) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a.Behind, b.Behind)) }).Node.ID
}
