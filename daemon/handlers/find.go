package handlers

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/honeyant/honeyant"
)

// FindNode finds a node by ID or name. An ambiguous name is an error, since the command may be a
// removal: cloned machines share a host name, and a machine named n3 may have ID n2. A bare number
// is always an ID.
func FindNode(nodes []honeyant.Node, text string) (honeyant.Node, error) {
	_, notNumber := strconv.ParseUint(text, 10, 32)
	id, notID := honeyant.ParseNodeID(text)
	var found, removed []honeyant.Node
	for _, one := range nodes {
		switch {
		case (notID != nil || one.ID != id) && (notNumber == nil || one.Name != text):
		case one.State == honeyant.NodeRemoved:
			removed = append(removed, one)
		default:
			found = append(found, one)
		}
	}
	if len(found) == 0 && notID == nil && len(removed) > 0 { // a name is free once its node is removed
		found = slices.DeleteFunc(removed, func(one honeyant.Node) bool { return one.ID != id })
	}
	switch len(found) {
	case 0:
		return honeyant.Node{}, honeyant.E("node.Command", honeyant.NotExist, text, errors.New("no such node; `honeyant node ls` lists them"))
	case 1:
		return found[0], nil
	}
	return honeyant.Node{}, honeyant.E("node.Command", honeyant.Conflict, text, fmt.Errorf("%d nodes match; use the number alone, such as %d for %s at %s; `honeyant node ls` lists them", len(found), found[0].ID, found[0].Name, found[0].Address))
}

// nameFault rejects a name that is already in use.
func nameFault(nodes []honeyant.Node, self honeyant.NodeID, name string) error {
	for _, one := range nodes {
		if name != "" && one.ID != self && one.State != honeyant.NodeRemoved && (one.Name == name || one.ID.String() == name) {
			return honeyant.E("node.Label", honeyant.Exist, name, fmt.Errorf("%s at %s already has that name", one.ID, one.Address))
		}
	}
	return nil
}
