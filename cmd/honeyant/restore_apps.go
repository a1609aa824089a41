//go:build linux && !desk

// `restore` and `service rm` work on directories, and one of those may hold the databases of many
// applications. Invariant: this only warns, since both commands of 0.7.0 ask no question.

package main

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/internal/records/registry"
)

// touchedApps are the applications that have something in a directory.
type touchedApps struct {
	files, databases []string
}

func appsTouchedBy(all []hosting.App, path string) (t touchedApps) {
	touches := func(dir string) bool { return changes.Within(dir, path) || changes.Within(path, dir) }
	for _, a := range all {
		if touches(hosting.AppDir(a.Name)) {
			t.files = append(t.files, a.Name)
		}
		if a.Database != nil && touches(a.Database.Server) {
			t.databases = append(t.databases, a.Name)
		}
	}
	return t
}

func findTouchedApps(ctx context.Context, call daemonCall, path string) touchedApps {
	all, _ := registry.ListJSON[hosting.App](ctx, registry.Client{Call: call}, registry.Apps) // a client may not ask
	return appsTouchedBy(all, path)
}

func rollbackLine(apps []string, when string) string {
	name := "NAME"
	if len(apps) == 1 {
		name = apps[0]
	}
	return fmt.Sprintf("honeyant app rollback %s --data --at %s", name, hosting.ShellWord(when))
}

// warnOfApps says what it means to replace a path of this machine.
func warnOfApps(ctx context.Context, call daemonCall, target, when string) {
	at, err := placeService(ctx, call, filepath.Join(changes.Actual("/", filepath.Dir(target)), filepath.Base(target)))
	if err != nil || at.mount == "" { // the restore says what is wrong
		return
	}
	t := findTouchedApps(ctx, call, at.path)
	if len(t.files) > 0 {
		printWarning(fmt.Sprintf("replacing %s takes files of %s back, but no release and no database. For an application as a whole: %s",
			at.local(), listed(t.files), rollbackLine(t.files, when)))
	}
	if len(t.databases) > 0 {
		printWarning(fmt.Sprintf("replacing %s takes the database of %s back, but no code and no files. For one application alone: %s",
			at.local(), listed(t.databases), rollbackLine(t.databases, when)))
	}
}

// warnOfLostServer precedes the removal of a service.
func warnOfLostServer(ctx context.Context, call daemonCall, at servicePlace) {
	t := findTouchedApps(ctx, call, at.path)
	if len(t.databases) > 0 {
		printWarning(fmt.Sprintf("%s has the database of %s, which cannot be reached until the service is added again. An application goes back in time while its server runs: %s",
			at.local(), listed(t.databases), rollbackLine(t.databases, "yesterday")))
	}
}
