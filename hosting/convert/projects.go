// This file makes Compose read a project from its stored release, where no container can edit it. A
// project that could lose files or data by that keeps --in-place.

package convert

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/deploy"
)

var projects = Step{Name: "projects", Find: findProjects, Do: convertProject}

func findProjects(ctx context.Context, c Colony) (items []Item, _ error) {
	live, err := spec.ListLiveApps(ctx, c.Registry())
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(live)) {
		r, err := spec.LoadRelease(ctx, c.Registry(), name, live[name].Release.Number)
		if err != nil {
			return nil, err
		}
		if r.Spec.InPlace {
			items = append(items, Item{
				Subject: name,
				Text:    fmt.Sprintf("The project %s restarts, and Compose then reads its files as they were deployed, unless that would lose something. Its health checks count.", name),
				Keep:    "honeyant deploy DIR --name " + name + " --in-place",
			})
		}
	}
	return items, nil
}

func convertProject(ctx context.Context, c Colony, name string) (string, error) {
	return c.withApp(ctx, name, func(a *deploy.Application) (string, error) {
		if !a.IsLive() || a.Current == nil || !a.Current.Spec.InPlace {
			return "", nil
		}
		why, err := deploy.ReadFromRelease(ctx, a)
		switch {
		case err != nil:
			return "", err
		case why != "":
			return fmt.Sprintf("The project %s keeps --in-place, because %s", name, why), nil
		}
		return fmt.Sprintf("Compose reads the project %s as it was deployed. It keeps --all-variables.", name), nil
	})
}
