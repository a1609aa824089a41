// This file combines a working directory with the previous release, since a fresh clone lacks what
// git ignores. A previous file is dropped only if it is missing on purpose.

package deploy

import (
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// builtDirs are made anew by a tool, so a new one takes the place of the old one.
var builtDirs = append([]string{".next", ".nuxt", ".output", ".venv", "venv", "target"}, outputDirs...)

// gathering makes a release's manifest of a directory and the release before.
type gathering struct {
	offered  []manifest.Entry // the directory's
	before   *manifest.Manifest
	git      source.Git
	excluded source.Patterns
	fresh    source.Patterns // the exclusions that this deploy adds
	left     spec.Paths      // what the directory has, and keeps to itself
	toBuild  spec.Paths
	code     spec.Paths
	// lacksDotEnv says that the application wants its .env, and that the directory has none.
	lacksDotEnv bool
}

// gather returns the manifest. Its Inherited has the files that stay without being offered.
func (g *gathering) gather() *manifest.Manifest {
	m := &manifest.Manifest{Entries: slices.Clone(g.offered)}
	ignored := g.git.Ignored(g.offered)
	if g.before != nil {
		wasIgnored := g.ignoredBefore()
		m.Inherited = inherit(m, g.before, g.staying(wasIgnored))
		for _, name := range m.Inherited {
			if root := wasIgnored.Above(name); root != "" {
				ignored[root] = true
			}
		}
	}
	m.Ignored = ignored.Sorted()
	return m
}

// ignoredBefore also asks the present rules, since a release of 0.7.0 has no list.
func (g *gathering) ignoredBefore() spec.Paths {
	roots := spec.PathsOf(g.before.Ignored)
	for name := range g.git.Ignored(g.before.Entries) {
		if !roots.Covers(name) {
			roots[name] = true
		}
	}
	return roots
}

// staying returns a test for the entries of the release before.
func (g *gathering) staying(wasIgnored spec.Paths) func(name string) bool {
	inherited := spec.PathsOf(g.before.Inherited)
	leftovers := source.Leftovers.Roots(g.before.Entries)
	excluded := g.excluded.Roots(g.before.Entries)
	fresh := g.fresh.Roots(g.before.Entries)
	local := g.git.LocalSettings(g.before.Entries)
	rebuilt := g.rebuilt(wasIgnored)
	renewed := g.renewed(inherited)
	return func(name string) bool {
		root := wasIgnored.Above(name)
		switch {
		case g.code.Covers(name), leftovers.Covers(name), g.left.Covers(name), g.toBuild.Covers(name), fresh.Covers(name):
			return false
		case local[name] && !g.excluded.Spells(name) && !isForProduction(name):
			return false
		case name == source.EnvFile && !g.lacksDotEnv:
			return false
		case excluded.Covers(name): // a deploy has kept it before, and the application may rely on it
			return inherited.Covers(name)
		case name == source.EnvFile:
			return true
		case rebuilt[root]:
			return false
		}
		return inherited.Covers(name) || root == name || root != "" && !renewed[name]
	}
}

// rebuilt returns the ignored paths that a tool makes, and that the directory has.
func (g *gathering) rebuilt(wasIgnored spec.Paths) spec.Paths {
	roots := spec.Paths{}
	for _, e := range g.offered {
		if root := wasIgnored.Above(e.Path); root != "" && !e.IsDir() && isBuilt(root) {
			roots[root] = true
		}
	}
	return roots
}

// renewed returns the earlier files that were deleted from a directory which still has most others.
// One with few of them is another directory: it may have the uploads of a local test.
func (g *gathering) renewed(inherited spec.Paths) spec.Paths {
	offered, balance := manifest.CatalogOf(g.offered), map[string]int{}
	var files []string
	for _, e := range g.before.Entries {
		if e.IsDir() || inherited.Covers(e.Path) {
			continue
		}
		if _, has := offered.Find(e.Path); has {
			balance[path.Dir(e.Path)]++
		} else {
			balance[path.Dir(e.Path)]--
			files = append(files, e.Path)
		}
	}
	return spec.PathsOf(slices.DeleteFunc(files, func(name string) bool { return balance[path.Dir(name)] <= 0 }))
}

func isBuilt(root string) bool {
	return spec.IsPackagePath(root) || slices.Contains(builtDirs, path.Base(root))
}

// inherit gives m the entries of another manifest that it lacks and that stay, with their parents.
// It returns the topmost of those entries.
func inherit(m, from *manifest.Manifest, stays func(name string) bool) []string {
	inherited := spec.Paths{}
	isDir := map[string]bool{".": true}
	for _, e := range m.Entries {
		isDir[e.Path] = e.IsDir()
	}
	needed := spec.Paths{}
	for _, e := range slices.Backward(from.Entries) {
		if needed[e.Path] || stays(e.Path) {
			needed[e.Path], needed[path.Dir(e.Path)] = true, true
		}
	}
	for _, e := range from.Entries {
		if _, has := isDir[e.Path]; has || !needed[e.Path] || !isDir[path.Dir(e.Path)] {
			continue
		}
		m.Entries = append(m.Entries, e)
		isDir[e.Path] = e.IsDir()
		if stays(e.Path) && !inherited.Covers(e.Path) {
			inherited[e.Path] = true
		}
	}
	manifest.SortEntries(m.Entries)
	return inherited.Sorted()
}

// leaveData makes m say about the live data what the release before has said. So nothing of them is
// sent, and a local test is no reason for a release.
func leaveData(m, before *manifest.Manifest, data spec.Paths) {
	drop(m, data)
	if before != nil {
		inherit(m, before, data.Holds)
	}
}

func drop(m *manifest.Manifest, paths spec.Paths) {
	m.Entries = slices.DeleteFunc(m.Entries, func(e manifest.Entry) bool { return paths.Holds(e.Path) })
	m.Ignored = slices.DeleteFunc(m.Ignored, paths.Holds)
	m.Inherited = slices.DeleteFunc(m.Inherited, paths.Holds)
}

// withExclusions returns the remembered lines with further ones. "!LINE" takes a line back.
func withExclusions(lines, further []string) []string {
	lines = slices.Clone(lines)
	for _, line := range further {
		earlier, takesBack := strings.CutPrefix(line, "!")
		known := slices.Contains(lines, earlier)
		lines = slices.DeleteFunc(lines, func(l string) bool { return l == line || l == earlier || l == "!"+line })
		if !takesBack || !known {
			lines = append(lines, line)
		}
	}
	return lines
}

// withInclusions returns the lines with one that begins with "!" for each further pattern.
func withInclusions(lines, further []string) []string {
	for _, line := range further {
		lines = slices.DeleteFunc(lines, func(l string) bool { return l == line || l == "!"+line })
		lines = append(lines, "!"+line)
	}
	return lines
}
