package daemon

import (
	"errors"
	"testing"

	"github.com/honeyant/honeyant"
)

type fakeAgent struct {
	memberAgent
	m *honeyant.Map
}

func (a fakeAgent) Map() *honeyant.Map { return a.m }

func (a fakeAgent) Resolve(id honeyant.NodeID) (string, bool) {
	one, ok := a.m.Node(id)
	return one.Address, ok
}

func TestMembershipKnowsNobodyUntilItJoins(t *testing.T) {
	m := newMembership()
	_, found := m.resolve(2)
	if _, err := m.Call(t.Context(), 2, methodDay, nil); m.joined() || m.Map() != nil || found || !errors.Is(err, honeyant.Unavailable) {
		t.Errorf("before: map %v, found %v, call %v", m.Map(), found, err)
	}
	m.join(fakeAgent{m: colonyOf("v", "l")}, calling{2: new(dayLog).serve})
	at, _ := m.resolve(2)
	if _, err := m.Call(t.Context(), 2, methodDay, nil); !m.joined() || m.Map() == nil || at != "n2:7268" || err != nil {
		t.Errorf("after: map %v, address %q, call %v", m.Map(), at, err)
	}
}
