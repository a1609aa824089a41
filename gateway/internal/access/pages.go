// A site may hide its private files, and an application's symlinks may leave the directory that its
// site serves. Invariant: both go by real paths, so no symlink leads to a private file.

package access

import (
	"context"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/private"
	"github.com/honeyant/honeyant/internal/hosting"
)

type (
	hidePrivateKey struct{}
	appKey         struct{}
)

// errLeavesApp stands for ErrLeadsOut, whose advice an application cannot follow.
const errLeavesApp = Refusal("a symlink leads out of the application's directory; keep those files inside the application")

// HidePrivate returns a context in which a Site has no private files.
func HidePrivate(ctx context.Context) context.Context {
	return context.WithValue(ctx, hidePrivateKey{}, true)
}

// InApp returns a context in which symlinks may lead anywhere in an application's directory, for
// reading. dir is a real path.
func InApp(ctx context.Context, dir string) context.Context {
	return context.WithValue(ctx, appKey{}, dir)
}

// appAround returns the directory of InApp if a served directory lies in it, or "".
func appAround(ctx context.Context, top string) string {
	dir, _ := ctx.Value(appKey{}).(string)
	if dir == "" || !within(top, dir) {
		return ""
	}
	return dir
}

// LeadsOut returns what a visitor is told of ErrLeadsOut.
func LeadsOut(ctx context.Context) error {
	if ctx.Value(appKey{}) != nil {
		return errLeavesApp
	}
	return ErrLeadsOut
}

// guards reports whether the rule for private files holds at a path. It always does in the parts of
// an application that only a symlink reaches, since nobody has chosen to publish those.
func (r *rules) guards(p string) bool {
	return r.hidesPrivate || r.app != "" && !within(p, r.top)
}

// isPrivateFile judges a regular file with the real path p, which was opened as name.
func (r *rules) isPrivateFile(name, p string, f fs.File) (bool, error) {
	contents, readable := f.(io.ReaderAt)
	switch {
	case !r.guards(p):
		return false, nil
	case path.Base(name) != path.Base(p) && private.ByName(name):
		return true, nil
	case !readable:
		return private.ByName(p), nil
	}
	return private.IsFile(p, contents)
}

// isAppsOwn reports whether p is the private directory of an application, or its copy in a snapshot
// of any directory above. It needs no definition, so it holds after `app rm` too.
func (s *secrets) isAppsOwn(p string) bool {
	if path.Base(p) != private.Dir {
		return false
	}
	inVolume, ok := below(s.unmount(p), volumePoint)
	if !ok {
		return false
	}
	patterns := []string{hosting.AppDir("*")}
	dir := path.Dir("/" + inVolume)
	_, snapshot, frozen := strings.Cut(dir, "/"+honeyant.SnapshotDir+"/")
	if frozen {
		_, rest, _ := strings.Cut(snapshot, "/")
		dir, patterns = "/"+rest, append(patterns, "/*")
	}
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, dir) // the patterns are valid
		return matches
	})
}
