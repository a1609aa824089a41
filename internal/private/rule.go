// This file defines the rule for what a static or PHP site serves. The zero Rule is the strictest
// for a static site, and no Rule serves a name in Always.

package private

import (
	"io"
	"path"
	"slices"
	"strings"
)

// All is the path that publishes a whole site.
const All = "."

// Rule is what is known of one site. Its paths begin at the served directory. The path of a file
// that a symlink reaches outside that directory begins with "../".
type Rule struct {
	Published    []string
	RunsPHP      bool
	ServesSource bool // of PHP

	// IsNew reports whether a file has certainly come with no release. It is nil for a site that
	// has no releases.
	IsNew func(p string) bool
}

// Covers reports whether p is the published path, or lies in it.
func Covers(published, p string) bool {
	return published == All || p == published || strings.HasPrefix(p, published+"/")
}

// Publishes reports whether a person has named a path, or a directory above it.
func (r Rule) Publishes(p string) bool {
	return slices.ContainsFunc(r.Published, func(published string) bool { return Covers(published, p) })
}

// HidesName reports whether a file or directory is hidden because its path has a name with a dot.
func (r Rule) HidesName(p string) bool {
	leadsOn := func(published string) bool { return Covers(p, published) }
	return HasDot(p) && (IsAlwaysHidden(p) || !r.Publishes(p) && !slices.ContainsFunc(r.Published, leadsOn))
}

// Hides judges a regular file. If f is nil, only the name counts.
func (r Rule) Hides(p string, f io.ReaderAt) (bool, error) {
	switch {
	case r.HidesName(p):
		return true, nil
	case r.Publishes(p), isAsset(p):
		return false, nil
	}
	served, err := r.serves(p, f)
	if !served || err != nil {
		return true, err
	}
	return IsSecret(p, f)
}

func (r Rule) serves(p string, f io.ReaderAt) (bool, error) {
	inside := p
	for strings.HasPrefix(inside, "../") {
		inside = inside[len("../"):]
	}
	switch {
	case IsPHPName(path.Base(p)):
		return r.ServesSource, nil
	case InUploadFolder(inside):
		return true, nil
	}
	served, err := isContent(inside, f, r.RunsPHP)
	if served || err != nil {
		return served, err
	}
	return r.IsNew != nil && MayBeUpload(inside) && r.IsNew(p), nil
}

// IsSecret reports whether a file is a dump, a key or a database. f may be nil, as for Hides.
func IsSecret(p string, f io.ReaderAt) (bool, error) {
	if f == nil {
		return ByName(p), nil
	}
	return IsFile(p, f)
}
