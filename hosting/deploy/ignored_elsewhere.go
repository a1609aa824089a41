// This file keeps one checkout's ignored files, such as wp-config.php, from replacing those of
// another. A deploy from another directory adds or changes such a file only if it names it.

package deploy

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/shell"
)

// directoryID stands for a path in a manifest, which the application can read.
func directoryID(dir string) string { return textEntry([]byte(dir)).Sum[:16] }

// guardIgnored refuses the ignored files of another directory, or leaves the live ones in place.
func (a picker) guardIgnored(s *spec.AppSpec, r *source.Request) error {
	a.ignoredFrom = directoryID(r.Source)
	tree, err := a.tree()
	if err != nil { // the application is new
		return nil
	}
	defer tree.Close()
	live := a.currentManifest(tree)
	if live == nil {
		return nil
	}
	owner := cmp.Or(live.IgnoredFrom, directoryID(a.App.Source))
	if owner == a.ignoredFrom {
		return nil
	}
	differing, err := a.differingIgnored(tree, live, s, r)
	if err != nil {
		return err
	}
	named, _ := source.ParsePatterns(".", r.Include...) // chooseExclusions has checked them
	unnamed := slices.DeleteFunc(slices.Clone(differing), func(name string) bool {
		return named.Covers(name) || name == source.EnvFile && r.KeepDotEnv != nil
	})
	if len(differing) == 0 || len(unnamed) > 0 {
		a.ignoredFrom = owner
	}
	switch {
	case len(unnamed) == 0:
		return nil
	case s.KeepChanged:
		a.notice("Left out: your %s, because the live files that git ignores came from another directory. --include PATH sends yours.", someOf(printable(unnamed)))
		return a.keepLive(tree.Store, live, spec.PathsOf(unnamed), r)
	}
	return refusal("nothing was changed. These files are not in git, and differ from the live release, which has such files from another directory:%s\n"+
		"To leave the live ones as they are, add --changed keep. To send yours, add%s", listPaths(printable(unnamed)), a.includeFlags(unnamed))
}

// differingIgnored returns the new and changed files that are sent only because of an inclusion.
func (a picker) differingIgnored(tree *release.Tree, live *manifest.Manifest, s *spec.AppSpec, r *source.Request) (names []string, _ error) {
	git, isLive := r.Checkout.Git, map[manifest.Entry]bool{}
	for _, e := range live.Entries {
		e.Mode = 0
		isLive[e] = true
	}
	unasked := newSorter(&choices{offered: a.offered, roles: a.roles}, git, s.Public, commandWords(*s, r))
	unasked.isLive = func(string) bool { return false }
	for _, e := range a.offered {
		if !e.IsDir() && !isLive[manifest.Entry{Path: e.Path, Size: e.Size, Sum: e.Sum, Target: e.Target}] && unasked.fateOf(e) != sent {
			names = append(names, e.Path)
		}
	}
	if len(names) > 0 { // a database stays anyway, and is known by its contents
		v, err := tree.Preview(&manifest.Manifest{Entries: a.offered})
		if err != nil {
			return nil, err
		}
		names = slices.DeleteFunc(names, v.Data.Holds)
	}
	e, hasDotEnv := live.Find(source.EnvFile)
	isOwn := hasDotEnv && git.Ignored([]manifest.Entry{e})[e.Path] && !slices.Contains(a.roles.Data, e.Path)
	if a.dotEnv != nil && isOwn && !bytes.Equal(a.dotEnv, dotEnvText(tree.Store, a.dotEnvs, e)) {
		names = append(names, e.Path)
	}
	return names, nil
}

// includeFlags repeats the remembered inclusions, so that a script names a directory only once.
func (a picker) includeFlags(names []string) (flags string) {
	lines := spec.Paths{}
	for _, name := range names {
		lines[cmp.Or(lineFor(a.exclusions, name, true), source.Literal(name))] = true
	}
	sorted := lines.Sorted()
	for _, line := range sorted[:min(len(sorted), namedConflicts)] {
		flags += " --include " + shell.Word(line)
	}
	return flags
}

// keepLive offers the live release's version of some files, or none if it has none.
func (a picker) keepLive(store release.Store, live *manifest.Manifest, names spec.Paths, r *source.Request) error {
	if names[source.EnvFile] { // the release then inherits it
		a.dotEnv, a.dotEnvLink = nil, ""
	}
	kept := map[string]manifest.Entry{}
	for _, e := range live.Entries {
		if names[e.Path] && !e.IsDir() {
			kept[e.Path] = e
		}
	}
	a.offered = slices.DeleteFunc(a.offered, func(e manifest.Entry) bool { return names[e.Path] && kept[e.Path].Path == "" })
	for i, e := range a.offered {
		a.offered[i] = cmp.Or(kept[e.Path], e)
	}
	for name := range r.Compose {
		var err error
		switch {
		case kept[name].Sum != "":
			r.Compose[name], err = store.ReadFile(kept[name].Sum)
		case names[name]:
			delete(r.Compose, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
