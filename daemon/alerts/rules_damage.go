package alerts

// A disk shows trouble before it fails: it damages copies, or its inodes run out. Nothing is lost
// yet, so these findings have no effect on the colony's health. But they are told.

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/howto"
)

// damageKey begins the key of a finding about a store that has damaged copies.
const damageKey = "damage/"

func isDamage(f Finding) bool {
	return strings.HasPrefix(f.Key, damageKey) || strings.HasPrefix(f.Key, oddKey)
}

// damage is about the stores that no scrub has cleared since they damaged a copy.
func (v *view) damage(m *Machine) {
	for _, s := range m.Stores {
		key, n := damageKey+s.ID.String(), v.Damaged[s.ID]
		if n == 0 {
			continue
		}
		v.add(Finding{Key: key, Level: Warning, Repeat: 7 * day,
			Stage: bits.Len64(n) / 3, // told again at eight times as many
			Title: fmt.Sprintf("The disk of store %s on %s has damaged data.", s.ID, m.displayName()),
			Cause: fmt.Sprintf("Copies that it returned wrong, or could not read: %d. They are replaced from sound copies. A disk that does this often fails soon.", n),
			Do: fmt.Sprintf("Check the disk with dmesg and smartctl, or ask the provider. To replace the machine: honeyant node drain %s. "+
				"To keep it, read all copies again; this alert ends if no more are damaged: honeyant scrub", m.ID),
			Over: fmt.Sprintf("A scrub has found no more damage in store %s on %s.", s.ID, m.displayName())})
	}
}

// hasStore reports whether a store is a member's, and not removed.
func (v *view) hasStore(id string) bool {
	return slices.ContainsFunc(v.Machines, func(m Machine) bool {
		return slices.ContainsFunc(m.Stores, func(s honeyant.Store) bool { return s.ID.String() == id })
	})
}

// inodes is about the disk of a machine that has the fewest left.
func (v *view) inodes(m *Machine) {
	key := "inodes/" + m.ID.String()
	if m.State != honeyant.NodeUp || m.Facts == nil {
		if v.standing(key) {
			v.add(Finding{Key: key, Keep: true})
		}
		return
	}
	c := m.Facts.Inodes
	stage := v.fullness(Fill{Used: c.Total - c.Free, Free: c.Free}, v.standing(key))
	if stage == 0 {
		return
	}
	v.add(Finding{Key: key, Level: Warning, Stage: stage, Repeat: day, Do: howto.FreeInodes,
		Title: fmt.Sprintf("A disk of %s uses %s of its inodes.", m.displayName(), percent(c.Share())),
		Cause: upper(c.String()) + ". Without any it takes no new data, and the daemon cannot start.",
		Over:  fmt.Sprintf("The disks of %s have free inodes again.", m.displayName())})
}
