// This file gives static applications their own user, for `app exec` and later jobs. One that
// already has jobs keeps running them as before.

package convert

import (
	"context"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/deploy"
)

var staticUsers = Step{Name: "static-users", Find: findStaticApps, Do: giveStaticUser}

func findStaticApps(ctx context.Context, c Colony) (items []Item, _ error) {
	live, err := spec.ListLiveApps(ctx, c.Registry())
	for name, app := range live {
		if len(app.Sites) > 0 && app.Sites[0].Root != "" {
			items = append(items, Item{Subject: name})
		}
	}
	return items, err
}

func giveStaticUser(ctx context.Context, c Colony, name string) (string, error) {
	return c.withApp(ctx, name, func(a *deploy.Application) (string, error) { return "", a.GiveStaticUser(ctx) })
}
