//go:build linux && !desk

// This file defines `walls close` and `walls open`. Closing first prints the modes and owners that
// it will change. It can be repeated, and succeeds only if a new scan finds nothing open.

package main

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/convert"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/internal/feature"
)

func wallsClose(o *options) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "close [DIR...]", Short: "Close directories that were opened, or kept open for another program", Args: cobra.ArbitraryArgs,
		Long: "Closes the directories that honeyant walls ls shows as open, or only the given ones. It shows its steps, and asks first. A service may be restarted.\n\n" +
			"Exits with 1 if something stays open.",
		Example: "  honeyant walls close /srv/colony/files --yes",
		RunE:    func(cmd *cobra.Command, dirs []string) error { return o.closeWalls(cmd.Context(), dirs, yes) },
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}

func wallsOpen(o *options) *cobra.Command {
	var typed string
	c := &cobra.Command{
		Use: "open DIR", Short: "Let other users into the directory of a drive, site or service", Args: cobra.ExactArgs(1),
		Long:    "Sets the mode of the directory itself, from any machine. All local users, services and PHP pages then reach what the modes inside it allow. A service may be restarted.",
		Example: "  honeyant walls open /srv/colony/files",
		RunE: func(cmd *cobra.Command, dirs []string) error {
			mode, err := strconv.ParseUint(typed, 8, 9)
			if err != nil || mode&0o700 != 0o700 {
				return command.Usagef("--mode %q: write one from 0700 to 0777", typed)
			}
			return o.openWall(cmd.Context(), dirs[0], uint32(mode))
		},
	}
	c.Flags().StringVar(&typed, "mode", "0755", "the directory's new mode")
	return c
}

// wallColony also works below the level of applications.
func wallColony(ctx context.Context, b siteClient) (convert.Colony, error) {
	level, err := formatLevel(ctx, b.call)
	return convert.Colony{Colony: &deploy.Colony{Call: b.call, Mount: b.mount(), Level: level, Changes: b.changes(), Say: sayProgress}}, err
}

func (o *options) openWall(ctx context.Context, dir string, mode uint32) error {
	b, err := o.siteClient(ctx)
	if err != nil {
		return err
	}
	_, chosen, err := b.chooseWalls(ctx, []string{dir})
	if err != nil {
		return err
	}
	c, err := wallColony(ctx, b)
	if err = cmp.Or(err, checkLevel(c.Level, feature.Conversion, "chosen modes")); err != nil {
		return err
	}
	w := &chosen[0]
	top := controller.Top{Owner: w.Owner, Mode: w.Mode&^0o777 | mode}
	if err := c.Changes.SetTop(ctx, w, top, openDirectory, sayProgress); err != nil {
		return err
	}
	return o.done(command.Clean(fmt.Sprintf("%s has the mode %04o.", b.mount()+w.Path, top.Mode)))
}

func (o *options) closeWalls(ctx context.Context, dirs []string, yes bool) error {
	b, err := o.siteClient(ctx)
	if err != nil {
		return err
	}
	all, chosen, err := b.chooseWalls(ctx, dirs)
	if err != nil {
		return err
	}
	c, err := wallColony(ctx, b)
	if err != nil {
		return err
	}
	if plan := b.closingPlan(ctx, chosen, all); plan != "" {
		if err := confirm(plan, yes); err != nil {
			return err
		}
	}
	for _, w := range chosen {
		err := convert.CloseWall(ctx, c, &w, all)
		if err != nil {
			printWarning(fmt.Sprintf("%s stays open: %v", b.mount()+w.Path, err))
		}
	}
	_, chosen, err = b.chooseWalls(ctx, dirs)
	if err == nil {
		err = o.showWalls(b.mount(), chosen)
	}
	if err == nil && len(controller.Gaps(chosen)) > 0 {
		return command.Silent(command.Failed)
	}
	return err
}

func (b siteClient) chooseWalls(ctx context.Context, dirs []string) (all, chosen []controller.Wall, _ error) {
	if b.mount() == "" {
		return nil, nil, errNotMounted
	}
	all, err := controller.ListWalls(ctx, b.call, controller.WallQuery{Mount: b.mount()})
	if err != nil || len(dirs) == 0 {
		return all, all, err
	}
	for _, typed := range dirs {
		abs, _ := filepath.Abs(typed) // then it is not found
		dir, _ := b.below(abs)
		named := func(w controller.Wall) bool { return w.Path == dir }
		i := slices.IndexFunc(all, named)
		if i < 0 {
			unknown := command.Usagef("%s is not the directory of a drive, PHP site or service; see: honeyant walls ls", typed)
			return nil, nil, cmp.Or(checkAtRest(ctx, b.call, abs), unknown) // a service that is paused has no wall
		}
		if !slices.ContainsFunc(chosen, named) {
			chosen = append(chosen, all[i])
		}
	}
	return all, chosen, nil
}

func (b siteClient) closingPlan(ctx context.Context, chosen, all []controller.Wall) string {
	var lines, last []string
	for _, w := range chosen {
		dir := command.Clean(fmt.Sprintf("%s (owner %d, mode %04o)", path.Join(b.mount(), w.Path), w.Owner, w.Mode))
		for _, gap := range w.Gaps {
			switch {
			case gap.Step == controller.GiveUser:
				lines = append(lines, dir+" gets mode 0700. All files in it go to the site's own user."+command.Clean(convert.Leftovers(ctx, b.mount(), all)))
			case gap.Step == controller.CloseTop && len(w.Services) > 0:
				lines = append(lines, dir+" gets mode 0700, for the service's user alone. The service may be restarted.")
			case gap.Step == controller.CloseTop:
				lines = append(lines, dir+" gets mode 0700, for root alone. Local users, services, SMB and NFS lose it.")
			case gap.Step == controller.HideSnapshots:
				last = []string{"Only root and the drive will reach .snapshots, until: honeyant walls open-snapshots"}
			}
		}
	}
	return strings.Join(append(lines, last...), "\n")
}
