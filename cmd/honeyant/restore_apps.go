//go:build linux && !desk

// This file asks before `restore` or `service rm` affects an application, since one directory may
// hold the databases of many.

package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/shell"
)

// touchedApps are the applications that lie wholly in a directory, and those whose server does in
// whole or in part.
type touchedApps struct {
	files, databases []string
}

func appsTouchedBy(all []spec.App, path string) (t touchedApps) {
	touches := func(dir string) bool { return controller.Within(dir, path) || controller.Within(path, dir) }
	for _, a := range all {
		if controller.Within(spec.AppDir(a.Name), path) {
			t.files = append(t.files, a.Name)
		}
		if a.Database != nil && touches(a.Database.Server) {
			t.databases = append(t.databases, a.Name)
		}
	}
	return t
}

func rollbackLine(apps []string, when string) string {
	name := "NAME"
	if len(apps) == 1 {
		name = apps[0]
	}
	return fmt.Sprintf("honeyant app rollback %s --data --at %s", name, shell.Word(when))
}

// lossToApps says what it means to replace a path.
func lossToApps(ctx context.Context, call daemonCall, at servicePlace, when string) (lines []string) {
	all, err := registry.ListJSON[spec.App](ctx, registry.Client{Call: call}, registry.Apps)
	if err != nil {
		return []string{command.Clean("It is not known whether applications use this path: " + honeyant.Plain(err))}
	}
	t := appsTouchedBy(all, at.path)
	if len(t.files) > 0 {
		lines = append(lines, command.Clean(fmt.Sprintf("Replacing %s takes the files of %s back, but no release and no database. For an application as a whole: %s",
			at.local(), listed(t.files), rollbackLine(t.files, when))))
	}
	if len(t.databases) > 0 {
		lines = append(lines, command.Clean(fmt.Sprintf("Replacing %s takes the database of %s back, and visitors lose what they have written since. For one application alone: %s",
			at.local(), listed(t.databases), rollbackLine(t.databases, when))))
	}
	return lines
}

// confirmLostServer precedes the removal of a service. A stopped application loses nothing by that.
func confirmLostServer(ctx context.Context, call daemonCall, at servicePlace, yes bool) error {
	colony := registry.Client{Call: call}
	all, err := registry.ListJSON[spec.App](ctx, colony, registry.Apps)
	if err != nil || len(all) == 0 {
		return err
	}
	live, err := spec.ListLiveApps(ctx, colony)
	if err != nil {
		return err
	}
	running := slices.DeleteFunc(all, func(a spec.App) bool { return live[a.Name].Release.Number == 0 })
	users := appsTouchedBy(running, at.path).databases
	if len(users) == 0 {
		return nil
	}
	return confirm(command.Clean(fmt.Sprintf("%s has the database of %s, which cannot be reached until the service is added again. An application goes back in time while its server runs: %s",
		at.local(), listed(users), rollbackLine(users, "yesterday"))), yes)
}
