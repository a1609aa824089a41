// This file decides what a deploy does with each file, before any is sent. A dry run decides in the
// same way, and deciding changes nothing.

package deploy

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/loss"
)

// Preview says what Receive would make of a request.
func (a *Application) Preview(next *spec.ReleaseRecord, r *source.Request) error {
	tree, err := a.tree()
	if errors.Is(err, fs.ErrNotExist) {
		_, _, err = a.plan(nil, nil, next, r)
		return err
	}
	if err != nil {
		return err
	}
	defer tree.Close()
	if _, _, err := a.plan(tree, a.currentManifest(tree), next, r); err != nil || a.Current == nil {
		return err
	}
	next.Files = a.Current.Files
	if others := note(a.Current, next, ""); others != "" {
		a.Say("Changes  its " + others)
	}
	return nil
}

// plan returns the next release's manifest, and the application's files that a person wants
// replaced. tree is nil for an application that has none yet.
func (a *Application) plan(tree *release.Tree, before *manifest.Manifest, next *spec.ReleaseRecord, r *source.Request) (_ *manifest.Manifest, replaced []string, _ error) {
	g := a.gathering(before, &next.Spec, r)
	m, err := gatherFor(a, g, &next.Spec, r)
	if err != nil {
		return nil, nil, err
	}
	if err := m.Check(); err != nil {
		return nil, nil, refusal("with the files that stay from earlier releases, %w. To remove such a path, add --code PATH", err)
	}
	if before != nil && slices.Equal(before.Entries, m.Entries) {
		m.Replaces, m.Base = before.Replaces, before.Base
	}
	expected := m
	if next.Spec.HasBuild() && a.Current != nil {
		expected = a.expectBuild(m, a.entriesOf(a.Current))
	}
	v, err := preview(tree, expected)
	if err != nil {
		return nil, nil, err
	}
	v.Conflicts = withoutBuilt(v.Conflicts, expected)
	if err := (picker{a}).checkRemoved(v.Removed, r); err != nil {
		return nil, nil, err
	}
	if a.Level >= feature.ManifestOrigins {
		m.IgnoredFrom, m.Excluded = a.ignoredFrom, r.Checkout.Excluded
	}
	if page := path.Join(next.Spec.Public, "index.php"); next.Spec.Kind == spec.PHPApp && losesFrontPage(expected, v, page) {
		err = loss.Loss{What: r.Source + " has no " + page + ", so the site would lose its front page.", Named: g.code.Covers(page),
			Advice: "Check the directory. To remove that file, add --code " + page}.Check()
	}
	replacing := r.Changed == source.Replace
	if err == nil && len(v.Conflicts) > 0 && !next.Spec.KeepChanged {
		err = loss.Loss{What: "the application has written what this release would overwrite:" + listPaths(v.Conflicts), Named: replacing,
			Advice: "Add --changed keep to leave those files as they are, or --changed replace. A rollback brings replaced files back. " +
				"To leave a path to the application for good, add --data PATH"}.Check()
	}
	if err != nil {
		return nil, nil, err
	}
	if tree != nil && before != nil {
		if err := checkUploads(a, tree.Dir, before, expected, v.Removed); err != nil {
			return nil, nil, err
		}
	}
	if replacing {
		replaced = v.Conflicts
	}
	if err := checkPlannedCopies(a, tree, next, expected, replaced); err != nil {
		return nil, nil, err
	}
	a.Summary = a.summary(g, m, v, replacing)
	for _, line := range a.Summary.Lines(r.DryRun) {
		a.Say(line)
	}
	tellOfUnsent(a, r)
	if tree != nil {
		picker{a}.tellOfExcludedData(tree, r)
	}
	m = a.settleData(m, before, v.Data, next.Spec.Kind)
	if next.Spec.HasBuild() {
		a.addDataDirs(m)
	}
	return m, replaced, nil
}

func (c *choices) gathering(before *manifest.Manifest, s *spec.AppSpec, r *source.Request) *gathering {
	g := &gathering{offered: c.offered, before: before, git: r.Checkout.Git, excluded: c.excluded, code: spec.PathsOf(c.roles.Code)}
	g.fresh, g.left, g.toBuild = c.fresh, c.left, c.toBuild
	g.lacksDotEnv = s.DotEnv && c.dotEnv == nil
	if c.dotEnv != nil {
		g.offered = append(slices.Clone(g.offered), c.dotEnvEntry())
		manifest.SortEntries(g.offered)
	}
	return g
}

func losesFrontPage(m *manifest.Manifest, v *release.Preview, page string) bool {
	return slices.Contains(v.Removed, page) && !has(m, path.Join(path.Dir(page), "index.html"))
}

func preview(tree *release.Tree, m *manifest.Manifest) (*release.Preview, error) {
	if tree == nil {
		return release.FirstPreview(m), nil
	}
	return tree.Preview(m)
}

func (c *choices) summary(g *gathering, m *manifest.Manifest, v *release.Preview, replacing bool) *Summary {
	s := summarize(v, m, replacing)
	var had manifest.Catalog
	if g.before != nil {
		had = manifest.CatalogOf(g.before.Entries)
	}
	s.Settings = c.settings
	s.Litter = slices.DeleteFunc(c.left.Sorted(), func(name string) bool { return slices.Contains(c.settings, name) })
	unsent := spec.Paths{}
	for _, e := range g.offered {
		thing := cmp.Or(v.Data.Above(e.Path), v.Data.Above(spec.MainFileOf(e.Path)))
		if thing != "" && !had.Has(e) && !v.Written[thing] && !slices.Contains(c.roles.Data, thing) {
			unsent[thing] = true
		}
	}
	s.Unsent = unsent.Sorted()
	if replacing {
		s.Overwritten = slices.DeleteFunc(v.Written.Sorted(), v.Data.Holds)
	}
	for _, name := range c.newData {
		if !v.Data[name] && !has(m, name) {
			s.Unknown = append(s.Unknown, name)
		}
	}
	return &s
}

// settleData returns the manifest to store. It is the earlier one, if only data differ.
func (c *choices) settleData(m, before *manifest.Manifest, data spec.Paths, kind spec.AppKind) *manifest.Manifest {
	leaveData(m, before, data)
	if before != nil && slices.Equal(before.Entries, m.Entries) {
		same := *before
		return &same
	}
	if kind == spec.ComposeApp { // its images are built from the release
		return m
	}
	named := slices.DeleteFunc(slices.Clone(c.roles.Data), func(name string) bool { return !data[name] })
	drop(m, spec.PathsOf(named)) // the store would keep their first state for ever
	return m
}
