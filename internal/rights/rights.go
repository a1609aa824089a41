// Package rights tells the machines that only use files from those that run the colony. Each
// protocol lists what it allows them, and refuses the rest (doc/internals/clients.md).
package rights

import (
	"errors"

	"github.com/honeyant/honeyant"
)

// IsClient reports whether the map lists a node as a client.
func IsClient(m *honeyant.Map, id honeyant.NodeID) bool {
	n, _ := m.Node(id)
	return n.Client
}

// Limited reports whether a caller has a client's rights at most. So has one that the map lacks or
// lists as removed, until its connections are closed. Before a founder's first map, the
// certificate alone counts.
func Limited(m *honeyant.Map, caller honeyant.NodeID) bool {
	if m == nil {
		return false
	}
	n, known := m.Node(caller)
	return !known || n.Client || n.State == honeyant.NodeRemoved
}

var errClient = errors.New("a client only uses files; do this on a machine that is not a client (`honeyant node ls` lists them)")

// Refusal is the error for something that a client may not do.
func Refusal(what string) error {
	return honeyant.E("rights.Check", honeyant.NotPermitted, what, errClient)
}
