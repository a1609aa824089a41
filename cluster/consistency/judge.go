package consistency

// A wrong verdict would wipe a sound machine, or stop the colony. So the judgement is a pure
// function of the answers, and in doubt it names no right digest (A2 to A4).

import (
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
)

// ballot holds the digests at one mark.
type ballot struct {
	leader  honeyant.NodeID
	members []raft.Member
	answers map[honeyant.NodeID]answer // the complete ones, which include the leader's

	disputed bool // an earlier round has left a dispute
}

// judgement is what follows from a ballot.
type judgement struct {
	right      string // "" if the replicas differ and no digest has a majority
	sound, odd []honeyant.NodeID
	proven     bool            // see verdict
	agreed     bool            // the leader and a majority of the members are sound
	refill     honeyant.NodeID // 0 if no odd replica can stop now
}

func (b *ballot) judge() judgement {
	j := judgement{right: b.rightDigest()}
	if j.right == "" {
		return j
	}
	for _, id := range slices.Sorted(maps.Keys(b.answers)) {
		if b.answers[id].Digest == j.right {
			j.sound = append(j.sound, id)
		} else {
			j.odd = append(j.odd, id)
		}
	}
	// A member that is away may have the batch that the leader and its followers have missed.
	open := len(b.answers[b.leader].Gaps) > 0 && len(b.answers) < len(b.members)
	j.proven = len(j.sound) == len(b.members) || !open && b.witnesses(j.right) > 1
	j.agreed = !open && slices.Contains(j.sound, b.leader) && len(j.sound) > len(b.members)/2
	for _, id := range j.odd {
		if b.quorumWithout(id) && (j.refill == 0 || id == b.leader) {
			j.refill = id
		}
	}
	return j
}

// rightDigest implements A3. The leader's digest stands if only discredited replicas contradict
// it, however many they are: the leader may have acknowledged the batch that they lack.
func (b *ballot) rightDigest() string {
	own := b.answers[b.leader]
	furthest := b.furthest()
	contradicted := own.Odd || own.At.Lacks(furthest) || b.unsettled()
	for _, a := range b.answers {
		if b.witnesses(a.Digest) > len(b.members)/2 && !a.At.Lacks(furthest) {
			return a.Digest
		}
		contradicted = contradicted || a.Digest != own.Digest && !b.discredited(a)
	}
	if contradicted {
		return ""
	}
	return own.Digest
}

// furthest returns the position of the replica that has applied the most.
func (b *ballot) furthest() (at meta.Position) {
	for _, a := range b.answers {
		if at.Lacks(a.At) {
			at = a.At
		}
	}
	return at
}

// unsettled reports whether there is a dispute in which a version may be missing, because its
// replica is away or was overwritten.
func (b *ballot) unsettled() bool {
	disputed, missing := b.disputed, len(b.answers) < len(b.members)
	for _, a := range b.answers {
		disputed = disputed || a.Disputed
		missing = missing || a.Copied
	}
	return disputed && missing
}

// witnesses counts the replicas with a digest that have a say.
func (b *ballot) witnesses(digest string) (count int) {
	for _, a := range b.answers {
		if a.Digest == digest && !a.Copied && !b.discredited(a) && !b.suspect(a) {
			count++
		}
	}
	return count
}

// suspect reports whether a replica has missed a batch that one with another digest may have.
// Replicas that got their entries from one damaged log are equal, and still wrong.
func (b *ballot) suspect(a answer) bool {
	for _, other := range b.answers {
		if other.Digest != a.Digest && !b.discredited(other) && a.missedMore(other.replicaState) {
			return true
		}
	}
	return len(a.Gaps) > 0 && b.unsettled()
}

// betterLeader returns a voter that the leader should give way to, or 0.
func (b *ballot) betterLeader() honeyant.NodeID {
	for _, m := range b.members {
		a, answered := b.answers[m.Node]
		if answered && m.Role == honeyant.RoleVoter && a.betterThan(b.answers[b.leader]) {
			return m.Node
		}
	}
	return 0
}

// discredited reports whether a replica is known to be wrong, whatever the digests are.
func (b *ballot) discredited(a answer) bool { return a.Odd || a.At.Lacks(b.answers[b.leader].At) }

// quorumWithout reports whether a majority of the voters has answered, not counting one member.
func (b *ballot) quorumWithout(id honeyant.NodeID) bool {
	voters, remaining := 0, 0
	for _, m := range b.members {
		if m.Role != honeyant.RoleVoter {
			continue
		}
		voters++
		if _, answered := b.answers[m.Node]; answered && m.Node != id {
			remaining++
		}
	}
	return remaining > voters/2
}
