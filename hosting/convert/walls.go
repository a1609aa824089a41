// This file closes the directories of drives and services. One stays open if another program is
// known to need it, which `walls ls` shows.

package convert

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/shell"
)

var (
	directories = Step{Name: "directories", Find: findDirectories, Do: convertDirectory}
	snapshots   = Step{Name: "snapshots", Find: findSnapshots, Do: closeSnapshots}
)

// OpenDirectory is the controller.Opener of each change of a wall.
func OpenDirectory(dir string) (*os.File, error) { return supervisor.OpenDirectory(dir, false) }

func (c Colony) walls(ctx context.Context) ([]controller.Wall, error) {
	return controller.ListWalls(ctx, c.Call, controller.WallQuery{Mount: c.Mount})
}

// isDue reports whether the conversion has work in a wall.
func isDue(w *controller.Wall) bool {
	return w.Needs(controller.CloseTop) || w.Needs(controller.GiveUser) || slices.ContainsFunc(w.Sites, lacksUser)
}

func findDirectories(ctx context.Context, c Colony) (items []Item, _ error) {
	all, err := c.walls(ctx)
	if err != nil {
		return nil, err
	}
	for _, w := range all {
		if !isDue(&w) {
			continue
		}
		why, err := whyOpen(ctx, c, &w)
		dir := c.Mount + w.Path
		item := Item{Subject: w.Path, Keep: fmt.Sprintf("honeyant walls open %s --mode %04o", shell.Word(dir), w.Mode&0o777)}
		switch {
		case err != nil:
			return nil, err
		case why != "":
			item.Keep = ""
		case len(w.Sites) > 0:
			item.Text, item.Keep = describeOwnUser(ctx, c, &w, all)
		case len(w.Services) > 0:
			item.Text = dir + " closes to all but its service's user. The service may restart."
		default:
			item.Text = dir + ", a drive, closes to local users, services and PHP pages."
		}
		items = append(items, item)
	}
	return items, nil
}

func convertDirectory(ctx context.Context, c Colony, dir string) (string, error) {
	busy, err := controller.OpenProcedure(ctx, c.Call, dir)
	if err != nil {
		return "", err
	}
	if busy != nil { // its service may be paused, and then has no wall
		return "", fmt.Errorf("another change of %s is under way", c.Mount+dir)
	}
	all, err := c.walls(ctx)
	i := slices.IndexFunc(all, func(w controller.Wall) bool { return w.Path == dir })
	if err != nil || i < 0 || !isDue(&all[i]) {
		return "", err
	}
	w := &all[i]
	why, err := whyOpen(ctx, c, w)
	switch {
	case err != nil:
		return "", err
	case len(w.Sites) > 0:
		return convertPHP(ctx, c, w, all, why)
	case why != "":
		return stays(c, w, why), nil
	}
	return closeTop(ctx, c, w)
}

func stays(c Colony, w *controller.Wall, why string) string {
	dir := c.Mount + w.Path
	return fmt.Sprintf("%s stays open, because %s. To close it: %s %s", dir, why, controller.CloseWallsCommand, shell.Word(dir))
}

// closeTop opens a service's directory again if the service does not come back.
func closeTop(ctx context.Context, c Colony, w *controller.Wall) (string, error) {
	var hasFailed bool
	client := &controller.Client{Call: c.Call, Mount: c.Mount, Warn: func(string) { hasFailed = true }}
	owner := w.RightOwner(uint32(os.Geteuid()))
	if len(w.Services) == 0 && !spec.IsWebUser(w.Owner) { // a person has given the drive to that user
		owner = w.Owner
	}
	if err := client.SetTop(ctx, w, controller.Top{Owner: owner}, OpenDirectory, c.Say); err != nil {
		return "", err
	}
	if !hasFailed {
		return fmt.Sprintf("%s is closed to other users. It had the owner %d and the mode %04o.", c.Mount+w.Path, w.Owner, w.Mode), nil
	}
	err := client.SetTop(ctx, w, controller.Top{Owner: w.Owner, Mode: w.Mode}, OpenDirectory, c.Say)
	return stays(c, w, "its service did not start otherwise"), err
}

// CloseWall closes what a person has asked for, whoever else needs it.
func CloseWall(ctx context.Context, c Colony, w *controller.Wall, all []controller.Wall) (err error) {
	switch {
	case w.Needs(controller.GiveUser):
		_, err = giveUser(ctx, c, w, all)
	case w.Needs(controller.CloseTop):
		err = c.Changes.Close(ctx, w, OpenDirectory, c.Say)
	}
	if err == nil && w.Needs(controller.HideSnapshots) {
		err = api.SnapshotCloseMethod.Query(ctx, c.Call, nil)
	}
	return err
}

// openInSnapshots returns a directory that closes but stays open in a snapshot, or "".
func openInSnapshots(ctx context.Context, c Colony, all []controller.Wall) (string, error) {
	for _, w := range all {
		if !w.Needs(controller.HideSnapshots) {
			continue
		}
		if !isDue(&w) {
			return c.Mount + w.Path, nil
		}
		why, err := whyOpen(ctx, c, &w)
		if err != nil || why == "" {
			return c.Mount + w.Path, err
		}
	}
	return "", nil
}

func findSnapshots(ctx context.Context, c Colony) ([]Item, error) {
	all, err := c.walls(ctx)
	if err != nil {
		return nil, err
	}
	dir, err := openInSnapshots(ctx, c, all)
	item := Item{Subject: "/.snapshots"}
	if dir != "" {
		item.Text = fmt.Sprintf("%s/.snapshots closes to all but root, also for SMB, because %s is open in a snapshot. To open it shows all local users the old files of every directory that closes.", c.Mount, dir)
		item.Keep = "honeyant walls open-snapshots"
	}
	// A snapshot may also be taken before the directories have closed.
	if dir == "" && !slices.ContainsFunc(all, func(w controller.Wall) bool { return isDue(&w) }) {
		return nil, err
	}
	return []Item{item}, err
}

func closeSnapshots(ctx context.Context, c Colony, _ string) (string, error) {
	all, err := c.walls(ctx)
	if err != nil {
		return "", err
	}
	dir, err := openInSnapshots(ctx, c, all)
	if err != nil || dir == "" {
		return "", err
	}
	return c.Mount + "/.snapshots is closed to all but root. Once the snapshots from before the upgrade are gone, run: honeyant walls open-snapshots",
		api.SnapshotCloseMethod.Query(ctx, c.Call, nil)
}
