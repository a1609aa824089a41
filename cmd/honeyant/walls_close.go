//go:build linux && !desk

// `walls close` changes modes and owners on which something else may rely.
//
// Invariant: it first says what it will change, with the old values. It may be repeated, and it
// succeeds only if a new look finds nothing open.

package main

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/internal/hosting/rollout"
)

func wallsClose(o *options) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "close [DIR...]", Short: "Close their directories and ports, and give each PHP site its own user", Args: cobra.ArbitraryArgs,
		Long: "Closes what honeyant walls ls names, or only the given directories. It shows its steps, and asks first. " +
			"A PHP site may fail for some seconds; if it does not come back, its change is undone. A service may be restarted.\n\n" +
			"Exits with 1 if something stays open.",
		Example: "  honeyant walls close\n  honeyant walls close /srv/colony/files --yes",
		RunE:    func(cmd *cobra.Command, dirs []string) error { return o.closeWalls(cmd.Context(), dirs, yes) },
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}

func (o *options) closeWalls(ctx context.Context, dirs []string, yes bool) error {
	b, err := o.siteBook(ctx)
	if err != nil {
		return err
	}
	all, chosen, err := b.chooseWalls(ctx, dirs)
	if err != nil {
		return err
	}
	if plan := b.closingPlan(chosen); plan != "" {
		if err := confirm(plan+b.leftovers(ctx, chosen, all), yes); err != nil {
			return err
		}
	}
	for _, w := range chosen {
		err := b.closeWall(ctx, o, &w, all)
		if err != nil {
			printWarning(fmt.Sprintf("%s stays open: %v", b.mount()+w.Path, err))
		}
	}
	_, chosen, err = b.chooseWalls(ctx, dirs)
	if err == nil {
		err = o.showWalls(b.mount(), chosen)
	}
	if err == nil && len(changes.Gaps(chosen)) > 0 {
		return command.Silent(command.Failed)
	}
	return err
}

func (b siteBook) chooseWalls(ctx context.Context, dirs []string) (all, chosen []changes.Wall, _ error) {
	if b.mount() == "" {
		return nil, nil, errNotMounted
	}
	all, err := changes.ListWalls(ctx, b.call, changes.WallQuery{Mount: b.mount()})
	if err != nil || len(dirs) == 0 {
		return all, all, err
	}
	for _, typed := range dirs {
		abs, _ := filepath.Abs(typed) // then it is not found
		dir, _ := b.below(abs)
		named := func(w changes.Wall) bool { return w.Path == dir }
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

func (b siteBook) closingPlan(chosen []changes.Wall) string {
	var lines, last []string
	for _, w := range chosen {
		dir := command.Clean(fmt.Sprintf("%s (owner %d, mode %04o)", path.Join(b.mount(), w.Path), w.Owner, w.Mode))
		for _, gap := range w.Gaps {
			switch {
			case gap.Step == changes.GiveUser:
				lines = append(lines, dir+" gets mode 0700. All files in it go to the site's own user.")
			case gap.Step == changes.CloseTop && len(w.Services) > 0:
				lines = append(lines, dir+" gets mode 0700, for the service's user alone. The service may be restarted.")
			case gap.Step == changes.CloseTop:
				lines = append(lines, dir+" gets mode 0700, for root alone. Local users, services, SMB and NFS lose it.")
			case gap.Step == changes.ClosePort:
				lines = append(lines, fmt.Sprintf("The application %s restarts with a closed port. Other machines then reach it only by its site or its service address.", path.Base(w.Path)))
			case gap.Step == changes.HideSnapshots:
				last = []string{"Only root and the drive will reach .snapshots, until: honeyant walls open-snapshots"}
			}
		}
	}
	return strings.Join(append(lines, last...), "\n")
}

// leftovers names what a site may lose with its present user.
func (b siteBook) leftovers(ctx context.Context, chosen, all []changes.Wall) (text string) {
	changesUser := func(w changes.Wall) bool {
		return w.SharesUser() && slices.ContainsFunc(w.Gaps, func(g changes.Gap) bool { return g.Step == changes.GiveUser })
	}
	if !slices.ContainsFunc(chosen, changesUser) {
		return ""
	}
	found, whole := changes.Leftovers(ctx, b.mount(), all)
	for _, name := range found {
		text += "\n" + command.Clean(b.mount()+name) + " also belongs to the web server's user. A site with its own user may lose access to it."
	}
	if !whole {
		text += "\nThe web server's user may own more; the search has not covered the whole colony."
	}
	if text != "" {
		text += "\nIf a site needs such a path, run afterwards: chown -R --reference=SITE_DIRECTORY PATH; chmod go= PATH"
	}
	return text
}

func (b siteBook) closeWall(ctx context.Context, o *options, w *changes.Wall, all []changes.Wall) (err error) {
	for _, gap := range w.Gaps {
		switch gap.Step {
		case changes.GiveUser:
			_, err = b.enclose(ctx, w, all, changes.Request{Replace: true})
		case changes.CloseTop:
			err = b.closeTop(ctx, w)
		case changes.ClosePort:
			err = withApp(ctx, o, path.Base(w.Path), func(a *rollout.Application) error { return rollout.ClosePort(ctx, a) })
		case changes.HideSnapshots:
			err = b.call(ctx, "snapshot.close", nil, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (b siteBook) closeTop(ctx context.Context, w *changes.Wall) error {
	level, err := formatLevel(ctx, b.call)
	if err != nil {
		return err
	}
	return b.changes().Close(ctx, level, w, openDirectory, sayProgress)
}
