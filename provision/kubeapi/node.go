package kubeapi

import (
	"crypto/sha256"
	"fmt"
	"slices"
)

// NodesPath is the collection of Nodes.
const NodesPath = "/api/v1/nodes"

// Node has those parts of a Node that Honeyant reads.
type Node struct {
	Metadata struct {
		Name, UID, DeletionTimestamp string
		Labels                       map[string]string
	}
	Spec struct {
		Unschedulable bool
		Taints        []struct{ Key, Effect string }
	}
	Status struct {
		Addresses  []struct{ Address string }
		Conditions Conditions
	}
}

// Conditions are those of a node or a pod.
type Conditions []struct{ Type, Status string }

// Ready reports whether the object is.
func (c Conditions) Ready() bool {
	return slices.Contains(c, struct{ Type, Status string }{"Ready", "True"})
}

// MemberName returns the name that a Node has in the colony, where names are shorter.
func MemberName(node string) string {
	const longest, digits = 63, 8
	if len(node) <= longest {
		return node
	}
	sum := sha256.Sum256([]byte(node))
	return fmt.Sprintf("%s%x", node[:longest-digits], sum[:digits/2])
}
