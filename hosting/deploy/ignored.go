// This file classifies the files that git ignores. Dependencies, builds, the program and named
// paths are sent. Local settings, caches and logs stay behind. The person is asked about the rest.

package deploy

import (
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

var (
	// generatedPaths are what package managers and builds make, beside builtDirs.
	generatedPaths, _ = source.ParsePatterns(".", strings.Fields(`bower_components/ .yarn/ .pnp.* *.egg-info/ _build/ /deps/
		.svelte-kit/ .astro/ next-env.d.ts staticfiles/ **/public/assets/ **/public/bundles/ **/public/packs/ **/public/vite/
		**/public/mix-manifest.json **/app/assets/builds/ **/bootstrap/ssr/`)...)

	// programEndings tell a command's program from its other arguments, such as its settings.
	programEndings = append([]string{".jar", ".war", ".dll", ".phar", ".pyz", ".wasm"}, codeEndings...)
)

// entryAction is what a deploy does with an entry of the directory.
type entryAction int

const (
	sent entryAction = iota
	leftBehind
	undecided
)

// sorter decides the fates of a directory's entries.
type sorter struct {
	entries  []manifest.Entry
	patterns source.Patterns // those that begin with "!" name a path
	roles    spec.Paths      // of --data and --code
	isLive   func(name string) bool

	ignored, local spec.Paths
	inGit          spec.Paths // the directories in which git has more than placeholders
	needed         spec.Paths // with all that is in them
	scratch        spec.Paths
}

// newSorter takes the directory that a site serves, and the words of the application's commands.
func newSorter(c *choices, git source.Git, public string, words []string) *sorter {
	s := &sorter{
		entries: c.offered, patterns: c.excluded, roles: spec.PathsOf(slices.Concat(c.roles.Data, c.roles.Code)),
		ignored: git.Ignored(c.offered), local: git.LocalSettings(c.offered),
		inGit: spec.Paths{}, needed: spec.Paths{}, scratch: spec.Paths{},
	}
	for _, e := range s.entries {
		if !e.IsDir() && !s.ignored.Covers(e.Path) && !source.IsPlaceholder(e.Path) {
			markParents(s.inGit, e.Path)
		}
	}
	for _, e := range s.entries {
		s.classify(e, public, words)
	}
	return s
}

func markParents(dirs spec.Paths, name string) {
	for name != "." && !dirs[path.Dir(name)] {
		name = path.Dir(name)
		dirs[name] = true
	}
}

// classify sees each directory before its entries.
func (s *sorter) classify(e manifest.Entry, public string, words []string) {
	root := s.ignored.Above(e.Path)
	isWhole := root == "" || root == e.Path // a vendor directory in a backup is no dependency
	switch {
	case s.patterns.Names(e.Path, e.IsDir()), isWhole && s.isGenerated(e), e.Path == public && !s.inGit[public]:
		s.needed[e.Path] = true
	case root == "":
	case path.Base(e.Path) == "pyvenv.cfg" && path.Dir(e.Path) == root:
		s.needed[root] = true
	case isProgram(e, words):
		s.needed[e.Path] = true
		s.needed[root] = s.needed[root] || !s.scratch[root] // it is the build's output, such as bin/
	case s.needed.Covers(e.Path):
	case source.ScratchPlaces.Match(e.Path, e.IsDir()), source.Litter.Match(e.Path, e.IsDir()):
		s.scratch[e.Path] = true
	}
}

func (s *sorter) isGenerated(e manifest.Entry) bool {
	base := path.Base(e.Path)
	switch {
	case spec.IsPackagePath(base):
		return true
	case s.inGit[e.Path]: // such as a public/ with the index.php, or a build/ with scripts
		return false
	case e.Target != "" && strings.HasSuffix("/"+e.Path, "/public/storage"): // Laravel's link to its uploads
		return true
	}
	return slices.Contains(builtDirs, base) && e.Sum == "" || generatedPaths.Match(e.Path, e.Sum == "")
}

func isProgram(e manifest.Entry, words []string) bool {
	isRunnable := e.Target != "" || e.Mode&0o100 != 0 || slices.Contains(programEndings, path.Ext(e.Path))
	isProject := e.Path == source.Procfile || source.IsComposeFile(e.Path)
	return !e.IsDir() && (isProject || isRunnable && slices.Contains(words, e.Path))
}

func (s *sorter) fateOf(e manifest.Entry) entryAction {
	main := spec.MainFileOf(e.Path)
	switch {
	case s.local[e.Path]:
		return s.fateOfSetting(e.Path)
	case !s.ignored.Covers(e.Path), s.needed.Holds(e.Path), s.roles.Holds(e.Path):
		return sent
	case !s.inGit["."]: // git has nothing here, so all of it is a build
		return sent
	case e.IsDir() && s.scratch.Covers(e.Path) && !source.ScratchPlaces.Match(e.Path, true):
		return leftBehind
	case e.IsDir():
		return sent
	case s.scratch.Covers(e.Path), main != e.Path && s.patterns.Match(main, false):
		return leftBehind
	}
	return undecided
}

// fateOfSetting takes no live file away unasked that may have been written for production.
func (s *sorter) fateOfSetting(name string) entryAction {
	switch {
	case s.patterns.Spells(name), s.roles[name]:
		return sent
	case (isForProduction(name) || source.IsOverride(path.Base(name)) && !s.ignored.Covers(name)) && s.isLive(name):
		return undecided
	}
	return leftBehind
}

func isForProduction(name string) bool {
	return strings.HasPrefix(path.Base(name), ".env.prod") || strings.HasPrefix(path.Base(name), ".env.stag")
}

// sort returns the topmost entries that stay behind, and the files that a person must decide on.
func (s *sorter) sort() (left, open spec.Paths) {
	holders := spec.Paths{}
	for name, isNeeded := range s.needed {
		if isNeeded {
			markParents(holders, name)
		}
	}
	for name := range s.roles {
		markParents(holders, name)
	}
	left, open = spec.Paths{}, spec.Paths{}
	for _, e := range s.entries {
		if left.Covers(e.Path) || holders[e.Path] {
			continue
		}
		switch s.fateOf(e) {
		case leftBehind:
			left[e.Path] = true
		case undecided:
			open[e.Path] = true
		}
	}
	return left, open
}

// commandWords returns the words of all that the application runs, each as a path.
func commandWords(s spec.AppSpec, r *source.Request) []string {
	lines := slices.Concat(r.Command, []string{string(r.Checkout.Procfile), s.Migration.Line})
	if len(r.Command) == 0 {
		lines = append(lines, s.Command...)
	}
	if r.Migrate != nil {
		lines = append(lines, *r.Migrate)
	}
	for _, workers := range []map[string]string{s.Workers, r.Workers} {
		for _, line := range workers {
			lines = append(lines, line)
		}
	}
	words := strings.FieldsFunc(strings.Join(lines, " "), func(c rune) bool { return strings.ContainsRune(" \t\r\n'\";&|():", c) })
	for i, word := range words {
		words[i] = path.Clean(word)
	}
	return words
}
