package daemon

import (
	"context"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/setup"
)

// keepSetup adds the commands about machines' exports and sites. A daemon also keeps its own up to
// date; other processes do not speak for their machine's gateway and services.
func (n builder) keepSetup(all api.Methods, daemon bool) api.Methods {
	places := setup.Dirs{Node: n.path, Gateway: n.path, Units: n.path}
	if daemon {
		places = setup.PlacesOf(n.path)
	}
	k := setup.NewStore(setup.Options{Self: n.identity.Self(), Places: places, Meta: n.doer, Ask: n.commands.AskLeader, Log: n.log})
	all.Add(api.Bind(setup.LsMethod, k.List), api.Bind(setup.GetMethod, k.Get), api.Bind(setup.ForgetMethod, k.Forget))
	all.Add(api.Bind(setup.SaveMethod, func(ctx context.Context, none api.None) (api.None, error) { return none, k.Save(ctx) }))
	if daemon && !n.isClient() { // a client has no key to seal it with
		n.start(k.Run)
	}
	return all
}
