// This file chooses a release's build, and what a deploy leaves to it. Dependencies and build
// output that git ignores are neither sent nor inherited, since the build makes them anew.

package deploy

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// maxBuild keeps a release's record small.
const maxBuild = 2000

// buildStep matches the usual commands that make files of a release, not changes of its data.
var buildStep = lazyregexp.New(`collectstatic|assets:precompile|artisan (optimize|(config|route|view|event):cache)\b|cache:warmup|(npm|pnpm|yarn)( run)? build\b`)

// buildLine returns that of the next release. Static files that become another kind begin anew.
func buildLine(before *spec.AppSpec, r *source.Request) string {
	switch {
	case r.Build != nil:
		return strings.TrimSpace(*r.Build)
	case before.Kind == spec.StaticApp && namedKind(r) != "":
		return ""
	}
	return before.Build
}

// checkBuild judges a spec whose kind is known.
func checkBuild(s *spec.AppSpec) error {
	switch {
	case !s.HasBuild():
		return nil
	case s.Kind == spec.ComposeApp:
		return refusal("containers are built by their Dockerfile; leave --build out. If the directory is to run otherwise, say how: --public DIRECTORY, --php or -- COMMAND")
	case isGuess(s):
		return refusal("say what the build makes: --public DIRECTORY for static files, such as --public dist. For a program, add -- COMMAND or --php")
	case len(s.Build) > maxBuild:
		return refusal("--build takes %d bytes at most; put the commands into a script", maxBuild)
	case strings.ContainsRune(s.Build, 0):
		return refusal("--build cannot hold a NUL character")
	}
	return nil
}

// settleBuild follows the choice of the variables, which static files have only for their build.
func settleBuild(a *Application, next *spec.ReleaseRecord, r *source.Request) error {
	tellOfBuildingMigration(a, &next.Spec)
	if next.Spec.HasBuild() {
		return a.needLevel(feature.Builds, "--build")
	}
	if next.Spec.Kind == spec.StaticApp && len(next.Env) > 0 && len(r.Env) == 0 {
		a.notice("Without a build, static files have no use for variables. This release drops %s.", someOf(slices.Sorted(maps.Keys(next.Env))))
		next.Env = map[string]string{}
	}
	return nil
}

func tellOfBuildingMigration(a *Application, s *spec.AppSpec) {
	if step := buildStep.FindString(s.Migration.Line); step != "" && s.Kind != spec.ComposeApp {
		a.notice("The migration runs %s, whose files follow neither a rollback nor a changed variable. Move that step to --build; see: honeyant help guides/build", step)
	}
}

// tellOfMigratedFiles is for a rollback, which runs no migration and undoes none.
func tellOfMigratedFiles(a *Application, next *spec.ReleaseRecord) {
	if a.Current.Spec.Migration.Line != "" && next.Spec.Kind != spec.ComposeApp && next.Files != a.Current.Files {
		a.Say("What later migrations have written stays, including any files that they have built. A rollback brings back only the files of --build.")
	}
}

// leaveToBuild takes from the offered entries what the build is to make, and notes the same of the
// live release.
func (a picker) leaveToBuild(r *source.Request) {
	a.toBuild = spec.Paths{}
	before := a.present()
	if buildLine(&before, r) == "" {
		return
	}
	public, git := cmp.Or(r.Public, before.Public), r.Checkout.Git
	a.toBuild = a.generatedAmong(a.offered, git.Ignored(a.offered), public)
	a.offered = without(a.offered, a.toBuild)
	if a.Current == nil {
		return
	}
	live := a.entriesOf(a.Current).Unbuilt()
	ignored := git.Ignored(live.Entries)
	maps.Copy(ignored, spec.PathsOf(live.Ignored))
	for name := range a.generatedAmong(live.Entries, ignored, public) {
		if !slices.ContainsFunc(a.offered, func(e manifest.Entry) bool { return e.Path == name }) {
			a.toBuild[name] = true
		}
	}
}

// generatedAmong returns the ignored directories and files that a tool makes, unless a person has
// named one, or anything in it.
func (a picker) generatedAmong(entries []manifest.Entry, ignored spec.Paths, public string) spec.Paths {
	found, named := spec.Paths{}, spec.Paths{}
	roles, tools := spec.PathsOf(slices.Concat(a.roles.Data, a.roles.Code)), &sorter{}
	hasGit := false
	for _, e := range entries {
		root := ignored.Above(e.Path)
		hasGit = hasGit || root == "" && !e.IsDir()
		switch {
		case root == "":
		case roles.Covers(e.Path), a.excluded.Names(e.Path, e.IsDir()):
			named[root] = true
		case e.Path == root && e.Target == "" && (root == public || tools.isGenerated(e)), e.Path == root+"/pyvenv.cfg":
			found[root] = true
		}
	}
	for name := range roles {
		markParents(named, name)
	}
	maps.DeleteFunc(found, func(root string, _ bool) bool { return named[root] || !hasGit })
	return found
}

// addDataDirs gives the sources the directories of the data, without files. The build sees no live
// data, and a framework may not start without those directories.
func (c *choices) addDataDirs(m *manifest.Manifest) {
	missing := spec.PathsOf(slices.DeleteFunc(slices.Clone(c.roles.Data), func(name string) bool { return has(m, name) }))
	dirs := &manifest.Manifest{Entries: slices.DeleteFunc(slices.Clone(c.offered), func(e manifest.Entry) bool { return !e.IsDir() })}
	m.Entries = slices.Clone(m.Entries)
	inherit(m, dirs, missing.Covers)
}

// expectBuild returns what the build would make of some sources if it did as the last one has. So a
// preview does not count the built files as removed.
func (c *choices) expectBuild(sources, live *manifest.Manifest) *manifest.Manifest {
	if live == nil {
		return sources
	}
	wasSource, result := map[manifest.Entry]bool{}, map[string]manifest.Entry{}
	for _, e := range live.Sources {
		wasSource[e] = true
	}
	for _, e := range live.Entries {
		result[e.Path] = e
	}
	var entries []manifest.Entry
	for _, e := range sources.Entries {
		switch now, stays := result[e.Path]; {
		case e.IsDir() || !wasSource[e]:
			entries = append(entries, e)
		case stays:
			entries = append(entries, now)
		}
	}
	expected, built := sources.WithBuild(entries), live.Built()
	inherit(expected, live, func(name string) bool { return built[name] || c.toBuild.Covers(name) })
	return expected
}

// isServed reports whether a path is the directory that a site serves, is in it, or leads to it.
func isServed(name, public string) bool {
	return path.Clean(public) == "." || spec.Paths{public: true}.Covers(name) || strings.HasPrefix(public, name+"/")
}
