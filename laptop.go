package honeyant

import (
	"slices"
	"strings"
)

// LaptopZone is the zone of machines that come and go. A zone travels with the join and in the map
// at every format level, and can be set while the machine is off.
const LaptopZone = "laptop"

// Roams reports whether a node is in LaptopZone and has no store. It is to keep no metadata.
func (m *Map) Roams(n Node) bool {
	return strings.EqualFold(n.Zone, LaptopZone) &&
		!slices.ContainsFunc(m.Stores, func(s Store) bool { return s.Node == n.ID && s.State != StoreRemoved })
}

// IsLaptop reports whether the colony does not miss a node: it roams, and keeps no metadata.
func (m *Map) IsLaptop(n Node) bool { return n.Role == RoleNone && m.Roams(n) }
