// This file groups ignored files into a few questions. A question's pattern matches no file that is
// sent anyway, except placeholders such as .gitkeep, so no answer removes code from the release.

package deploy

import (
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// manyFiles is the number from which files are asked for by their ending. An answer then also holds
// for later files, so a single dump is never grouped.
const manyFiles = 8

// questions groups the open files. entries are those that do not stay behind.
func questions(entries []manifest.Entry, open, ignored spec.Paths, isLive func(string) bool) (all source.Unnamed) {
	g := newGrouping(entries, open)
	var subjects []string
	subjectOf := map[string]string{}
	for _, name := range open.Sorted() {
		subject := name
		if main := spec.MainFileOf(name); open[main] {
			subject = main
		}
		for dir := path.Dir(name); ignored.Covers(dir) && !g.hasSent[dir]; dir = path.Dir(dir) {
			subject = dir
		}
		subjects, subjectOf[name] = append(subjects, subject), subject
	}
	for name := range spec.PathsOf(subjects) {
		g.inDir[path.Dir(name)]++
		g.withEnding[path.Ext(name)]++
	}
	for _, name := range open.Sorted() {
		pattern := g.pattern(subjectOf[name], open[subjectOf[name]])
		i := slices.IndexFunc(all, func(p source.IgnoredPath) bool { return p.Pattern == pattern })
		if i < 0 {
			i, all = len(all), append(all, source.IgnoredPath{Pattern: pattern})
		}
		all[i].Live = all[i].Live || isLive(name)
	}
	return all
}

// grouping knows which wider patterns would match a file that is sent.
type grouping struct {
	hasSent, hasKeeper spec.Paths      // directories
	hasDirs            spec.Paths      // those with a directory that has no open file
	sentEndings        map[string]bool // as ".js", and by the top directory as "src/.js"
	inDir, withEnding  map[string]int  // the numbers of questions
}

func newGrouping(entries []manifest.Entry, open spec.Paths) *grouping {
	g := &grouping{
		hasSent: spec.Paths{}, hasKeeper: spec.Paths{}, hasDirs: spec.Paths{},
		sentEndings: map[string]bool{}, inDir: map[string]int{}, withEnding: map[string]int{},
	}
	hasOpen := spec.Paths{}
	for name := range open {
		markParents(hasOpen, name)
	}
	for _, e := range entries {
		switch {
		case open[e.Path]:
			continue
		case e.IsDir():
			g.hasDirs[path.Dir(e.Path)] = g.hasDirs[path.Dir(e.Path)] || !hasOpen[e.Path]
		case source.IsPlaceholder(e.Path):
			g.hasKeeper[path.Dir(e.Path)] = true
		default:
			markParents(g.hasSent, e.Path)
		}
		g.sentEndings[path.Ext(e.Path)] = true
		g.sentEndings[topOf(e.Path)+"/"+path.Ext(e.Path)] = true
	}
	return g
}

func topOf(name string) string {
	for path.Dir(name) != "." {
		name = path.Dir(name)
	}
	return name
}

func (g *grouping) pattern(name string, isFile bool) string {
	dir, ending := path.Dir(name), path.Ext(name)
	isCommon := isFile && ending != "" && g.withEnding[ending] >= manyFiles
	anyName := "*" + source.Literal(ending)[1:]
	switch {
	case dir != "." && !g.hasSent[dir] && !g.hasDirs[dir] && (g.hasKeeper[dir] || g.inDir[dir] > 1):
		return source.Literal(dir) + "/*"
	case isCommon && !g.sentEndings[ending]:
		return anyName
	case isCommon && dir != "." && !g.sentEndings[topOf(name)+"/"+ending]:
		return source.Literal(topOf(name)) + "/**/" + anyName
	}
	return source.Literal(name)
}

// checkNamed refuses a deploy while a person has yet to decide on a path.
func (a picker) checkNamed(s *spec.AppSpec, r *source.Request) error {
	unnamed := a.unnamed
	if a.takesLocalDotEnv(s, r) {
		unnamed = append(source.Unnamed{{Pattern: source.Literal(source.EnvFile)}}, unnamed...)
	}
	switch {
	case len(unnamed) == 0:
		return nil
	case len(a.exclusions)+len(unnamed) > maxChoices:
		var patterns []string
		for _, p := range unnamed {
			patterns = append(patterns, p.Pattern)
		}
		return refusal("git ignores these paths:%s\nNothing was changed. Name them in %s, as in a .gitignore: PATTERN leaves a path out, and !PATTERN sends it",
			listPaths(patterns), manifest.IgnoreFile)
	}
	return refusal("%w", unnamed)
}

// takesLocalDotEnv reports whether an ignored .env would first go live without being asked for, as
// that of a Compose project does.
func (a picker) takesLocalDotEnv(s *spec.AppSpec, r *source.Request) bool {
	if a.dotEnv == nil || s.Kind != spec.ComposeApp || r.KeepDotEnv != nil || a.excluded.Spells(source.EnvFile) {
		return false
	}
	file := manifest.Entry{Path: source.EnvFile, Sum: "any"}
	return r.Checkout.Git.Ignored([]manifest.Entry{file})[file.Path] && !livePaths(a.Application)[file.Path]
}

// livePaths returns those of the current release, as far as its list can be read.
func livePaths(a *Application) spec.Paths {
	all := spec.Paths{}
	tree, err := a.tree()
	if err != nil {
		return all
	}
	defer tree.Close()
	if m := a.currentManifest(tree); m != nil {
		for _, e := range m.Entries {
			all[e.Path] = true
		}
	}
	return all
}
