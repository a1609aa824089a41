// A working directory is no finished release. It has what a person wants left out, and a fresh
// clone lacks what git ignores.
//
// Invariant: a file of the release before is dropped only if its absence is a wish.

package rollout

import (
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/host/manifest"
)

// builtDirs are made anew by a tool, so a new one takes the place of the old one.
var builtDirs = append([]string{".next", ".nuxt", ".output", ".venv", "venv", "target"}, outputDirs...)

// gathering makes a release's manifest of a directory and the release before.
type gathering struct {
	offered  []manifest.Entry // the directory's
	before   *manifest.Manifest
	git      manifest.Git
	excluded manifest.Patterns
	code     manifest.Paths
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
func (g *gathering) ignoredBefore() manifest.Paths {
	roots := manifest.PathsOf(g.before.Ignored)
	for name := range g.git.Ignored(g.before.Entries) {
		if !roots.Covers(name) {
			roots[name] = true
		}
	}
	return roots
}

// staying returns a test for the entries of the release before.
func (g *gathering) staying(wasIgnored manifest.Paths) func(name string) bool {
	inherited := manifest.PathsOf(g.before.Inherited)
	leftovers := manifest.Leftovers.Roots(g.before.Entries)
	excluded := g.excluded.Roots(g.before.Entries)
	renewed := g.renewed(wasIgnored, inherited)
	return func(name string) bool {
		root := wasIgnored.Above(name)
		switch {
		case g.code.Covers(name) || leftovers.Covers(name):
			return false
		case name == manifest.EnvFile:
			return g.lacksDotEnv
		case excluded.Covers(name):
			return true
		case renewed[root] && isBuilt(root):
			return false
		}
		return inherited[name] || root != "" && !renewed[root]
	}
}

// renewed returns the ignored paths of which the directory has a later state. One with only other
// files is no such state: it may have the uploads of a local test.
func (g *gathering) renewed(wasIgnored, inherited manifest.Paths) manifest.Paths {
	had := manifest.Paths{}
	for _, e := range g.before.Entries {
		had[e.Path] = !e.IsDir() && !inherited[e.Path]
	}
	renewed := manifest.Paths{}
	for _, e := range g.offered {
		root := wasIgnored.Above(e.Path)
		if root != "" && !e.IsDir() && (had[e.Path] || isBuilt(root)) {
			renewed[root] = true
		}
	}
	return renewed
}

func isBuilt(root string) bool {
	return manifest.IsPackage(root) || slices.Contains(builtDirs, path.Base(root))
}

// inherit gives m the entries of another manifest that it lacks and that stay, with their parents.
// It returns the paths of those entries.
func inherit(m, from *manifest.Manifest, stays func(name string) bool) (inherited []string) {
	isDir := map[string]bool{".": true}
	for _, e := range m.Entries {
		isDir[e.Path] = e.IsDir()
	}
	needed := manifest.Paths{}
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
		if stays(e.Path) {
			inherited = append(inherited, e.Path)
		}
	}
	manifest.Sort(m.Entries)
	return inherited
}

// leaveData makes m say about the live data what the release before has said. So nothing of them is
// sent, and a local test is no reason for a release.
func leaveData(m, before *manifest.Manifest, data manifest.Paths) {
	drop(m, data)
	if before != nil {
		inherit(m, before, data.Holds)
	}
}

func drop(m *manifest.Manifest, paths manifest.Paths) {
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
		lines = slices.DeleteFunc(lines, func(l string) bool { return l == line || l == earlier })
		if !takesBack || !known {
			lines = append(lines, line)
		}
	}
	return lines
}
