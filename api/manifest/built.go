// This file tells a built release's sources from what its build has made of them.

package manifest

import "slices"

// IsBuilt reports whether a build has made the manifest. It may be nil.
func (m *Manifest) IsBuilt() bool { return m != nil && len(m.Sources) > 0 }

// Unbuilt returns the manifest as it was before its build, or m itself if it has had none.
func (m *Manifest) Unbuilt() *Manifest {
	if !m.IsBuilt() {
		return m
	}
	sources := *m
	sources.Entries, sources.Sources = slices.Clone(m.Sources), nil
	return &sources
}

// WithBuild returns a copy of an unbuilt manifest, with the entries that its build has left.
func (m *Manifest) WithBuild(entries []Entry) *Manifest {
	built := *m
	built.Entries, built.Sources = entries, m.Entries
	return &built
}

// Built returns the paths that the build has made, or whose content it has changed.
func (m *Manifest) Built() map[string]bool {
	if !m.IsBuilt() {
		return nil
	}
	sources := make(map[string]Entry, len(m.Sources))
	for _, e := range m.Sources {
		sources[e.Path] = e
	}
	built := map[string]bool{}
	for _, e := range m.Entries {
		if source, found := sources[e.Path]; !found || !source.SameContent(e) {
			built[e.Path] = true
		}
	}
	return built
}
