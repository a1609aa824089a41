package nat

import (
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
)

// Kind is how two machines are connected. The words are those of status --json.
type Kind string

// The kinds of paths.
const (
	Outbound Kind = "outbound" // From opens all connections
	Relayed  Kind = "relay"
	None     Kind = "none"
)

// Path is how a machine behind NAT and another one reach each other.
type Path struct {
	From, To honeyant.NodeID // From is behind NAT
	Kind     Kind
	Via      []honeyant.NodeID // any of these can relay
	Vital    bool              // both store or keep metadata
}

// Paths lists the paths between the machines that are up, by the lines in their heartbeats. It
// leaves out pairs without NAT, and pairs that only mount.
func Paths(m *honeyant.Map, reports []cluster.NodeReport) (paths []Path) {
	lines := map[honeyant.NodeID][]honeyant.NodeID{}
	for _, r := range reports {
		lines[r.Node] = r.Report.Lines
	}
	hidden := func(n honeyant.Node) bool { return n.BehindNAT() || len(lines[n.ID]) > 0 }
	linked := func(from, to honeyant.Node) bool { return slices.Contains(lines[from.ID], to.ID) }
	up := slices.DeleteFunc(slices.Clone(m.Nodes), func(n honeyant.Node) bool { return n.State != honeyant.NodeUp })
	for i := range up {
		for _, b := range up[i+1:] {
			a := up[i]
			if !hidden(a) || linked(b, a) {
				a, b = b, a
			}
			if !hidden(a) || !serves(m, a) && !serves(m, b) {
				continue
			}
			p := Path{From: a.ID, To: b.ID, Kind: None, Vital: serves(m, a) && serves(m, b)}
			switch {
			case linked(a, b):
				p.Kind = Outbound
			case hidden(b) || !serves(m, b): // else a cannot even reach b's port
				for _, r := range up {
					if linked(a, r) && (!hidden(b) || linked(b, r)) {
						p.Kind, p.Via = Relayed, append(p.Via, r.ID)
					}
				}
			}
			paths = append(paths, p)
		}
	}
	return paths
}

// Spare returns how many machines may fail without parting others, and the path that sets this
// limit. Only relays that are up in m count, and only those whose port the leader examines.
func Spare(m *honeyant.Map, paths []Path) (machines int, weakest Path) {
	machines = math.MaxInt
	for _, p := range paths {
		p.Via = slices.DeleteFunc(slices.Clone(p.Via), func(id honeyant.NodeID) bool {
			n, _ := m.Node(id)
			return n.State != honeyant.NodeUp || !serves(m, n)
		})
		left := len(p.Via) - 1
		if p.Kind == None {
			left = -2
		}
		if (p.Kind == Relayed || p.Kind == None && p.Vital) && left < machines {
			machines, weakest = left, p
		}
	}
	return max(0, machines), weakest
}

// Door returns the address of a member that a new machine can reach, or "".
func Door(m *honeyant.Map, except honeyant.NodeID) (address string) {
	if m == nil {
		return ""
	}
	for _, n := range m.Nodes {
		if n.ID == except || n.State != honeyant.NodeUp || n.BehindNAT() || n.Client {
			continue
		}
		if address = n.Address; serves(m, n) {
			break
		}
	}
	return address
}
