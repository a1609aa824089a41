package node

import (
	"context"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/daemon/setup"
)

// keepSetup adds the commands about machines' exports and sites. A daemon also keeps its own up to
// date; other processes do not speak for their machine's gateway and services.
func (n builder) keepSetup(all admin.Methods, daemon bool) admin.Methods {
	places := setup.Places{Node: n.path, Gateway: n.path, Units: n.path}
	if daemon {
		places = setup.PlacesOf(n.path)
	}
	k := setup.NewKeeper(setup.Options{Self: n.identity.Self(), Places: places, Meta: n.doer, Map: n.colony.Map, Vault: n.agent.Vault, Ask: n.commands.AskLeader, Log: n.log})
	all["setup.ls"], all["setup.get"], all["setup.forget"] = admin.Typed(k.List), admin.Typed(k.Get), admin.Typed(k.Forget)
	all["setup.save"] = admin.Typed(func(ctx context.Context, none admin.None) (admin.None, error) { return none, k.Save(ctx) })
	if daemon && !n.isClient() { // a client has no key to seal it with
		n.start(k.Run)
	}
	return all
}
