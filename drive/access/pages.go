// This file applies the rules of package private to a site, and limits where an application's
// symlinks may lead. Both go by real paths, so no symlink reaches a hidden file.

package access

import (
	"context"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/private"
)

type (
	publishKey struct{}
	isNewKey   struct{}
	appKey     struct{}
)

// errLeavesApp stands for ErrLeadsOut, whose advice an application cannot follow.
const errLeavesApp = VisitorError("a symlink leads out of the application's directory; keep those files inside the application")

// Publish returns a context in which a Site also serves some paths, whatever they hold.
func Publish(ctx context.Context, paths []string) context.Context {
	earlier, _ := ctx.Value(publishKey{}).([]string)
	return context.WithValue(ctx, publishKey{}, slices.Concat(earlier, paths))
}

// IsNew reports whether a path in an application's directory has certainly come with no release.
type IsNew func(appDir, name string) bool

// WithUploads returns a context in which a Site serves the uploads of an application.
func WithUploads(ctx context.Context, isNew IsNew) context.Context {
	return context.WithValue(ctx, isNewKey{}, isNew)
}

// siteRule returns what a request's route has said about the files of its site.
func (r *rules) siteRule(ctx context.Context) private.Rule {
	rule := private.Rule{RunsPHP: RunsPHP(ctx), ServesSource: r.PHP}
	rule.Published, _ = ctx.Value(publishKey{}).([]string)
	if isNew, _ := ctx.Value(isNewKey{}).(IsNew); isNew != nil && r.app != "" {
		rule.IsNew = func(name string) bool {
			inApp, inside := below(path.Join(r.top, name), r.app)
			return inside && isNew(r.app, inApp)
		}
	}
	return rule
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

// inSite returns a real path as a private.Rule takes it.
func (r *rules) inSite(p string) string {
	rest, _ := filepath.Rel(r.top, p) // both are absolute
	return rest
}

// isBehindLink reports whether p is in a part of an application that only a symlink reaches.
// Secrets there stay hidden, since nobody has chosen to publish them.
func (r *rules) isBehindLink(p string) bool { return r.app != "" && !within(p, r.top) }

// hidesDot judges a path whose last name begins with a dot.
func (r *rules) hidesDot(p string) bool {
	return r.isBehindLink(p) || r.pages && r.site.HidesName(r.inSite(p))
}

// hidesFile judges a regular file with the real path p, which was opened as name. If f is nil, only
// the names count.
func (r *rules) hidesFile(name, p string, f io.ReaderAt) (bool, error) {
	if !r.pages || name == "." { // a site whose root is a file has named it
		return false, nil
	}
	actual := r.inSite(p)
	published := r.site.Publishes(actual) || name != actual && r.publishesThroughLink(name, p)
	switch {
	case published && r.isBehindLink(p):
		return private.IsSecret(p, f)
	case published:
		return false, nil
	case path.Base(name) != path.Base(p) && private.ByName(name):
		return true, nil
	}
	return r.site.Hides(actual, f)
}

// publishesThroughLink reports whether a published path is itself a symlink that leads to p, or to
// a directory above p. A symlink inside a published directory publishes nothing.
func (r *rules) publishesThroughLink(name, p string) bool {
	return slices.ContainsFunc(r.site.Published, func(published string) bool {
		if !private.Covers(published, name) {
			return false
		}
		target, err := filepath.EvalSymlinks(r.standIn.locate(join(r.top, published)))
		return err == nil && (within(p, target) || within(r.standIn.locate(p), target))
	})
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
	patterns := []string{spec.AppDir("*")}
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
