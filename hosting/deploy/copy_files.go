// This file gives a copy the files of the original's live release, and keeps later deploys from
// bringing it the password of the original's database.

package deploy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/shell"
)

// A copy without data gets this much of their directories, which programs expect to exist.
const outlineDepth, outlineDirs = 2, 100

func (c *Copy) storeFiles(ctx context.Context) error {
	c.Say("Copying the files of release " + fmt.Sprint(c.original.Current.Number) + "...")
	tree, err := c.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	if err := (sealer{c.Application}).loadDotEnvs(ctx, &source.Request{}); err != nil {
		return err
	}
	// The ignored files are no checkout's, so a deploy asks before it replaces one.
	m := &manifest.Manifest{Ignored: c.files.Ignored, Inherited: c.files.Inherited, Excluded: c.files.Excluded, IgnoredFrom: directoryID(c.App.Source)}
	err = release.Durably(tree.Store.Root, func() error {
		stored := map[string]bool{}
		if err := c.storeEntries(ctx, tree.Store, m, stored); err != nil {
			return err
		}
		if err := (sealer{c.Application}).storeDotEnv(ctx, tree.Store, m, stored); err != nil {
			return err
		}
		if !c.order.WithData {
			c.outlineData(m)
		}
		text, sum := m.Encode()
		c.Next.Files = sum
		return putText(tree.Store, text, stored)
	})
	if err != nil || hasService(c.Next.Spec.Kind) {
		return err
	}
	// The original's list tells its uploads from the files that have outlived their release.
	if list, err := c.from.Store.ReadFile(manifest.BroughtFile); err == nil {
		if err := tree.Store.WriteFile(manifest.BroughtFile, list, 0o600); err != nil {
			return err
		}
	}
	return noteBrought(tree, m, nil)
}

func (c *Copy) storeEntries(ctx context.Context, store release.Store, m *manifest.Manifest, stored map[string]bool) (err error) {
	ignored := spec.PathsOf(c.files.Ignored)
	for _, e := range c.files.Entries {
		inGit := !ignored.Covers(e.Path)
		switch {
		case e.IsDir():
		case e.Path == source.EnvFile && c.dotEnv != nil:
			e = c.dotEnvEntry()
		case e.Path == source.EnvFile, !inGit && c.scrubber.leavesOut(e.Path):
			continue
		case e.Target != "":
			e.Target = c.scrubber.link(e.Target)
		case isSearched(e.Path, e.Size):
			e, err = c.storeScrubbed(store, e, inGit, stored)
		case !stored[e.Sum]:
			stored[e.Sum], err = true, shareContent(c.from.Store, store, e)
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return fmt.Errorf("cannot copy %s: %w", e.Path, err)
		}
		m.Entries = append(m.Entries, e)
	}
	return nil
}

func (c *Copy) storeScrubbed(store release.Store, e manifest.Entry, inGit bool, stored map[string]bool) (manifest.Entry, error) {
	content, err := c.from.Store.ReadFile(e.Sum)
	if err != nil {
		return e, err
	}
	if clean := c.scrubber.file(e.Path, content, inGit); !bytes.Equal(clean, content) {
		changed := textEntry(clean)
		content, e.Sum, e.Size = clean, changed.Sum, changed.Size
	}
	if stored[e.Sum] {
		return e, nil
	}
	stored[e.Sum] = true
	return e, store.Put(e, bytes.NewReader(content))
}

// shareContent copies from file to file, so that the file system can share large contents.
func shareContent(from, to release.Store, e manifest.Entry) error {
	in, err := from.Open(e.Sum)
	if err != nil {
		return err
	}
	defer in.Close()
	const part = "part"
	out, err := to.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	size, err := io.Copy(out, in)
	if err := errors.Join(err, out.Close()); err != nil {
		return err
	}
	if size != e.Size {
		return errors.New("it is damaged in the release; deploy that again")
	}
	return to.Rename(part, e.Sum)
}

// outlineData adds the upper directories of each --data path, since releases forget those paths.
func (c *Copy) outlineData(m *manifest.Manifest) {
	outline := &manifest.Manifest{}
	for _, top := range c.roles.Data {
		dirs := spec.Paths{}
		if info, err := c.from.Dir.Lstat(top); err == nil && info.IsDir() {
			dirs[top] = true
		}
		level := dirs.Sorted()
		for range outlineDepth {
			level = subdirectories(c.from.Dir.FS(), level, outlineDirs-len(dirs))
			for _, name := range level {
				dirs[name] = true
			}
		}
		if len(dirs) > 0 {
			markParents(dirs, top)
			delete(dirs, ".")
		}
		for name := range dirs {
			outline.Entries = append(outline.Entries, manifest.Entry{Path: name, Mode: 0o755})
		}
	}
	manifest.SortEntries(outline.Entries)
	inherit(m, outline, func(string) bool { return true })
}

func subdirectories(tree fs.FS, parents []string, most int) (all []string) {
	for _, parent := range parents {
		entries, _ := fs.ReadDir(tree, parent) // the application may have removed it
		for _, e := range entries {
			if name := path.Join(parent, e.Name()); e.IsDir() && fs.ValidPath(name) && len(all) < most {
				all = append(all, name)
			}
		}
	}
	return all
}

// guardCopy refuses a release with a new file that would lead a copy to the original's database.
func guardCopy(ctx context.Context, a *Application, store release.Store, before, m *manifest.Manifest) error {
	if a.App.CopyOf == "" {
		return nil
	}
	original, err := spec.LoadApp(ctx, a.registry(), a.App.CopyOf)
	if errors.Is(err, honeyant.NotExist) || err == nil && original.Database == nil {
		return nil
	}
	if err != nil {
		return err
	}
	had := map[manifest.Entry]bool{}
	if before != nil {
		for _, e := range before.Entries {
			had[e] = true
		}
	}
	password := []byte(original.Database.Password)
	i := slices.IndexFunc(m.Entries, func(e manifest.Entry) bool {
		if e.Path == source.EnvFile {
			return !had[e] && bytes.Contains(a.dotEnv, password)
		}
		return !had[e] && e.Sum != "" && isSearched(e.Path, e.Size) && bytes.Contains(readStored(store, e.Sum), password)
	})
	if i < 0 {
		return nil
	}
	name := m.Entries[i].Path
	return refusal("nothing was changed, because %s has the password of the database of %s, which its copy %s must not reach. "+
		"Let the file take the password from DB_PASSWORD. Or, to keep the copy's own file, add --data %s", name, original.Name, a.App.Name, shell.Word(name))
}
