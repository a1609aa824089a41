package meta_test

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	records "github.com/honeyant/honeyant/meta/record"
)

const namesNothing = meta.NamingTold | meta.NamingEach

func pinnedTo(stores ...honeyant.StoreID) honeyant.Policy {
	return honeyant.Policy{Placement: honeyant.PlacePinned, Pinned: stores}
}

func TestLevel9WeakensNoStoredPolicy(t *testing.T) {
	for name, c := range map[string]struct{ above, own, want honeyant.Policy }{
		"more copies above": {honeyant.Policy{Copies: 3}, honeyant.Policy{SyncNames: true}, honeyant.Policy{Copies: 3, SyncNames: true}},
		"fewer above":       {above: honeyant.Policy{Copies: 1}},
		"a number of its":   {honeyant.Policy{Copies: 3}, honeyant.Policy{Copies: 1}, honeyant.Policy{Copies: 1}},
		"one store above":   {above: pinnedTo(1)},
		"lazy names above":  {above: honeyant.Policy{LazyNames: true, MinCopies: 1}},
	} {
		b, _ := newBare(t, 3)
		b.raise(8)
		dir := b.dirWith("d", c.own)
		below := b.dirIn(dir, "below")
		b.set(below, c.own, namesNothing|meta.NamesCopies)
		b.set(honeyant.RootIno, c.above, meta.NamingTold)
		b.retag()
		b.wantPolicy(name+" at level 8", dir, c.own)
		raw, _, _ := b.db.Get(records.InoKey(records.TabPolicy, 1, below))
		var named uint64
		if err := wire.Unmarshal(raw, func(c *wire.Codec) { wire.Policy(c, new(honeyant.Policy)); wire.Uint(c, &named) }); err != nil || named > 7 {
			t.Errorf("level 8 wrote the naming %d, %v", named, err)
		}
		b.raise(9)
		b.retag()
		b.wantPolicy(name, dir, c.want)
		b.wantPolicy(name+", further down", below, c.want)
	}
}

func TestAStoredPolicyThatKeptDataNearGetsNoLaterTier(t *testing.T) {
	b, _ := newBare(t, 3)
	b.raise(8)
	cold := b.bucket("cold")
	pinned, plain := b.dirWith("pinned", pinnedTo(1, 2)), b.dirWith("plain", honeyant.Policy{Copies: 3})
	noFar, noBucket := b.dirIn(honeyant.RootIno, "no far"), b.dirIn(honeyant.RootIno, "no bucket")
	b.set(noFar, honeyant.Policy{}, meta.NamingTold|meta.NamesFar)
	b.set(noBucket, honeyant.Policy{}, meta.NamingTold|meta.NamesBucket)
	b.raise(9)
	b.retag()
	b.set(honeyant.RootIno, honeyant.Policy{Tier: cold, After: 5}, namesNothing|meta.NamesTier)
	b.retag()
	b.wantPolicy("pinned", pinned, pinnedTo(1, 2))
	b.wantPolicy("far=off", noFar, honeyant.Policy{})
	b.wantPolicy("bucket=off", noBucket, honeyant.Policy{})
	b.wantPolicy("plain", plain, honeyant.Policy{Copies: 3, Tier: cold, After: 5})
}

func TestEachKeyIsInheritedUnlessNamed(t *testing.T) {
	b, _ := newBare(t, 3)
	b.raise(9)
	cold, other := b.bucket("cold"), b.bucket("other")
	local := honeyant.Policy{Placement: honeyant.PlaceLocal}
	for name, c := range map[string]struct {
		own         honeyant.Policy
		named       meta.Naming
		above, want honeyant.Policy
	}{
		"the other keys": {local, meta.NamesPlacement, honeyant.Policy{Copies: 3, MinCopies: 2, SyncNames: true, Tier: cold, After: 5},
			honeyant.Policy{Copies: 3, MinCopies: 2, SyncNames: true, Tier: cold, After: 5, Placement: honeyant.PlaceLocal}},
		"a named default":     {named: meta.NamesCopies, above: honeyant.Policy{Copies: 3}},
		"a pin":               {named: meta.NamesFar, above: pinnedTo(1), want: pinnedTo(1)},
		"a pin that is tight": {honeyant.Policy{Copies: 3}, meta.NamesCopies, pinnedTo(1, 2), honeyant.Policy{Copies: 3}},
		"a larger minimum":    {honeyant.Policy{Copies: 1}, meta.NamesCopies, honeyant.Policy{MinCopies: 2}, honeyant.Policy{Copies: 1, MinCopies: 1}},
		"a named minimum":     {honeyant.Policy{MinCopies: 2}, meta.NamesMinCopies, honeyant.Policy{Copies: 1}, honeyant.Policy{Copies: 2, MinCopies: 2}},
		"a named bucket": {honeyant.Policy{Bucket: cold}, meta.NamesBucket, honeyant.Policy{Copies: 1, Tier: other, After: 5},
			honeyant.Policy{Copies: 2, Bucket: cold}},
	} {
		top := b.dirIn(honeyant.RootIno, name)
		dir, moved := b.dirIn(top, "d"), b.dirIn(honeyant.RootIno, "moved")
		b.set(dir, c.own, namesNothing|c.named)
		b.set(moved, c.own, namesNothing|c.named)
		b.set(top, c.above, namesNothing|meta.NamesRest)
		b.ok(&meta.Rename{Volume: 1, OldParent: honeyant.RootIno, OldName: "moved", NewParent: top, NewName: "moved"})
		b.retag()
		b.wantPolicy(name, dir, c.want)
		b.wantPolicy(name+" after a move", moved, c.want)
		b.ok(&meta.SetPolicy{Volume: 1, Ino: top, Remove: true})
		b.wantPolicy(name+" after the removal above", dir, c.own)
	}
}
