// This file tracks which keys of a policy a person has set. An inherited value never overrules or
// weakens a key that is set further down.

package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Naming tells which keys a policy names. It inherits the others. The zero value, which is all that
// the levels before 4 have, names the far place and the bucket if they have a value.
type Naming uint16

// The bits of a Naming.
const (
	NamingTold Naming = 1 << iota // the next two bits count
	NamesFar
	NamesBucket
	NamingEach // from level 9 on: the further bits count; without it their keys are all named
	NamesCopies
	NamesMinCopies
	NamesPlacement
	NamesTier // with its time
	NamesNames

	// NamesRest are the keys that no policy inherits before level 9.
	NamesRest = NamesCopies | NamesMinCopies | NamesPlacement | NamesTier | NamesNames
)

// For returns the keys that a policy names, whichever level has written it.
func (n Naming) For(p honeyant.Policy) Naming {
	if n&NamingEach == 0 {
		n |= NamesRest
	}
	if n&NamingTold != 0 {
		return n
	}
	if !p.Far.IsZero() {
		n |= NamesFar
	}
	if p.Bucket != 0 {
		n |= NamesBucket
	}
	return n | NamingTold
}

// Stored leaves out the bits that do not count, and that older programs would refuse.
func (n Naming) Stored() Naming {
	if n&NamingEach == 0 {
		return n &^ NamesRest
	}
	return n
}

// Own returns a policy without what it has inherited.
func (n Naming) Own(p honeyant.Policy) honeyant.Policy {
	return ownPolicy{p, n}.under(inherited{}).Policy
}

// atLevel returns a policy with the naming of a level. One from before level 9 does not tell which
// keys were set. It keeps every value but the defaults, and those too if the value above is another
// one. Only a larger number of copies replaces a default.
func (o ownPolicy) atLevel(level wire.Level, above inherited) ownPolicy {
	switch {
	case level < feature.InheritedKeys:
		o.named &^= NamingEach
		return o
	case o.named&NamingEach != 0:
		return o
	}
	o.named = o.named.For(o.Policy) | NamingEach
	inherit := func(key Naming, harmless bool) {
		if harmless {
			o.named &^= key
		}
	}
	inherit(NamesCopies, o.Copies == 0 && above.Asked() >= o.Asked())
	inherit(NamesMinCopies, o.MinCopies == 0 && above.MinCopies == 0)
	inherit(NamesPlacement, o.Placement == honeyant.PlaceSpread && above.Placement == honeyant.PlaceSpread)
	inherit(NamesTier, o.Tier == 0 && above.Tier == 0 && !o.limitsPlaces())
	inherit(NamesNames, !o.SyncNames && !o.LazyNames && !above.SyncNames && !above.LazyNames)
	return o
}

// limitsPlaces reports whether a policy is pinned, or has turned a far place or a bucket off.
// Before level 9 that was enough to keep its data from any tier.
func (o ownPolicy) limitsPlaces() bool {
	return o.Placement == honeyant.PlacePinned || o.named&NamesBucket != 0 && o.Bucket == 0 || o.named&NamesFar != 0 && o.Far.IsZero()
}

// inherited is what a directory passes on: of each key, the value that is named nearest above.
type inherited struct{ honeyant.Policy }

func (h inherited) equal(other inherited) bool { return h.Equal(other.Policy) }

// then adds what a policy further down names. A bucket cannot be far and waited for at once, so
// the nearer of the two holds.
func (h inherited) then(o ownPolicy) inherited {
	named := o.named.For(o.Policy)
	if named&NamesFar != 0 {
		h.Far = o.Far
		if h.Bucket == o.Far.Bucket {
			h.Bucket = 0
		}
	}
	if named&NamesBucket != 0 {
		h.Bucket = o.Bucket
		if o.Bucket != 0 && o.Bucket == h.Far.Bucket {
			h.Far = honeyant.FarPlace{}
		}
	}
	h = h.yieldTo(o.Policy, named)
	if named&NamesCopies != 0 {
		h.Copies = o.Copies
	}
	if named&NamesMinCopies != 0 {
		h.MinCopies = o.MinCopies
	}
	if named&NamesPlacement != 0 {
		h.Placement, h.Pinned = o.Placement, o.Pinned
	}
	if named&NamesTier != 0 {
		h.Tier, h.After = o.Tier, o.After
	}
	if named&NamesNames != 0 {
		h.SyncNames, h.LazyNames = o.SyncNames, o.LazyNames
	}
	return h
}

// yieldTo takes back the values from above that would defeat a key that p names.
func (h inherited) yieldTo(p honeyant.Policy, named Naming) inherited {
	var needed uint8 // copies
	if named&NamesMinCopies != 0 {
		needed = p.MinCopies
	}
	if named&NamesBucket != 0 && p.Bucket != 0 {
		needed = max(needed, 2)
		if h.Tier != p.Bucket {
			h.Tier, h.After = 0, 0
		}
	}
	if h.Copies != 0 {
		h.Copies = max(h.Copies, needed)
	}
	if named&NamesCopies != 0 {
		needed = uint8(p.Asked())
	}
	if h.Placement == honeyant.PlacePinned && len(h.Pinned) < int(needed) {
		h.Placement, h.Pinned = honeyant.PlaceSpread, nil
	}
	return h
}

// under returns the policy with the inherited values filled in. It takes none that SetPolicy would
// refuse.
func (o ownPolicy) under(h inherited) ownPolicy {
	o = ownPolicy{h.then(o).Policy, o.named.For(o.Policy).Stored()}
	if o.Copies == 1 || o.Tier != 0 && o.Tier != o.Bucket {
		o.Bucket = 0
	}
	if o.Copies != 0 {
		o.MinCopies = min(o.MinCopies, o.Copies)
	}
	return o
}
