// This file lets a snapshot stand in for an application's directory while a release is installed.
// Only the descriptors are the snapshot's. All paths stay the live ones, so each rule that hides a
// file of the site hides its copy too.

package access

import (
	"context"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

// standIn has two directories of a snapshot.
type standIn struct {
	app, top         *os.File
	liveApp, liveTop string
}

type standInKey struct{}

// WithStandIn returns a context in which a Site has the files of a note's snapshot, until end is
// called. It fails unless that has the note's release whole. It also fails once the application has
// another release whole, so that no visitor gets the old one after the new one.
func WithStandIn(ctx context.Context, note spec.GateNote) (_ context.Context, end func(), ok bool) {
	live, _ := ctx.Value(appKey{}).(string)
	dir := spec.AppDir(note.App)
	mount, isApp := strings.CutSuffix(live, dir)
	public, isInside := below(note.Static.Root, dir)
	frozen := path.Join(mount, honeyant.SnapshotDir, note.Snapshot, dir)
	if !isApp || !isInside {
		return nil, nil, false
	}
	if now, err := installedIn(live); err != nil || now != "" && now != note.Files {
		return nil, nil, false
	}
	if then, err := installedIn(frozen); err != nil || then != note.Files {
		return nil, nil, false
	}
	app, err := os.OpenFile(frozen, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, nil, false
	}
	top, err := OpenBeneath(app, public, unix.O_PATH|unix.O_DIRECTORY)
	if err != nil { // such as a symlink, whose target has other rules
		app.Close()
		return nil, nil, false
	}
	end = func() {
		app.Close()
		top.Close()
	}
	return context.WithValue(ctx, standInKey{}, &standIn{app, top, live, join(live, public)}), end, true
}

// installedIn waits for no FIFO that the application has put in the file's place.
func installedIn(appDir string) (sum string, _ error) {
	f, err := os.OpenFile(path.Join(appDir, manifest.StateFile), os.O_RDONLY|unix.O_NONBLOCK|unix.O_NOFOLLOW, 0)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return manifest.ReadInstalled(f)
}

func standInOf(ctx context.Context) *standIn {
	s, _ := ctx.Value(standInKey{}).(*standIn)
	return s
}

// FilesOf returns the directory in which a request finds the files of a site's root.
func FilesOf(ctx context.Context, root string) string {
	if s := standInOf(ctx); s != nil {
		return s.top.Name()
	}
	return root
}

// locate returns where the snapshot has a real path, for a call that takes no descriptor. s may be
// nil.
func (s *standIn) locate(p string) string {
	if s == nil {
		return p
	}
	if rest, isInside := below(p, s.liveApp); isInside {
		return join(s.app.Name(), rest)
	}
	return p
}

// takeOver makes a view of the live directory one of the snapshot. s may be nil.
func (s *standIn) takeOver(v *View) error {
	switch {
	case s == nil:
		return nil
	case v.top != s.liveTop: // the release has put a symlink there
		return errMoved
	}
	v.home, v.standIn = int(s.top.Fd()), s
	return nil
}

// redirect keeps a walk in the snapshot that has left the site's root by a symlink.
func (r *rules) redirect(p place) place {
	if r.standIn != nil && p.path == r.app {
		p.dir, p.name = int(r.standIn.app.Fd()), "."
	}
	return p
}
