package alerts

import (
	"slices"

	"github.com/honeyant/honeyant"
)

// Servers lists the machines that may keep the metadata.
func (s *Snapshot) Servers() []Machine {
	return slices.DeleteFunc(slices.Clone(s.Machines), func(m Machine) bool { return m.Laptop || m.Far || m.NoVote })
}

// laptop is about a machine that may be off. Its load and its disk are its owner's business. What
// its programs lose is told while it is on.
func (v *view) laptop(m *Machine) {
	kinds := []string{"node", "unfit", "steal", "idle", "disk"}
	if m.State == honeyant.NodeUp {
		v.mounts(m)
		v.unstored(m)
		fencedProcesses(v, m)
		warnedProcesses(v, m)
	} else {
		kinds = append(kinds, "mount", "lost", "unstored", "fenced")
	}
	for _, kind := range kinds {
		if key := kind + "/" + m.ID.String(); v.standing(key) {
			v.add(Finding{Key: key, Drop: true})
		}
	}
}
