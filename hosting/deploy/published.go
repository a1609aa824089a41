// This file chooses the extra paths that a release publishes. A rollback publishes only what both
// releases do, since the earlier one may have files that were never meant for visitors.

package deploy

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/private"
)

// choosePublished completes a spec whose sites have the paths of the request already.
func choosePublished(a *Application, s *spec.AppSpec, r *source.Request) error {
	typed := r.Options.Publish
	switch {
	case len(typed) == 0:
		return nil
	case hasService(s.Kind):
		return refusal("--publish is for static files and --php")
	case slices.Contains(typed, "") && r.Private == "" && s.Private == source.Publish:
		s.Private = source.Hide
	}
	before := a.present().Options.Publish
	var all []string
	for _, p := range s.Options.Publish {
		if !slices.Contains(before, p) {
			p = inSite(p, s.Public, r)
			if !has(r.Manifest, path.Join(s.Public, p)) && p != private.All && !a.exists(path.Join(s.Public, p)) {
				a.notice("--publish %s: the site has no such path yet. It is served once it exists.", p)
			}
		}
		all = append(all, p)
	}
	slices.Sort(all)
	s.Options.Publish = slices.Compact(all)
	if len(all) == 0 {
		return nil
	}
	return a.needLevel(feature.Published, "--publish")
}

// inSite removes what a shell's completion puts before a path of the site.
func inSite(p, public string, r *source.Request) string {
	if has(r.Manifest, path.Join(public, p)) {
		return p
	}
	for _, top := range []string{strings.TrimPrefix(r.Source, "/"), path.Base(r.Source), "."} {
		if rest, inside := strings.CutPrefix(p+"/", path.Join(top, public)+"/"); inside {
			return path.Clean(rest)
		}
	}
	return p
}

// WithPublished returns the next release, whose sites serve further paths. An empty one removes the
// earlier ones.
func WithPublished(ctx context.Context, a *Application, paths []string) (*spec.ReleaseRecord, error) {
	if err := a.needLive(); err != nil {
		return nil, err
	}
	next := &spec.ReleaseRecord{Files: a.Current.Files, Spec: a.present(), Env: a.Current.Env}
	r := &source.Request{Source: a.Dir(), Manifest: a.entriesOf(a.Current), Options: spec.SiteOptions{Publish: paths}}
	if err := chooseSites(&next.Spec, r, a.Live); err != nil {
		return nil, err
	}
	if err := choosePublished(a, &next.Spec, r); err != nil {
		return nil, err
	}
	compareRelease(a.Current, next, "")
	return next, a.checkDefinitions(ctx, &next.Spec)
}

// keepHidden takes from the spec of a rollback what its target did not publish.
func keepHidden(a *Application, s *spec.AppSpec, target *spec.ReleaseRecord) {
	earlier := site(spec.Release{}, &target.Spec, 0)
	wasPublished := earlier.Rule().Publishes
	var kept, closed []string
	for _, p := range s.Options.Publish {
		if wasPublished(p) {
			kept = append(kept, p)
		} else {
			closed = append(closed, p)
		}
	}
	s.Options.Publish = kept
	if s.Private == source.Publish && !wasPublished(private.All) {
		s.Private, closed = source.Hide, append(closed, private.All)
	}
	if len(closed) > 0 {
		earlier.Release.App = a.App.Name
		a.Say("Some files are hidden again, as they were in that release. To serve them: " + earlier.PublishCommand(closed...))
	}
}

// NoteBrought begins the list by which a site tells uploads from deployed files.
func NoteBrought(ctx context.Context, a *Application) error {
	tree, err := a.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	releases, err := a.Releases(ctx)
	if err != nil {
		return err
	}
	return noteBrought(tree, &manifest.Manifest{}, releases)
}

func noteBrought(tree *release.Tree, next *manifest.Manifest, releases []spec.ReleaseRecord) error {
	var sums []string
	for _, r := range releases {
		sums = append(sums, r.Files)
	}
	return tree.NoteBrought(next, sums)
}
