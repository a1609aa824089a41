// This file prints the tables of machines and stores that several commands share.

package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/internal/human"
)

// lateBeat is from how many seconds of silence on a node that counts as up is said to be silent: it
// should be heard of each second.
const lateBeat = 3

// Nodes prints the table of machines.
func Nodes(w io.Writer, nodes []api.NodeStatus) {
	rows := make([][]string, 0, len(nodes))
	head := []string{"node", "name", "address", "state", "metadata", "used", "available", "capacity"}
	versions := differentVersions(nodes)
	if versions {
		head = append(head, "version")
	}
	zones := slices.ContainsFunc(nodes, func(n api.NodeStatus) bool { return n.Zone != "" })
	if zones {
		head = append(head, "zone")
	}
	for _, n := range nodes {
		role := n.Role
		if n.Leader {
			role = "leader"
		} else if n.Far && role == "none" {
			role = "far"
		}
		state := n.State
		if n.Laptop {
			role = "none (laptop)"
			if state != "up" {
				state = "off"
			}
		}
		if n.Client {
			role = "none (client)"
		}
		if state != "up" && n.SilentSeconds > 0 {
			state = fmt.Sprintf("%s for %s", state, human.Duration(console.Seconds(n.SilentSeconds)))
		} else if n.SilentSeconds > lateBeat {
			state = fmt.Sprintf("%s, silent for %.0fs", state, n.SilentSeconds)
		}
		if n.Fault != "" && n.Fault != "silent" {
			state = n.State + ", " + strings.ReplaceAll(n.Fault, "-", " ")
		}
		if n.Locked {
			state = n.State + ", waits for its key"
		}
		if n.Outdated {
			state += ", its honeyant is too old"
		}
		row := []string{n.ID, n.Name, n.Address, state, role, human.Size(n.UsedBytes), human.Size(n.AvailableBytes), human.Size(n.CapacityBytes)}
		if versions {
			row = append(row, cmp.Or(n.Version, "not known"))
		}
		if zones {
			row = append(row, cmp.Or(n.Zone, "-"))
		}
		rows = append(rows, row)
	}
	command.PrintWideTable(w, head, rows, "capacity", "address", "zone", "metadata", "used", "node")
}

// differentVersions reports whether the machines are being upgraded.
func differentVersions(nodes []api.NodeStatus) bool {
	seen := ""
	for _, n := range nodes {
		if n.Version != "" && seen != "" && n.Version != seen {
			return true
		}
		seen = cmp.Or(n.Version, seen)
	}
	return false
}

// Paths prints how the machines behind NAT reach the others, if there are any.
func Paths(w io.Writer, s *api.Status) {
	names := console.NamesOf(s.Nodes)
	for i, p := range s.Paths {
		from, to := names.Of(p.From), names.Of(p.To)
		label := ""
		if i == 0 {
			fmt.Fprintln(w)
			label = "paths"
		}
		switch p.Kind {
		case "outbound":
			console.Line(w, label, "%s and %s: direct, opened by %s", from, to, from)
		case "relay":
			console.Line(w, label, "%s and %s: relayed by %s", from, to, names.Join(p.Via, " or "))
		default:
			console.Line(w, label, "%s and %s: no path", from, to)
		}
	}
}

// Encryption says on which machines the disks are encrypted, as far as they have told.
func Encryption(w io.Writer, nodes []api.NodeStatus) {
	var parts []string
	for _, kind := range [][2]string{{"on", "encrypted"}, {"off", "not encrypted"}} {
		var machines []string
		for _, n := range nodes {
			if n.Encryption == kind[0] {
				machines = append(machines, human.Machine(n.ID, n.Name))
			}
		}
		switch len(machines) {
		case 0:
		case len(nodes):
			parts = append(parts, kind[1])
		default:
			parts = append(parts, kind[1]+" on "+strings.Join(machines, ", "))
		}
	}
	if len(parts) > 0 {
		console.Line(w, "disks", "%s", strings.Join(parts, "; "))
	}
}

// Stores prints the table of stores.
func Stores(w io.Writer, stores []api.StoreStatus, names console.Names) {
	rows := make([][]string, 0, len(stores))
	for _, s := range stores {
		if s.Bucket != "" {
			rows = append(rows, []string{s.ID, "bucket " + s.Bucket, s.Path, s.State, human.Size(s.UsedBytes), "-", "-"})
			continue
		}
		rows = append(rows, []string{s.ID, names.Of(s.Node), cmp.Or(s.Path, "-"), s.State, human.Size(s.UsedBytes), human.Size(s.AvailableBytes), human.Size(s.CapacityBytes)})
	}
	command.PrintWideTable(w, []string{"store", "node", "directory", "state", "used", "available", "capacity"}, rows, "directory", "capacity", "used")
	for _, s := range stores {
		if s.DamagedCopies > 0 {
			command.Printf(w, "Damaged copies found in %s so far: %d.\n", s.ID, s.DamagedCopies)
		}
	}
}
