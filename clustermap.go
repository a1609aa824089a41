package honeyant

import (
	"slices"
	"strings"
)

// NodeState is how the leader sees a node.
type NodeState uint8

// A node is Up while its heartbeats come, Down after 10 s of silence, Out after
// out_after: then its chunks are re-created elsewhere. A hung disk or a closed port counts like
// silence. Removed nodes are locked out forever.
const (
	NodeUp NodeState = iota + 1
	NodeDown
	NodeOut
	NodeRemoved
)

func (s NodeState) String() string {
	switch s {
	case NodeUp:
		return "up"
	case NodeDown:
		return "down"
	case NodeOut:
		return "out"
	case NodeRemoved:
		return "removed"
	}
	return "unknown"
}

// Role is a node's part in the metadata quorum.
type Role uint8

// RoleNone keeps no metadata; a Learner copies the log; a Voter counts.
const (
	RoleNone Role = iota
	RoleLearner
	RoleVoter
)

func (r Role) String() string { return [...]string{"none", "learner", "voter"}[min(r, RoleVoter)] }

// StoreState is what a store may be used for.
type StoreState uint8

// Active takes new chunks; Draining is being emptied; Failing had an I/O error: it takes
// nothing new, and what it holds is re-created elsewhere.
const (
	StoreActive StoreState = iota + 1
	StoreDraining
	StoreFailing
	StoreRemoved
)

func (s StoreState) String() string {
	switch s {
	case StoreActive:
		return "active"
	case StoreDraining:
		return "draining"
	case StoreFailing:
		return "failing"
	case StoreRemoved:
		return "removed"
	}
	return "unknown"
}

// Node is a machine of the cluster as the map tells it.
type Node struct {
	ID      NodeID
	Name    string
	Address string // host:port of its one port, or NAT
	Zone    string
	State   NodeState
	Role    Role
	Far     bool // a policy names its zone as far, so it keeps no metadata
	Client  bool // it only uses files: the others refuse it everything else
}

// NAT is the address of a machine that nobody can connect to. It opens all its connections itself.
const NAT = "nat"

// BehindNAT reports whether the machine's address is NAT.
func (n Node) BehindNAT() bool { return n.Address == NAT }

// SameZone reports whether two machines fail together as far as people have said so. How they write
// a zone's name does not matter; all machines without one are in the same.
func (n Node) SameZone(o Node) bool { return strings.EqualFold(n.Zone, o.Zone) }

// Store is a place for chunks as the map tells it. Sizes are in bytes.
type Store struct {
	ID        StoreID
	Node      NodeID
	State     StoreState
	Capacity  int64 // what it may hold at all
	Used      int64 // what its records occupy
	Available int64 // what new chunks may still take, reserve kept
	Far       bool  // it belongs to a far place
}

// IsBucket reports whether the store is a bucket, which every node accesses directly.
func (s *Store) IsBucket() bool { return s.Node.IsBucket() }

// NoShare is the capacity that says that a store takes part in nothing (no chunk of full size
// fits). What it has is moved elsewhere.
const NoShare = 1 << 20

// Missing reports whether the store's node runs without it. The leader does not commit that, since
// the store may come back. Its map shows such a store as failing and without capacity.
func (s *Store) Missing() bool { return s.State == StoreFailing && s.Capacity == 0 }

// Takes reports whether the store is for new chunks, be there room or not.
func (s *Store) Takes() bool {
	return s.State == StoreActive && s.Capacity != NoShare
}

// Stays reports whether what the store holds belongs there. That of a failing one does once its
// disk is replaced.
func (s *Store) Stays() bool { return s.Takes() || s.State == StoreFailing }

// Map is a cluster at one moment, as every node knows it. It is a value: share it, never
// change it. Version grows with every change but sizes and liveness refresh it silently.
type Map struct {
	Cluster      string // random ID of the cluster, 32 hexadecimal digits
	Version      uint64
	Incarnation  uint32
	FeatureLevel uint32
	Epoch        uint64 // leadership epoch under which it was made
	Leader       NodeID // 0: none known
	Nodes        []Node
	Stores       []Store
}

// Node finds a node. That of a bucket is always up, in a zone of its own.
func (m *Map) Node(id NodeID) (Node, bool) {
	if m == nil {
		return Node{}, false
	}
	if id.IsBucket() {
		return Node{ID: id, Zone: "\x00" + StoreID(id&^bucketBit).String(), State: NodeUp}, true
	}
	i := slices.IndexFunc(m.Nodes, func(n Node) bool { return n.ID == id })
	if i < 0 {
		return Node{}, false
	}
	return m.Nodes[i], true
}

// Store finds a store.
func (m *Map) Store(id StoreID) (Store, bool) {
	if m == nil {
		return Store{}, false
	}
	i := slices.IndexFunc(m.Stores, func(s Store) bool { return s.ID == id })
	if i < 0 {
		return Store{}, false
	}
	return m.Stores[i], true
}

// IsBucket reports whether a store is a bucket that has not been removed.
func (m *Map) IsBucket(id StoreID) bool {
	s, _ := m.Store(id)
	return s.IsBucket() && s.State != StoreRemoved
}

// Buckets lists the stores for which IsBucket holds.
func (m *Map) Buckets() (all []StoreID) {
	if m == nil {
		return nil
	}
	for _, s := range m.Stores {
		if s.IsBucket() && s.State != StoreRemoved {
			all = append(all, s.ID)
		}
	}
	return all
}

// StoreUp reports whether reads may go to the store: it is neither removed nor missing, and its
// node is up.
func (m *Map) StoreUp(id StoreID) bool {
	s, ok := m.Store(id)
	if !ok || s.State == StoreRemoved || s.Missing() {
		return false
	}
	n, ok := m.Node(s.Node)
	return ok && n.State == NodeUp
}
