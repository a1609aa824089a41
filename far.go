package honeyant

import (
	"slices"
	"strings"
)

// FarPlace is a zone or a bucket that gets a further copy later. The zero value is none.
type FarPlace struct {
	Zone   string  `json:",omitempty"` // in lower case
	Bucket StoreID `json:",omitempty"`
}

// IsZero reports whether it names no place.
func (f FarPlace) IsZero() bool { return f == FarPlace{} }

// FarPlaceOf returns the far place that a store belongs to, if any.
func (m *Map) FarPlaceOf(id StoreID) FarPlace {
	s, _ := m.Store(id)
	switch {
	case !s.Far:
		return FarPlace{}
	case s.IsBucket():
		return FarPlace{Bucket: id}
	}
	n, _ := m.Node(s.Node)
	return FarPlace{Zone: strings.ToLower(n.Zone)}
}

// FarPlaces lists the far places that have a store.
func (m *Map) FarPlaces() (all []FarPlace) {
	if m == nil {
		return nil
	}
	for _, s := range m.Stores {
		if s.Far && !slices.Contains(all, m.FarPlaceOf(s.ID)) {
			all = append(all, m.FarPlaceOf(s.ID))
		}
	}
	return all
}

// FarStores lists the stores of a far place whose copies count, also while their machines are down.
func (m *Map) FarStores(place FarPlace) (all []StoreID) {
	for _, s := range m.Stores {
		if !s.Far || !s.Takes() || m.FarPlaceOf(s.ID) != place {
			continue
		}
		if n, _ := m.Node(s.Node); n.State != NodeOut {
			all = append(all, s.ID)
		}
	}
	return all
}

// MarkFar sets Far in the nodes and stores of these places. If no machine outside them has a store,
// as after a restore there, the zones stay near: the files have to go somewhere.
func (m *Map) MarkFar(places []FarPlace) {
	named := func(id NodeID) bool {
		n, _ := m.Node(id)
		return n.Zone != "" && slices.Contains(places, FarPlace{Zone: strings.ToLower(n.Zone)})
	}
	near := slices.ContainsFunc(m.Stores, func(s Store) bool { return s.State != StoreRemoved && !s.IsBucket() && !named(s.Node) })
	for i := range m.Nodes {
		m.Nodes[i].Far = near && m.Nodes[i].State != NodeRemoved && named(m.Nodes[i].ID)
	}
	for i := range m.Stores {
		s := &m.Stores[i]
		s.Far = s.State != StoreRemoved && (near && named(s.Node) || slices.Contains(places, FarPlace{Bucket: s.ID}))
	}
}
