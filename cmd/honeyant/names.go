package main

import (
	"strings"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/ui/human"
)

// nameTable has the names of machines by their IDs.
type nameTable map[string]string

func namesOf(nodes []admin.NodeStatus) nameTable {
	names := nameTable{}
	for _, n := range nodes {
		names[n.ID] = n.Name
	}
	return names
}

func (m nameTable) of(id string) string { return human.Machine(id, m[id]) }

func (m nameTable) join(ids []string, separator string) string {
	var all []string
	for _, id := range ids {
		all = append(all, m.of(id))
	}
	return strings.Join(all, separator)
}
