// This file moves an older release's .env into the registry, and lists local settings that were
// deployed. It removes no file from a release, since the program may need it.

package convert

import (
	"context"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/shell"
)

var (
	localSettings = Step{Name: "local settings", Find: inOlderFiles(describeSettings)}
	dotEnvs       = Step{Name: "dotenv", Find: inOlderFiles(describeDotEnv), Do: sealDotEnv}
)

// inOlderFiles returns a Find. describe returns nil for an application that needs nothing.
func inOlderFiles(describe func(app string, found deploy.OlderFiles) *Item) func(context.Context, Colony) ([]Item, error) {
	return func(ctx context.Context, c Colony) (items []Item, _ error) {
		apps, err := registry.ListJSON[spec.App](ctx, c.Registry(), registry.Apps)
		if err != nil {
			return nil, err
		}
		for _, app := range apps {
			found, err := c.FindOlderFiles(ctx, app.Name)
			if err != nil {
				return nil, err
			}
			if item := describe(app.Name, found); item != nil {
				items = append(items, *item)
			}
		}
		return items, nil
	}
}

func describeSettings(app string, found deploy.OlderFiles) *Item {
	if len(found.Settings) == 0 {
		return nil
	}
	words := []string{"honeyant deploy DIR --name " + app}
	for _, name := range found.Settings {
		words = append(words, "--include", shell.Word(source.Literal(name)))
	}
	text := fmt.Sprintf("%s runs with %s, which git ignores. Its next deploy removes such local settings.", app, spec.Listed(found.Settings))
	return &Item{Subject: app, Text: text, Keep: strings.Join(words, " ")}
}

func describeDotEnv(app string, found deploy.OlderFiles) *Item {
	switch {
	case found.HasClearDotEnv:
		return &Item{Subject: app, Keep: "honeyant deploy DIR --name " + app + " --data .env",
			Text: fmt.Sprintf("%s restarts. Its .env is then kept encrypted, and the application can read the file but not write to it.", app)}
	case found.HadDotEnv:
		return &Item{Subject: app}
	}
	return nil
}

func sealDotEnv(ctx context.Context, c Colony, name string) (string, error) {
	return c.withApp(ctx, name, func(a *deploy.Application) (string, error) {
		failure, err := deploy.SealDotEnv(ctx, a)
		if failure != "" {
			return fmt.Sprintf("The .env of %s stays in clear until its next deploy, because the release with the encrypted one has failed: %s", name, failure), nil
		}
		return "", err
	})
}
