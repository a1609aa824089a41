// This file keeps the Compose projects of one settings file apart. Under a fixed name, a staging
// application would use the volume or the network that has production's database.

package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

// sharedWith returns those of some claims that a project has too, or that are among its paths.
func sharedWith(other *source.ComposeProject, paths, claims []string) []string {
	taken := append(other.Claims(other.Entries()), paths...)
	return slices.DeleteFunc(slices.Clone(claims), func(claim string) bool { return !slices.Contains(taken, claim) })
}

// checkOtherTargets also checks production, since a new fixed name usually reaches staging first.
// The top level keeps what it has already, because a new name would give it an empty volume.
func checkOtherTargets(ctx context.Context, a *Application, next *spec.ReleaseRecord, r *source.Request, claims []string) error {
	if r.Settings == nil {
		return nil
	}
	claims = slices.Compact(slices.Sorted(slices.Values(append(claims, outsidePaths(a, next, r)...))))
	apps, err := registry.ListJSON[spec.App](ctx, a.registry(), registry.Apps)
	if err != nil {
		return err
	}
	live, err := spec.ListLiveApps(ctx, a.registry())
	if err != nil {
		return err
	}
	for _, other := range apps {
		if other.Name == a.App.Name || !r.Settings.MayName(other.Name, siteNames(live[other.Name])) {
			continue
		}
		shared, err := heldBy(ctx, &Application{Colony: a.Colony, App: other, Live: live[other.Name]}, r, claims)
		if err == nil && len(shared) > 0 && !r.Settings.IsSecond() {
			var own []string
			own, err = heldBy(ctx, &Application{Colony: a.Colony, App: a.App, Live: a.Live}, r, shared)
			shared = slices.DeleteFunc(shared, func(claim string) bool { return slices.Contains(own, claim) })
		}
		if err != nil {
			return fmt.Errorf("cannot compare the Compose file with that of %s: %w", other.Name, err)
		}
		if len(shared) > 0 {
			return refusal("nothing was changed, because the Compose file would make %s share with %s: %s. "+
				"Let a variable choose each, and give the one that is not production another value with --env-file",
				a.App.Name, other.Name, spec.Listed(printable(shared)))
		}
	}
	return nil
}

// heldBy returns the claims that the live or last good release of an application has too. It takes
// no lock, so no command for one application keeps another from being deployed.
func heldBy(ctx context.Context, a *Application, r *source.Request, claims []string) ([]string, error) {
	number := cmp.Or(a.Live.Release.Number, a.App.Worked)
	if number == 0 {
		return nil, nil
	}
	current, err := spec.LoadRelease(ctx, a.registry(), a.App.Name, number)
	switch {
	case errors.Is(err, honeyant.NotExist): // it is being purged
		return nil, nil
	case err != nil:
		return nil, err
	case current.Spec.Kind != spec.ComposeApp || current.Spec.Dockerfile:
		return nil, nil
	}
	a.Current = &current
	a.dotEnvs, err = spec.LoadDotEnvs(ctx, a.registry(), a.App.Name)
	if err != nil {
		return nil, err
	}
	files := storedProject(a)
	if files == nil { // a person may have deleted the store, and the offered files are the best guess
		files = &source.Request{Manifest: r.Manifest, Compose: r.Compose}
	}
	a.offered = files.Manifest.Entries
	project, err := readProject(ctx, a, a.Current, files)
	if err != nil {
		return nil, err
	}
	return sharedWith(project, outsidePaths(a, a.Current, files), claims), nil
}

// outsidePaths returns the claims that Compose does not print: what a project writes to through a
// link that leads out, and the files outside it from which it takes secrets.
func outsidePaths(a *Application, release *spec.ReleaseRecord, r *source.Request) (claims []string) {
	project, err := skimOffered(r, a.offered, dotenv.Skim(a.projectDotEnv(&release.Spec), release.Env))
	if err != nil { // readProject has accepted it, so only Compose can read it
		return nil
	}
	for _, use := range project.PathUses() {
		name := throughLink(a.offered, path.Clean(use.Path))
		if filepath.IsLocal(name) {
			continue
		}
		if !path.IsAbs(name) {
			name = path.Join(a.Dir(), name)
		}
		if use.HasSecret || use.IsWritten && !source.IsMachinePath(name) {
			claims = append(claims, "the path "+name)
		}
	}
	return claims
}

// throughLink follows the link in a path, if it has one.
func throughLink(entries []manifest.Entry, name string) string {
	for _, e := range entries {
		switch rest, found := strings.CutPrefix(name+"/", e.Path+"/"); {
		case !found || e.Target == "":
		case path.IsAbs(e.Target):
			return path.Join(e.Target, rest)
		default:
			return path.Join(path.Dir(e.Path), e.Target, rest)
		}
	}
	return name
}

// skimOffered reads a project without Compose, and so keeps its paths as they are written.
func skimOffered(r *source.Request, offered []manifest.Entry, env map[string]string) (*source.ComposeProject, error) {
	dir, err := os.MkdirTemp("", "honeyant-project-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := unpack(dir, r, offered, nil); err != nil {
		return nil, err
	}
	project, err := source.SkimCompose(dir, env)
	if err != nil {
		return nil, refusal("%w", err)
	}
	return project, nil
}
