// This file installs a release into an application's directory. All new files are durable in the
// staging directory before the first is renamed into place, so a full colony stops an Install
// early, and no path ever has half a file.

package release

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

// Tree is an application's directory. Nothing else may install in it meanwhile.
type Tree struct {
	Dir   *os.Root
	Store Store
	UID   uint32 // gets the new files, as their user and group
	Roles spec.PathRoles
	// Digests may be shared with other Trees of the same application.
	Digests *Digests

	step func() error // lets tests cut an Install off; may be nil
}

// Install gives the directory the files of a release, and returns once they are durable. It returns
// the paths at which it has kept what the application has written instead.
func (t *Tree) Install(ctx context.Context, sum string) (kept []string, err error) {
	defer explainQuota(&err)
	if installed, err := Installed(t.Dir); err != nil || installed == sum {
		return nil, err
	}
	if err := t.Dir.RemoveAll(stagingDir); err != nil {
		return nil, err
	}
	defer t.Dir.RemoveAll(stagingDir) // else the next Install does
	var n *notes
	p, known, err := t.compareWith(sum, func() { n = t.takePrepared(sum) })
	if err == nil {
		err = p.decideAll()
	}
	if err != nil {
		return nil, err
	}
	if known.isCutOff {
		t.clearDetours(ctx, p)
	}
	if n == nil || !n.covers(p) {
		if n, err = t.stageNow(ctx, p); err != nil {
			return nil, err
		}
	}
	known.texts[sum] = p.text
	known.Own = slices.Sorted(maps.Keys(p.own))
	known.Bringing = p.bringing()
	if err := t.writeState("", known.texts, known.paths); err != nil {
		return nil, err
	}
	if err := Durably(t.Dir, func() error { return t.swap(ctx, p, n) }); err != nil {
		return nil, err
	}
	t.clearStaging()
	return p.kept, t.writeState(sum, map[string][]byte{sum: p.text}, p.outcome())
}

// clearStaging precedes the last state, since that ends the stand-in of static files: their
// visitors wait for all that follows it. What this cannot remove is left to the end of the Install.
func (t *Tree) clearStaging() {
	staging, err := t.openClosed(stagingDir)
	if err != nil {
		return
	}
	defer staging.Close()
	top, err := staging.Open(".")
	if err != nil {
		return
	}
	defer top.Close()
	names, _ := top.Readdirnames(0)
	door.BatchNames(top, func() {
		for _, name := range names {
			_ = staging.RemoveAll(name)
		}
	})
}

// stageNow is for an Install that finds no fitting preparation, as when a release is taken back.
func (t *Tree) stageNow(ctx context.Context, p *plan) (*notes, error) {
	if err := t.Dir.RemoveAll(stagingDir); err != nil {
		return nil, err
	}
	n := notesOf(p.puts)
	return n, t.stage(ctx, stagingDir, n, p.puts, nil)
}

// compareWith also runs beside, while it reads the two lists that take most of a small Install.
func (t *Tree) compareWith(sum string, beside func()) (*plan, state, error) {
	var target *manifest.Manifest
	var text []byte
	var missing error
	var reading sync.WaitGroup
	reading.Go(func() { target, text, missing = t.Store.manifestWithText(sum) })
	if beside != nil {
		reading.Go(beside)
	}
	known, unread := t.readState()
	reading.Wait()
	if err := cmp.Or(missing, unread); err != nil {
		return nil, known, err
	}
	p, err := t.newPlan(known, sum, target)
	if err != nil {
		return nil, known, err
	}
	p.text, p.stateRoom = text, roomForStates(known, text)
	return p, known, nil
}

// Save copies a file or link of the application into the store, for Manifest.Replaces. It leaves a
// content alone that is stored already.
func (t *Tree) Save(name string, stored map[string]bool) (manifest.Entry, error) {
	e, err := describe(t.Dir, name, func(int64) bool { return true })
	switch {
	case err != nil:
		return entry{}, err
	case e == nil || e.IsDir() || e.Sum == foreign:
		return entry{}, fmt.Errorf("%s cannot be replaced, since it is no file; move it away with: honeyant app exec", name)
	case e.Sum == "" || stored[e.Sum]:
		return *e, nil
	}
	f, err := openRegular(t.Dir, name)
	if err != nil {
		return *e, err
	}
	defer f.Close()
	return *e, t.Store.Put(*e, f)
}
