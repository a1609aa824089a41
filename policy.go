package honeyant

import (
	"slices"
	"time"
)

// PlacementKind is how stores are chosen for new chunks.
type PlacementKind uint8

// PlaceSpread fills all stores in proportion to their free space; PlacePinned uses only the named
// stores; PlaceLocal puts the first copy into the writer's own store.
const (
	PlaceSpread PlacementKind = iota
	PlacePinned
	PlaceLocal
)

func (p PlacementKind) String() string {
	return [...]string{"spread", "pinned", "local"}[min(p, PlaceLocal)]
}

// Policy says how the data of a directory tree are kept.
type Policy struct {
	Copies    uint8 // 0 = auto: two
	MinCopies uint8 // 0 = auto: 1 on one or two machines that store, else 2 as long as two can take them (rule 32)
	Placement PlacementKind
	Pinned    []StoreID // for PlacePinned

	Bucket StoreID       `json:",omitempty"` // holds one of the copies; 0: none
	Tier   StoreID       `json:",omitempty"` // a bucket that holds the only copy of cold chunks; 0: none
	After  time.Duration `json:",omitempty"` // without a read, until a chunk is cold

	SyncNames bool `json:",omitempty"` // the leader makes every change of a name
	LazyNames bool `json:",omitempty"` // no change of a name waits for the leader

	Far FarPlace `json:",omitzero"` // gets a further copy later
}

// autoCopies is what a policy asks for that names no number.
const autoCopies = 2

// Asked returns how many copies the policy asks for, whatever machines there are.
func (p Policy) Asked() int {
	if p.Copies == 0 {
		return autoCopies
	}
	return int(p.Copies)
}

// Effective resolves the policy for so many machines that can hold a copy: how many copies a chunk
// should have, and with how many it is written as long as so many machines take them. Neither is
// more than there are machines.
func (p Policy) Effective(machines int) (copies, minCopies int) {
	copies = min(p.Asked(), max(1, machines))
	minCopies = int(p.MinCopies)
	if minCopies == 0 {
		minCopies = 1
		if machines > 2 {
			minCopies = 2
		}
	}
	return copies, min(minCopies, copies)
}

// Floor returns the fewest copies with which a commit is legal on so many machines that can hold
// one. Only a number that a person gave refuses what there is: without one a single copy is better
// than none (rule 32).
func (p Policy) Floor(machines int) int {
	if p.MinCopies == 0 {
		return 1
	}
	_, least := p.Effective(machines)
	return least
}

// Uses reports whether the policy lets a machine's store hold copies.
func (p Policy) Uses(id StoreID) bool {
	return p.Placement != PlacePinned || slices.Contains(p.Pinned, id)
}

// Allows is Uses for any store. A bucket costs money, and a far store time, so a policy must name
// them.
func (p Policy) Allows(s *Store) bool {
	if s.IsBucket() || s.Far {
		return p.Bucket == s.ID || slices.Contains(p.Pinned, s.ID)
	}
	return p.Uses(s.ID)
}

// Cold returns the policy for cold chunks.
func (p Policy) Cold() Policy {
	if p.Tier == 0 {
		return p
	}
	return Policy{Copies: 1, Placement: PlacePinned, Pinned: []StoreID{p.Tier}, Far: p.Far}
}

// Holders are the machines that can hold a copy: those with a store that the policy uses and that
// is to stay. A failing one counts, since a copy belongs there once its disk is replaced; what is
// being drained or was removed does not.
func (p Policy) Holders(stores []Store) []NodeID {
	return p.nodes(stores, (*Store).Stays)
}

// nodes are the machines of the stores that the policy uses and that fit.
func (p Policy) nodes(stores []Store, fit func(*Store) bool) (nodes []NodeID) {
	for i := range stores {
		if s := &stores[i]; p.Allows(s) && fit(s) && !slices.Contains(nodes, s.Node) {
			nodes = append(nodes, s.Node)
		}
	}
	return nodes
}

// Keeping is what a policy comes to on the machines there are. Whoever asks how many copies there
// can be asks here.
type Keeping struct {
	Asked   int      // copies that the policy asks for
	Copies  int      // that each chunk should have: those asked for, or one on each holder if these are fewer
	Least   int      // that a chunk must have to be written now
	Holders []NodeID // machines that can hold a copy, also while they are silent
	Open    []NodeID // of these, the ones that take new chunks now; full ones are among them
}

// On resolves the policy for the machines of a map.
func (p Policy) On(m *Map) Keeping {
	k := Keeping{Asked: p.Asked()}
	if m != nil {
		k.Holders = slices.DeleteFunc(p.Holders(m.Stores), func(id NodeID) bool {
			n, ok := m.Node(id)
			return !ok || n.State == NodeRemoved
		})
		k.Open = p.nodes(m.Stores, func(s *Store) bool { return s.Takes() && m.StoreUp(s.ID) })
	}
	k.Copies, k.Least = p.Effective(len(k.Holders))
	k.Least = max(p.Floor(len(k.Holders)), min(k.Least, len(k.Open)))
	return k
}

// Equal reports whether two policies say the same.
func (p Policy) Equal(q Policy) bool {
	return p.Copies == q.Copies && p.MinCopies == q.MinCopies && p.Placement == q.Placement && slices.Equal(p.Pinned, q.Pinned) &&
		p.Bucket == q.Bucket && p.Tier == q.Tier && p.After == q.After && p.SyncNames == q.SyncNames && p.LazyNames == q.LazyNames &&
		p.Far == q.Far
}
