//go:build linux && !desk

// This file shows a service's data on a machine's own disk, and lets a person decide about them. It
// deletes no file.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/supervisor"
)

func serviceData(o *options) *cobra.Command {
	var moveIn, confirm, disposable bool
	var ignore, abandon string
	c := &cobra.Command{
		Use: "data DIR [--move-in [PATH...] | --ignore PATH | --abandon MACHINE | --confirm | --disposable]", Short: "Show a service's data on local disks, or move them into the colony",
		Long: "A service that keeps data on a machine's own disk runs only on that machine. --move-in stops it, copies those data and each PATH into DIR, " +
			"and starts it again. The service then finds its data at the old paths, on every machine. The originals stay, and are no longer used.",
		Example:               "  honeyant service data /srv/colony/app --move-in\n  honeyant service data /srv/colony/app --ignore /opt/app/logs",
		Args:                  cobra.MinimumNArgs(1),
		DisableFlagsInUseLine: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, given, paths := cmd.Context(), cmd.Flags().Changed, args[1:]
			actions := slices.DeleteFunc([]string{"move-in", "ignore", "abandon", "confirm", "disposable"}, func(flag string) bool { return !given(flag) })
			if len(paths) > 0 && !moveIn || len(actions) > 1 {
				return command.Usagef("name one directory, and at most one of --move-in [PATH...], --ignore, --abandon, --confirm and --disposable")
			}
			if !utf8.ValidString(strings.Join(paths, " ") + ignore) {
				return command.Usagef("a path must be text in UTF-8; name its directory")
			}
			for i, path := range paths {
				paths[i] = filepath.Clean(path)
			}
			s, err := o.serviceWithData(ctx, args[0])
			switch {
			case err != nil:
			case moveIn:
				err = s.MoveIn(ctx, paths, func() error { return leaveCopies(ctx, o, s.Release.App) })
			case confirm:
				err = s.Confirm(ctx)
			case given("disposable"):
				err = s.SetDisposable(ctx, disposable)
			case given("ignore"):
				err = s.Ignore(ctx, filepath.Clean(ignore))
			case given("abandon"):
				err = s.Abandon(ctx, filepath.Clean(abandon))
			}
			if err != nil {
				return err
			}
			return o.showServiceData(ctx, s, moveIn || len(actions) == 0)
		},
	}
	c.Flags().BoolVar(&moveIn, "move-in", false, "move the local data into DIR; the service stops meanwhile")
	c.Flags().StringVar(&ignore, "ignore", "", "path or volume whose files the service may lose; --move-in with that path ends this")
	c.Flags().StringVar(&abandon, "abandon", "", "let the service start without the data of this machine, or without this path, volume or image")
	c.Flags().BoolVar(&confirm, "confirm", false, "say that it has no more local data from before the upgrade")
	c.Flags().BoolVar(&disposable, "disposable", false, "its containers may lose what they write outside their volumes, except databases; =false ends this")
	return c
}

func (o *options) serviceWithData(ctx context.Context, typed string) (*supervisor.Service, error) {
	call := o.client().Call
	at, err := placeService(ctx, call, typed)
	if err == nil && at.mount == "" {
		err = errNotMounted
	}
	if err != nil {
		return nil, err
	}
	e, err := registry.Client{Call: call}.Get(ctx, spec.ServiceKey(at.path))
	if err != nil {
		return nil, err
	}
	var def spec.Service
	if e.Version == 0 {
		err = needLocalData(ctx, call, at)
	} else {
		err = json.Unmarshal(e.Value, &def)
	}
	if err != nil {
		return nil, err
	}
	nodeDir, err := filepath.Abs(o.dir)
	return &supervisor.Service{Call: call, Path: at.path, Dir: at.local(), NodeDir: nodeDir, Command: def.Command, Release: def.Release,
		Say: func(text string) { command.PrintText(os.Stderr, "", text) }}, err
}

func leaveCopies(ctx context.Context, o *options, app string) error {
	return withApp(ctx, o, app, func(a *deploy.Application) error {
		out, err := deploy.LeaveCopies(ctx, a)
		return checkRuns(out.Change, err)
	})
}

// needLocalData lets a person decide about the data that a removed service has left on a machine.
func needLocalData(ctx context.Context, call daemonCall, at servicePlace) error {
	r, err := spec.LoadData(ctx, registry.Client{Call: call}, at.path)
	if err == nil && len(r.Local) == 0 {
		return command.Usagef("%s is no service of the colony; see: honeyant service ls", at.local())
	}
	return err
}

// dataRow is a line of `service data`.
type dataRow struct {
	Name    string `json:"name"`
	State   string `json:"state"` // local, moved, ignored, image
	Machine string `json:"machine,omitempty"`
	Place   string `json:"place,omitempty"`
}

// showServiceData leaves the machines' words out if they cannot know of a change yet.
func (o *options) showServiceData(ctx context.Context, s *supervisor.Service, withProblems bool) error {
	r, err := s.Load(ctx)
	if err != nil {
		return err
	}
	all, problems := []dataRow{}, []spec.Problem{}
	for _, item := range r.Local {
		all = append(all, dataRow{item.Key(), "local", item.On.Name, item.Path})
	}
	for _, key := range r.Moved {
		all = append(all, dataRow{Name: key, State: "moved", Place: s.Place(key)})
	}
	for _, key := range r.Ignored {
		all = append(all, dataRow{Name: key, State: "ignored"})
	}
	for _, key := range slices.Sorted(maps.Keys(r.Images)) {
		all = append(all, dataRow{Name: key, State: "image", Place: r.Images[key].Digest})
	}
	if withProblems {
		reports, err := s.Reports(ctx)
		if err != nil {
			return err
		}
		for _, report := range reports {
			problems = append(problems, report.LocalData...)
		}
	}
	if o.json {
		return command.PrintJSON(os.Stdout, map[string]any{"data": all, "problems": problems})
	}
	var rows [][]string
	for _, row := range all {
		rows = append(rows, []string{row.Name, row.State, row.Machine, row.Place})
	}
	if len(rows) > 0 {
		command.PrintWideTable(os.Stdout, []string{"name", "state", "machine", "place"}, rows, "place")
	}
	for _, p := range problems {
		command.PrintText(os.Stdout, command.Paint(os.Stdout, command.Warn, "! "), s.Dir+": "+p.Text)
		command.PrintText(os.Stdout, "  ", "What to do: "+p.Do)
	}
	if r.Disposable() {
		fmt.Println("Its containers are disposable: only their volumes, binds and databases are kept.")
	}
	if len(r.Local)+len(problems) == 0 {
		fmt.Println("No data on a local disk are known.")
	}
	return nil
}

// newStartService returns the first step of a service's command.
func newStartService() *cobra.Command {
	return &cobra.Command{
		Use: supervisor.LaunchArgument, Short: "Lead a service to its data and start it; honeyant service run starts this", Args: cobra.NoArgs, Hidden: true,
		Example: "  honeyant " + supervisor.LaunchArgument,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return supervisor.Launch(cmd.Context(), func(text string) { fmt.Fprintln(os.Stderr, command.Clean("honeyant: "+text)) })
		},
	}
}
