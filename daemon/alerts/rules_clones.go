package alerts

// A refused copy of a machine or a store does no harm, but somebody expects it to work. Any machine
// may have seen it, and each is told of once.

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/parse"
)

// Clone is a refused copy of a machine, or of one of its stores.
type Clone struct {
	Node     honeyant.NodeID `json:"node"`
	Store    bool            `json:"store,omitempty"` // then the two are paths, not addresses
	Clone    string          `json:"clone"`
	Original string          `json:"original"`
}

// namedClones is how many copies of one machine a finding names.
const namedClones = 4

// clonesOf returns where the copies of a machine or of its stores are, and the first's original.
func (v *view) clonesOf(m *Machine, store bool) (copies []string, original string) {
	for _, witness := range v.Machines {
		f := cmp.Or(witness.Latest, witness.Facts)
		if f == nil || f.Clones == nil {
			continue
		}
		for _, c := range *f.Clones {
			at := parse.Clean(c.Clone)
			if c.Node == m.ID && c.Store == store && !slices.Contains(copies, at) && len(copies) < namedClones {
				copies, original = append(copies, at), cmp.Or(original, parse.Clean(c.Original))
			}
		}
	}
	return copies, original
}

func (v *view) clones() {
	for i := range v.Machines {
		m := &v.Machines[i]
		name := m.displayName()
		if copies, original := v.clonesOf(m, false); len(copies) > 0 {
			v.add(Finding{Key: "clone/" + m.ID.String(), Level: Warning, Repeat: day, Over: "No copy of " + name + " is refused any more.",
				Title: fmt.Sprintf("A second machine claims to be %s, and is refused.", name),
				Cause: fmt.Sprintf("The member is at %s. A machine at %s has the same identity: one is an image of the other.", original, and(copies)),
				Do:    fmt.Sprintf("Delete the refused one. To make it a new member instead, %s. To keep only that one, see: honeyant help clones", howto.JoinAnew("on it"))})
		}
		if copies, original := v.clonesOf(m, true); len(copies) > 0 {
			v.add(Finding{Key: "store-clone/" + m.ID.String(), Level: Warning, Repeat: day, Over: name + " lists no store twice any more.",
				Title: fmt.Sprintf("%s lists a store and its copy, and uses only the first.", name),
				Cause: fmt.Sprintf("The store in %s is also in %s.", original, and(copies[:1])),
				Do:    "Take the one with the older data out of honeyant.toml there, and restart the daemon. Empty neither before honeyant fsck finds all well."})
		}
	}
}
