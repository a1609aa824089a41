// This file previews what a deploy would do to the live files, from the same plan as an Install. It
// changes nothing.

package release

import (
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

// namedData is how many inherited paths a preview opens, to name the databases among them.
const namedData = 100

// Preview is what an Install would do now. The first three lists have no directories.
type Preview struct {
	Added, Changed, Removed []string

	Data spec.Paths // they stay as they are, whatever the release has there
	// Written has the databases among the Data and the Conflicts that are not as they came.
	Written   spec.Paths
	Conflicts []string // the application has written them, and the release has other ones
	Dropped   []string // the application has written them, and the release no longer has them
}

// FirstPreview is that for an application without a directory.
func FirstPreview(target *manifest.Manifest) *Preview {
	v := &Preview{}
	for _, e := range target.Entries {
		if !e.IsDir() {
			v.Added = append(v.Added, e.Path)
		}
	}
	return v
}

// Preview looks at the directory while the application runs. An Install looks again.
func (t *Tree) Preview(target *manifest.Manifest) (*Preview, error) {
	known, err := t.readState()
	if err != nil {
		return nil, err
	}
	known.texts = nil // only an Install needs them
	p, err := t.newPlan(known, target.Sum(), target)
	if err == nil {
		err = p.decideAll()
	}
	if err != nil {
		return nil, err
	}
	v := &Preview{Data: p.data.left, Written: p.data.written, Conflicts: p.kept, Dropped: p.dropped}
	for _, name := range slices.Concat(t.Roles.Data, target.Inherited[:min(len(target.Inherited), namedData)]) {
		found, _ := describe(t.Dir, name, func(int64) bool { return false }) // this only names what stays anyway
		if thing, _ := p.data.find(name, found); thing != nil && !p.data.isCode(thing) {
			v.Data[thing.path] = true
		}
	}
	for _, name := range v.Data.Sorted() {
		if parts, err := p.writtenParts(&thing{path: name, parts: spec.WithSideFiles(name)}); len(parts) > 0 || err != nil {
			v.Written[name] = true
		}
	}
	for _, e := range p.puts {
		switch {
		case e.IsDir():
		case p.added[e.Path]:
			v.Added = append(v.Added, e.Path)
		default:
			v.Changed = append(v.Changed, e.Path)
		}
	}
	for _, name := range p.removes {
		if slices.ContainsFunc(p.brought(name), func(e entry) bool { return !e.IsDir() }) {
			v.Removed = append(v.Removed, name)
		}
	}
	return v, nil
}

// Conflicts returns the paths that Install would keep now.
func (t *Tree) Conflicts(target *manifest.Manifest) ([]string, error) {
	v, err := t.Preview(target)
	if err != nil {
		return nil, err
	}
	return v.Conflicts, nil
}

// Manifest returns the directory's own copy of the manifest with a sum, or nil. The sum must come
// from a release's record, since the application can write any manifest there.
func (t *Tree) Manifest(sum string) *manifest.Manifest {
	known, _ := t.readState() // then it has none
	return t.Store.Decoded.own(known.releases[sum])
}
