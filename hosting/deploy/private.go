// This file decides which of a project's files visitors may get. A folder that needs a build is
// never published by a guess.

package deploy

import (
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/htaccess"
	"github.com/honeyant/honeyant/internal/private"
)

func (a *Application) choosePrivate(s *spec.AppSpec, r *source.Request) error {
	if a.Current == nil && isGuess(s) && source.NeedsBuild(r.Manifest) {
		return refusal("%s has a package.json and source code, which visitors could download. "+
			"Name its build and the result, such as --build 'npm ci && npm run build' --public dist", r.Source)
	}
	switch {
	case hasService(s.Kind) && r.Private != "":
		return refusal("--private is for static files and --php")
	case hasService(s.Kind):
	case r.Private != "":
		s.Private = r.Private
	case a.Current == nil: // a gateway of 0.8.0 hides only on request
		s.Private = source.Hide
	}
	return nil
}

// isGuess reports whether a whole folder is published only because it has an index.html.
func isGuess(s *spec.AppSpec) bool { return s.Kind == spec.StaticApp && s.Public == "" }

// ProjectMark returns a file which shows that a guess has published a project's folder, or "".
func (a *Application) ProjectMark(r *spec.ReleaseRecord) string {
	if !isGuess(&r.Spec) {
		return ""
	}
	m := a.entriesOf(r)
	for _, name := range []string{source.Dockerfile, "package.json"} {
		if has(m, name) {
			return name
		}
	}
	return ""
}

// ChangesAccessRules reports whether a release has other .htaccess files than the one before.
func (a *Application) ChangesAccessRules(r *spec.ReleaseRecord) bool {
	rulesOf := func(r *spec.ReleaseRecord) []manifest.Entry {
		return slices.DeleteFunc(a.entriesOf(r).Entries, func(e manifest.Entry) bool { return path.Base(e.Path) != htaccess.Name })
	}
	return a.Current == nil || !slices.Equal(rulesOf(a.Current), rulesOf(r))
}

// entriesOf is for warnings, so it takes a manifest that cannot be read for an empty one.
func (a *Application) entriesOf(r *spec.ReleaseRecord) *manifest.Manifest {
	tree, err := a.tree()
	if err != nil {
		return &manifest.Manifest{}
	}
	defer tree.Close()
	m, err := tree.Store.Manifest(r.Files)
	if err != nil {
		return &manifest.Manifest{}
	}
	return m
}

// MakePrivateDir makes the directory that is never served. Only its own machine may change the
// directory of a service, so a service gets it at its start.
func (a *Application) MakePrivateDir() {
	if a.Current != nil && hasService(a.Current.Spec.Kind) {
		return
	}
	tree, err := a.tree()
	if err != nil { // the trial tells of that
		return
	}
	defer tree.Close()
	if err := private.MakeDir(tree.Dir); err != nil {
		a.Changes.Warn("The application has no directory for private files: " + err.Error())
	}
}
