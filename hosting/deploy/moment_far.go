// This file fetches a recovery point from the far copy, and makes it a snapshot that a restore can
// read. The copy is as open as the original, or the restore would lock out the application's user.

package deploy

import (
	"context"
	"errors"
	"os"
	"path"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/supervisor"
)

// Extractor copies a directory of the colony out of the last recovery point up to a time. It fails
// if a file is missing. to is a path of this machine.
type Extractor func(ctx context.Context, dir string, at time.Time, to string) (made time.Time, _ error)

// farDir stands for the colony's root. No application's name begins with a dot.
func farDir(app string) string { return spec.AppsDir + "/.far." + app }

func (a wayBack) fetchMoment(ctx context.Context, at time.Time, extract Extractor) (m moment, err error) {
	if err := a.dropFar(ctx); err != nil { // of a command that was cut off
		return m, err
	}
	m.files, err = a.fetchPart(ctx, spec.AppDir(a.App.Name), at, extract)
	if err == nil && a.App.Database != nil {
		m.database, err = a.fetchPart(ctx, a.App.Database.Server, at, extract)
	}
	if err == nil {
		err = a.takeSnapshot(ctx, a.Mount+farDir(a.App.Name), spec.FarSnapshot(a.App.Name))
	}
	return m, errors.Join(err, a.removeTree(farDir(a.App.Name)))
}

func (a wayBack) fetchPart(ctx context.Context, dir string, at time.Time, extract Extractor) (origin, error) {
	top := farDir(a.App.Name)
	for above := path.Dir(top + dir); above != spec.AppsDir; above = path.Dir(above) {
		if err := makeOpen(a.Mount + above); err != nil {
			return origin{}, err
		}
	}
	a.Say("Fetching " + a.Mount + dir + " from the far copy...")
	made, err := extract(ctx, dir, at, a.Mount+top+dir)
	return origin{spec.FarSnapshot(a.App.Name) + top, made, "the far copy"}, err
}

// makeOpen overrules the umask.
func makeOpen(dir string) error {
	d, err := supervisor.OpenDirectory(dir, true)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Chmod(0o755)
}

func (a wayBack) dropFar(ctx context.Context) error {
	return errors.Join(a.removeTree(farDir(a.App.Name)), a.removeSnapshot(ctx, spec.FarSnapshot(a.App.Name)))
}

// removeTree follows no link out of the colony.
func (c *Colony) removeTree(dir string) error {
	root, err := os.OpenRoot(c.Mount)
	if err != nil {
		return err
	}
	defer root.Close()
	return root.RemoveAll(dir[1:])
}
