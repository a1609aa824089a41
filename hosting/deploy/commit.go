// This file keeps a release true to the commit that it names. The live files that git ignores
// stay, as they do for a fresh clone, but no build from a working directory does.

package deploy

import (
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/shell"
)

// gatherFor returns the manifest of a request. Without a build of its own, a commit may need the
// earlier builds, so a person decides on those.
func gatherFor(a *Application, g *gathering, s *spec.AppSpec, r *source.Request) (*manifest.Manifest, error) {
	if r.Commit == "" {
		return g.gather(), nil
	}
	if err := a.needLevel(feature.Commits, "--commit"); err != nil {
		return nil, err
	}
	if a.Current != nil && a.Current.Commit != "" { // it lists what it has inherited, and all else was tracked
		g.git.Rules = nil
	}
	m := g.gather()
	data := a.roles.DataPaths()
	builds := slices.DeleteFunc(slices.Clone(m.Inherited), func(name string) bool {
		e, _ := m.Find(name)
		isBuild := spec.IsPackagePath(name) || e.IsDir() && slices.Contains(builtDirs, path.Base(name)) || generatedPaths.Match(name, e.IsDir())
		return !isBuild || data.Covers(name)
	})
	if len(builds) == 0 {
		return m, nil
	}
	var flags string
	for _, name := range builds {
		g.code[name] = true
		flags += " --code " + shell.Word(name)
	}
	if s.HasBuild() {
		return g.gather(), nil
	}
	return nil, refusal("nothing was changed. The live release has these builds from a working directory, and the commit lacks them:%s\n"+
		"To make them in the colony, add --build LINE. To remove them, add%s", listPaths(printable(builds)), flags)
}

// keepCommit names the commit of a release that changes only flags or variables.
func keepCommit(current, next *spec.ReleaseRecord) {
	if next.Commit == "" && current != nil && next.Files == current.Files {
		next.Commit = current.Commit
	}
}
