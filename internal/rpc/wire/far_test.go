package wire_test

import (
	"bytes"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Without a far place, the bytes are those of level 2.
func TestFarPlacesAreFlags(t *testing.T) {
	type all struct {
		policy honeyant.Policy
		node   honeyant.Node
		store  honeyant.Store
	}
	fields := func(a *all) func(*wire.Codec) {
		return func(c *wire.Codec) {
			wire.Policy(c, &a.policy)
			wire.Node(c, &a.node)
			wire.Store(c, &a.store)
		}
	}
	near := all{node: honeyant.Node{Role: honeyant.RoleVoter}, store: honeyant.Store{State: honeyant.StoreActive}}
	far := near
	far.policy.Far.Zone, far.node.Far, far.store.Far = "z", true, true
	for _, c := range []struct {
		value all
		bytes []byte
	}{
		{near, []byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 1, 0, 0, 0}},
		{far, []byte{0, 0, 16, 1, 'z', 0, 0, 0, 0, 0, 0, 0, 66, 0, 0, 65, 0, 0, 0}},
	} {
		if got := wire.Marshal(fields(&c.value)); !bytes.Equal(got, c.bytes) {
			t.Errorf("%+v is %v", c.value, got)
		}
		got := far
		if err := wire.Unmarshal(c.bytes, fields(&got)); err != nil || !got.policy.Equal(c.value.policy) || got.node != c.value.node || got.store != c.value.store {
			t.Errorf("%v is %+v, %v", c.bytes, got, err)
		}
	}
}
