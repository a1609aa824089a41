// This file gives a copy the original's files and database from one snapshot. The files share their
// contents with the original's. They lie in the copy's store, which only root can enter, until they
// have their new owner and none of the original's secrets.

package deploy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/release"
)

// clonedDir is where the files lie in the store meanwhile.
const clonedDir = "data"

// snapshotName is one that a purge of the copy removes.
func (c *Copy) snapshotName() string { return spec.CopySnapshot(c.App.Name) }

// takeMoment takes one snapshot of the whole colony if the database lies elsewhere in it.
func (c *Copy) takeMoment(ctx context.Context) error {
	o, name := c.original, c.snapshotName()
	record, err := spec.LoadData(ctx, c.registry(), spec.AppDir(o.App.Name))
	if err != nil {
		return err
	}
	outside := record.Local
	for _, key := range record.Moved {
		if path.IsAbs(key) {
			outside = append(outside, spec.DataItem{Path: key})
		}
	}
	if len(outside) > 0 {
		c.notice("The copy lacks the data that %s keeps outside its directory and its volumes in the colony: %s.", o.App.Name, spec.NameItems(outside))
	}
	c.Say("Taking a snapshot of the data of " + o.App.Name + "...")
	if err := c.removeSnapshot(ctx, name); err != nil { // it would pass for the new one
		return err
	}
	if o.App.Database == nil {
		return c.takeSnapshot(ctx, o.Dir(), name)
	}
	take := func() error { return c.takeSnapshot(ctx, c.Mount, name) }
	if c.Rows == nil {
		return take()
	}
	return c.Rows.WithAllRows(ctx, o.App.Database, name, take)
}

func (c *Copy) copyData(ctx context.Context) error {
	c.Say("Copying its data...")
	clone := c.Mount + spec.StoreDir(c.App.Name) + "/" + clonedDir
	err := RestoreSnapshot(ctx, controller.Patient(c.Call), snapshot.Wanted{Name: c.snapshotName(), Path: c.original.Dir(), To: clone, Exact: true})
	if err == nil {
		err = c.adopt(ctx, clone)
	}
	if err != nil {
		return fmt.Errorf("cannot copy the files of %s: %w", c.order.From, err)
	}
	if db := c.App.Database; db != nil {
		c.Say("Copying its database...")
		if err := c.databases.Fill(ctx, db, c.original.App.Database, c.snapshotName()); err != nil {
			return err
		}
	}
	if err := c.removeSnapshot(ctx, c.snapshotName()); err != nil {
		c.notice("A snapshot stays (%v). To remove it: honeyant snapshot rm %s", err, c.snapshotName())
	}
	return nil
}

// adopt makes a clone of the original's directory the copy's.
func (c *Copy) adopt(ctx context.Context, clone string) error {
	tree, err := c.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	cloned, err := tree.Store.OpenRoot(clonedDir)
	if err != nil {
		return err
	}
	_ = tree.Dir.Close() // it was only opened
	tree.Dir = cloned
	tree.Roles.Static = c.Next.Spec.Kind == spec.StaticApp
	if err := dropMachinery(tree.Dir); err != nil {
		return err
	}
	if c.App.UID != 0 {
		if err := giveFiles(ctx, clone, c.App.UID); err != nil {
			return err
		}
	}
	if _, err := tree.Install(ctx, c.Next.Files); err != nil { // this also removes what a build has made
		return err
	}
	m, err := tree.Store.Manifest(c.Next.Files)
	if err != nil {
		return err
	}
	return release.Durably(tree.Store.Root, func() error {
		if err := release.Durably(tree.Dir, func() error { return c.scrubTree(ctx, clone, m) }); err != nil {
			return err
		}
		if err := os.Remove(c.Dir()); err != nil {
			return err
		}
		return os.Rename(clone, c.Dir())
	})
}

// dropMachinery removes what the colony keeps in a directory beside the data, such as images that
// were built with the original's variables.
func dropMachinery(dir *os.Root) error {
	const service = ".service"
	names := slices.DeleteFunc(slices.Clone(manifest.Reserved), func(name string) bool { return name == release.StateFile || name == service })
	inner, _ := fs.ReadDir(dir.FS(), service) // most have none
	for _, e := range inner {
		if e.Name() != "volumes" {
			names = append(names, path.Join(service, e.Name()))
		}
	}
	entries, err := fs.ReadDir(dir.FS(), ".")
	for _, name := range names {
		isListed := func(e fs.DirEntry) bool { return e.Name() == topOf(name) }
		if slices.ContainsFunc(entries, isListed) {
			err = errors.Join(err, dir.RemoveAll(name))
		}
	}
	return err
}

// scrubTree is for the files that the application has written. It follows no link.
func (c *Copy) scrubTree(ctx context.Context, top string, m *manifest.Manifest) error {
	deployed := map[string]manifest.Entry{}
	for _, e := range m.Entries {
		deployed[e.Path] = e
	}
	return filepath.WalkDir(top, func(file string, d fs.DirEntry, err error) error {
		if err := errors.Join(err, ctx.Err()); err != nil || file == top {
			return err
		}
		name := file[len(top)+1:]
		switch {
		case d.IsDir() && isServerDirectory(file):
			return fs.SkipDir
		case d.Type() == fs.ModeSymlink:
			return c.scrubLink(file, deployed[name])
		case !d.Type().IsRegular(), name == release.StateFile:
			return nil
		case deployed[name].Sum == "" && c.scrubber.leavesOut(name):
			return os.Remove(file)
		case media.MatchString(name):
			return nil
		}
		return c.scrubFile(file, name, deployed[name])
	})
}

// isServerDirectory knows the database servers whose files have checksums, and keys of their own.
func isServerDirectory(dir string) bool {
	return slices.ContainsFunc([]string{"PG_VERSION", "ibdata1", "WiredTiger.turtle"}, func(marker string) bool {
		_, err := os.Lstat(filepath.Join(dir, marker))
		return err == nil
	})
}

func (c *Copy) scrubLink(file string, deployed manifest.Entry) error {
	target, err := os.Readlink(file)
	own := c.scrubber.link(target)
	switch {
	case err != nil, target == deployed.Target:
		return err
	case spec.IsDotEnvTarget(target): // a container would get the original's
		return os.Remove(file)
	case own == target:
		return nil
	}
	return errors.Join(os.Remove(file), os.Symlink(own, file), os.Lchown(file, int(c.App.UID), int(c.App.UID)))
}

func (c *Copy) scrubFile(file, name string, deployed manifest.Entry) error {
	info, err := os.Lstat(file)
	if err != nil || !isSearched(name, info.Size()) || spec.IsPackagePath(name) && info.Size() == deployed.Size {
		return err
	}
	content, err := os.ReadFile(file)
	if err != nil || textEntry(content).Sum == deployed.Sum {
		return err
	}
	if clean := c.scrubber.file(name, content, false); !bytes.Equal(clean, content) {
		return os.WriteFile(file, clean, 0)
	}
	return nil
}
