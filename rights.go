// This file tells the machines that only use files from those that run the colony. Each
// protocol lists what it allows them, and refuses the rest (doc/internals/clients.md).

package honeyant

import "errors"

// IsClient reports whether the map lists a node as a client.
func IsClient(m *Map, id NodeID) bool {
	n, _ := m.Node(id)
	return n.Client
}

// HasClientRights reports whether a caller has a client's rights at most. So has one that the map
// lacks or lists as removed, until its connections are closed. Before a founder's first map, the
// certificate alone counts.
func HasClientRights(m *Map, caller NodeID) bool {
	if m == nil {
		return false
	}
	n, known := m.Node(caller)
	return !known || n.Client || n.State == NodeRemoved
}

var errClient = errors.New("a client only uses files; do this on a machine that is not a client (`honeyant node ls` lists them)")

// ClientRefusal is the error for something that a client may not do.
func ClientRefusal(what string) error {
	return E("rights.Check", NotPermitted, what, errClient)
}
