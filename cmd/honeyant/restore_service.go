//go:build linux && !desk

// This file restores the directory of a running service. It stops the service only after --yes, and
// only if the snapshot has what is wanted.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
)

// restoreStopped has the colony repeat a restore that an owner has refused, while the services
// there are stopped. order says where the files come from, and w has their paths.
func restoreStopped(ctx context.Context, o *options, w snapshot.Wanted, order deploy.ServiceRestore, refused error) error {
	call := o.client().Call
	mount, found := placeRestore(ctx, call, w, &order)
	if !found {
		return refused
	}
	var names []string
	for _, path := range order.Services {
		names = append(names, mount+path)
	}
	colony := &deploy.Colony{Call: call, Mount: mount, Changes: changeClient(call, mount), Say: sayProgress}
	sayProgress("Stopping the service in " + listed(names) + "...")
	again := addLines(ctx, call, mount, order.Services)
	out, err := colony.RestoreService(ctx, order, o.undeleteForService)
	stopped := err
	switch {
	case !out.Stopped:
		return err
	case out.Snapshot != nil:
		err = o.showRestored(ctx, &snapshot.RestoreReply{Restored: *out.Snapshot, Root: mount}, w)
	case out.Trash != nil:
		err = recovery.ShowUndeleted(o.console(), &handlers.UndeleteReply{Restored: *out.Trash, Root: mount}, w.Path)
	}
	if errors.Is(stopped, deploy.ErrRemoved) {
		return fmt.Errorf("%w. Restore another snapshot, or keep the files that are back. Then add it again:%s", stopped, again)
	}
	if out.Incomplete != "" {
		return stopped
	}
	sayProgress("Starting the service in " + listed(names) + "...")
	if failed := awaitAnswer(ctx, colony.Changes, controller.Request{Await: order.Services}); failed != nil {
		return errors.Join(err, failed)
	}
	sayProgress("It runs again.")
	return err
}

// checkUnusedByCopies fails if a restore would replace a directory that copies have mounted. No
// owner refuses that, and their next writes would go into the replaced one.
func checkUnusedByCopies(ctx context.Context, call daemonCall, w snapshot.Wanted) error {
	mounts, _ := mountPoints(ctx, call) // the restore says what is wrong
	target := cmp.Or(w.To, w.Path)
	at, found := placeOnMount(mounts, filepath.Join(controller.Actual("/", filepath.Dir(target)), filepath.Base(target)))
	if _, missing := os.Lstat(target); !w.Replace || !found || missing != nil || lacksSource(mounts, w) {
		return nil
	}
	colony := registry.Client{Call: call}
	all, _ := spec.ListLiveApps(ctx, colony) // a client may not ask
	for name, live := range all {
		if !live.Release.InCopies() {
			continue
		}
		app, err := spec.LoadApp(ctx, colony, name)
		isReplaced := func(data string) bool { return controller.Within(filepath.Join(spec.AppDir(name), data), at.path) }
		isVolume := controller.Within(at.path, spec.AppDir(name)+"/.service")
		if err != nil || isVolume || slices.ContainsFunc(app.Roles.DataPaths().Sorted(), isReplaced) {
			return command.Usagef("the copies of %s use %s; restore it with: %s", name, at.local(), rollbackLine([]string{name}, w.Name))
		}
	}
	return nil
}

// lacksSource keeps a mistyped name from stopping an application.
func lacksSource(mounts []string, w snapshot.Wanted) bool {
	from, found := placeOnMount(mounts, w.Path)
	_, err := os.Lstat(filepath.Join(from.mount, honeyant.SnapshotDir, w.Name, from.path))
	return found && w.Before.IsZero() && errors.Is(err, fs.ErrNotExist)
}

// addLines returns the commands that add services again, each on a new line.
func addLines(ctx context.Context, call daemonCall, mount string, paths []string) (lines string) {
	all, _ := registry.ListJSON[spec.Service](ctx, registry.Client{Call: call}, registry.Services) // then the restore fails too
	for _, s := range all {
		switch {
		case !slices.Contains(paths, s.Path):
		case s.Release.App != "":
			lines += "\n  honeyant deploy DIR --name " + s.Release.App
		default:
			lines += "\n  " + command.Clean(addLine(mount+s.Path, &s))
		}
	}
	return lines
}

// placeRestore gives an order its paths, and the services in or around its target.
func placeRestore(ctx context.Context, call daemonCall, w snapshot.Wanted, order *deploy.ServiceRestore) (mount string, found bool) {
	mounts, _ := mountPoints(ctx, call) // then nothing is found
	from, _ := placeOnMount(mounts, w.Path)
	if slices.Contains(mounts, w.Path) {
		from.path = "/"
	}
	order.Path = []byte(from.path)
	target := cmp.Or(w.To, w.Path)
	to, found := placeOnMount(mounts, target)
	if !found || from.path == "" {
		return "", false
	}
	if w.To != "" {
		order.To = []byte(to.path)
	}
	actual, _ := placeOnMount(mounts, filepath.Join(controller.Actual("/", filepath.Dir(target)), filepath.Base(target)))
	all, _ := registry.ListJSON[spec.Service](ctx, registry.Client{Call: call}, registry.Services) // then the refusal stands
	for _, s := range all {
		if actual.path != "" && (controller.Within(s.Path, actual.path) || controller.Within(actual.path, s.Path)) {
			order.Services = append(order.Services, s.Path)
		}
	}
	return to.mount, len(order.Services) > 0
}

// checkAtRest takes a path of this machine.
func checkAtRest(ctx context.Context, call daemonCall, target string) error {
	mounts, _ := mountPoints(ctx, call) // the caller finds out what is wrong
	at, found := placeOnMount(mounts, filepath.Join(controller.Actual("/", filepath.Dir(target)), filepath.Base(target)))
	if !found {
		return nil
	}
	return deploy.CheckAtRest(ctx, call, at.mount, at.path)
}

// undeleteForService is a deploy.Undelete.
func (o *options) undeleteForService(ctx context.Context, w trash.Wanted) (trash.Restored, error) {
	r, err := recovery.Undelete(ctx, o.console(), w)
	return r.Restored, err
}
