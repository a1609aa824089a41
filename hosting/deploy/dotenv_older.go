// This file finds unencrypted .env files and local settings in releases from before level 9.
// Sealing a .env changes no byte that the application reads.

package deploy

import (
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/source"
)

// OlderFiles is what an application has of such files.
type OlderFiles struct {
	HasClearDotEnv bool     // its live release
	HadDotEnv      bool     // any that is kept
	Settings       []string // local settings in its live release, which git ignored
}

// FindOlderFiles changes nothing, and needs no lock.
func (c *Colony) FindOlderFiles(ctx context.Context, name string) (found OlderFiles, _ error) {
	a := &Application{Colony: c, App: spec.App{Name: name}}
	if err := (sealer{a}).loadRecords(ctx); err != nil {
		return found, err
	}
	return sealer{a}.olderFiles(ctx)
}

// loadRecords is load for a reader, whom no unfinished procedure stops.
func (a sealer) loadRecords(ctx context.Context) (err error) {
	a.App, err = spec.LoadApp(ctx, a.registry(), a.App.Name)
	if err != nil || a.App.Last == 0 {
		return err
	}
	current, err := spec.CurrentRelease(ctx, a.registry(), a.App.Name)
	if errors.Is(err, honeyant.NotExist) { // its first deploy was cut off
		return nil
	}
	a.Current, a.roles = &current, a.App.Roles
	return err
}

func (a sealer) olderFiles(ctx context.Context) (found OlderFiles, _ error) {
	releases, err := a.Releases(ctx)
	if err != nil || a.Current == nil {
		return found, err
	}
	tree, err := a.tree()
	if err != nil { // a person has removed its files
		return found, nil
	}
	defer tree.Close()
	m := a.currentManifest(tree)
	if m == nil {
		return found, nil
	}
	if !slices.Contains(a.roles.Data, source.EnvFile) {
		found.HasClearDotEnv = slices.ContainsFunc(m.Entries, isClearDotEnv)
		found.HadDotEnv = slices.ContainsFunc(releases, func(r spec.ReleaseRecord) bool { return r.Spec.DotEnv })
	}
	named, _ := source.ParsePatterns(".", a.App.Exclude...) // a deploy has checked them
	ignored := spec.PathsOf(m.Ignored)
	for _, e := range m.Entries {
		if !e.IsDir() && ignored.Covers(e.Path) && source.IsLocalSetting(e.Path) && !isForProduction(e.Path) && !named.Spells(e.Path) {
			found.Settings = append(found.Settings, e.Path)
		}
	}
	return found, nil
}

// SealDotEnv moves an application's .env files into the registry. A live one takes a release. If
// that is taken back, failure says why, and the next deploy seals the file.
func SealDotEnv(ctx context.Context, a *Application) (failure string, _ error) {
	found, err := sealer{a}.olderFiles(ctx)
	switch {
	case err != nil || !found.HadDotEnv && !found.HasClearDotEnv:
		return "", err
	case !found.HasClearDotEnv && a.IsLive() && a.App.Worked != a.Current.Number:
		return "", nil // the trial may still return to the clear file; the next release prunes it
	case !found.HasClearDotEnv || !a.IsLive():
		return "", a.prune(ctx, a.Current)
	}
	next := &spec.ReleaseRecord{Note: "encrypted .env", Files: a.Current.Files, Spec: a.present(), Env: a.Current.Env}
	if err := (sealer{a}).rewriteFiles(ctx, next); err != nil {
		return "", err
	}
	out, err := a.Try(ctx, next, controller.Request{})
	if err == nil && !controller.Works(out.Change) {
		return controller.Explain(out.Change), nil
	}
	return "", err
}
