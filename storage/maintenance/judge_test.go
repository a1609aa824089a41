package maintenance

import (
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// colony makes a map of nodes with one store each: n1 has s1 and so on.
func colony(states ...honeyant.NodeState) *honeyant.Map {
	m := &honeyant.Map{}
	for i, st := range states {
		id := honeyant.NodeID(i + 1)
		m.Nodes = append(m.Nodes, honeyant.Node{ID: id, State: st})
		m.Stores = append(m.Stores, honeyant.Store{ID: honeyant.StoreID(i + 1), Node: id, State: honeyant.StoreActive, Capacity: 100, Available: 50})
	}
	return m
}

// storing is the map with these stores only.
func storing(m *honeyant.Map, stores ...honeyant.StoreID) *honeyant.Map {
	own := *m
	own.Stores = slices.DeleteFunc(slices.Clone(m.Stores), func(s honeyant.Store) bool { return !slices.Contains(stores, s.ID) })
	return &own
}

func replicas(list ...honeyant.StoreID) (out []record.ReplicaInfo) {
	for _, s := range list {
		out = append(out, record.ReplicaInfo{Replica: honeyant.Replica{Store: s, Generation: 1}})
	}
	return out
}

const (
	up      = honeyant.NodeUp
	down    = honeyant.NodeDown
	out     = honeyant.NodeOut
	removed = honeyant.NodeRemoved
)

func TestJudge(t *testing.T) {
	bad := replicas(1, 2)
	bad[1].Bad = true
	dropping := replicas(1, 2, 3)
	dropping[2].Dropping = true
	draining := colony(up, up, up)
	draining.Stores[0].State = honeyant.StoreDraining
	failing := colony(up, up, up)
	failing.Stores[1].State = honeyant.StoreFailing
	twoOnOne := colony(up, up, up)
	twoOnOne.Stores[1].Node = 1
	pin := honeyant.Policy{Copies: 1, Placement: honeyant.PlacePinned, Pinned: []honeyant.StoreID{3}}
	for _, c := range []struct {
		name                       string
		m                          *honeyant.Map
		policy                     honeyant.Policy
		replicas                   []record.ReplicaInfo
		missing, surplus, dropping int
		safe                       int
		short, lost                bool
	}{
		{"two copies, all well", colony(up, up, up), honeyant.Policy{}, replicas(1, 2), 0, 0, 0, 2, false, false},
		{"a node is down: wait, but say it", colony(up, down, up), honeyant.Policy{}, replicas(1, 2), 0, 0, 0, 1, true, false},
		{"a node is out: replace", colony(up, out, up), honeyant.Policy{}, replicas(1, 2), 1, 0, 0, 1, true, false},
		{"a node is removed", colony(up, removed, up), honeyant.Policy{}, replicas(1, 2), 1, 0, 0, 1, true, false},
		{"both out", colony(out, out, up), honeyant.Policy{}, replicas(1, 2), 2, 0, 0, 0, true, true},
		{"both down", colony(down, down, up), honeyant.Policy{}, replicas(1, 2), 0, 0, 0, 0, true, true},
		{"committed with one copy", colony(up, up, up), honeyant.Policy{}, replicas(3), 1, 0, 0, 1, true, false},
		{"one node wants one copy", colony(up), honeyant.Policy{}, replicas(1), 0, 0, 0, 1, false, false},
		{"came back: one too many", colony(up, up, up), honeyant.Policy{}, replicas(1, 2, 3), 0, 1, 0, 3, false, false},
		{"a bad copy is replaced first", colony(up, up, up), honeyant.Policy{}, bad, 1, 1, 0, 1, true, false},
		{"a drop under way", colony(up, up, up), honeyant.Policy{}, dropping, 0, 0, 1, 2, false, false},
		{"a draining store's copy does not count but can be read", draining, honeyant.Policy{}, replicas(1, 2), 1, 1, 0, 2, true, false},
		{"a failing store's copy likewise", failing, honeyant.Policy{}, replicas(1, 2), 1, 1, 0, 1, true, false},
		{"two copies on one node are one", twoOnOne, honeyant.Policy{Copies: 2}, replicas(1, 2), 1, 1, 0, 1, true, false},
		{"only one node stores", storing(colony(up, up, up), 1), honeyant.Policy{}, replicas(1), 0, 0, 0, 1, false, false},
		{"five wanted, three possible", colony(up, up, up), honeyant.Policy{Copies: 5}, replicas(1, 2, 3), 0, 0, 0, 3, false, false},
		{"one of two is drained: the other's copy is enough", storing(draining, 1, 2), honeyant.Policy{}, replicas(1, 2), 0, 1, 0, 2, false, false},
		{"pinned elsewhere", colony(up, up, up), pin, replicas(1), 1, 1, 0, 1, true, false},
		{"pinned here", colony(up, up, up), pin, replicas(3), 0, 0, 0, 1, false, false},
		{"three wanted", colony(up, up, up), honeyant.Policy{Copies: 3}, replicas(1, 2), 1, 0, 0, 2, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			v := judge(c.m, &meta.ChunkInfo{Policy: c.policy, Replicas: c.replicas})
			if v.missing != c.missing || len(v.surplus) != c.surplus || len(v.dropping) != c.dropping || v.short() != c.short || v.lost() != c.lost || len(v.safe) != c.safe {
				t.Errorf("missing %d surplus %d dropping %d safe %d short %t lost %t; want %d %d %d %d %t %t", v.missing, len(v.surplus), len(v.dropping), len(v.safe), v.short(), v.lost(),
					c.missing, c.surplus, c.dropping, c.safe, c.short, c.lost)
			}
		})
	}
}

// The most urgent work comes first, and what has no room in the queue is searched for.
func TestUrgentTakesFewestCopiesFirst(t *testing.T) {
	ks := newKinds(colony(up, up, up, up))
	for i := range 2 * (queueMost + 100) {
		ks.tell(nil, &meta.ChunkInfo{ID: honeyant.NewChunkID(1, 1, uint64(i+1)), Count: 1, Policy: honeyant.Policy{Copies: 3}, Replicas: replicas(1, 2)[:2-i%2]})
	}
	b := &ks.backlog
	if len(b.tasks) != 2*queueMost {
		t.Fatalf("%d tasks kept", len(b.tasks))
	}
	rank, _ := b.urgent()
	taken := b.take(rank, 2*queueMost)
	if len(taken) != queueMost || slices.ContainsFunc(taken, func(t *task) bool { return len(t.kind.like.Replicas) != 1 }) {
		t.Fatalf("the first %d tasks are not those with one copy", len(taken))
	}
	if rank, search := b.urgent(); rank != 1 || !search {
		t.Errorf("rank %d, search %t, while 100 chunks with one copy are left", rank, search)
	}
}

// A store that holds, gets or drops a replica is no target, nor is any other store of a node
// whose copy counts.
func TestExcludedStores(t *testing.T) {
	m := colony(up, up, up)
	m.Stores = append(m.Stores, honeyant.Store{ID: 4, Node: 1, State: honeyant.StoreActive})
	v := judge(m, &meta.ChunkInfo{Replicas: replicas(1)})
	got := map[honeyant.StoreID]bool{}
	for _, s := range v.excluded() {
		got[s] = true
	}
	if !got[1] || !got[4] || got[2] || got[3] {
		t.Errorf("excluded %v", got)
	}
}
