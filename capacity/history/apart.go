package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/honeyant/honeyant/capacity/bench"
)

// Apart names machines of equal host name apart, by their node or by the order in which they were
// first measured: providers call every machine "vm" or "localhost". The runs themselves stay as
// they are.
func Apart(runs []*bench.Run) []*bench.Run {
	machines := map[string]map[string]int{} // by host name, what tells its machines apart, and their order
	for _, r := range runs {
		if machines[r.Host.Name] == nil {
			machines[r.Host.Name] = map[string]int{}
		}
		if id := identity(&r.Host); id != "" {
			if seen := machines[r.Host.Name]; seen[id] == 0 {
				seen[id] = len(seen) + 1
			}
		}
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(machines)), func(m map[string]int) bool { return len(m) > 1 }) {
		return runs
	}
	named := make([]*bench.Run, len(runs))
	for i, r := range runs {
		named[i] = r
		seen := machines[r.Host.Name]
		if id := identity(&r.Host); len(seen) > 1 && id != "" {
			other := *r
			other.Host.Name = fmt.Sprintf("%s (%d)", r.Host.Name, seen[id])
			if r.Host.Node != "" {
				other.Host.Name = fmt.Sprintf("%s (%s)", r.Host.Name, r.Host.Node)
			}
			named[i] = &other
		}
	}
	return named
}

// identity tells a machine from others: cloned ones share their machine-id, but not their node.
func identity(h *bench.Host) string {
	return cmp.Or(h.Node, h.Machine)
}
