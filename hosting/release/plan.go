// This file plans an Install: for each changed path, it finds out whether the file is a release's
// or the application's. The content decides, never a size or a time alone. A stamp only says that a
// content which has been read is still there.

package release

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

type entry = manifest.Entry

// foreign is the sum of what no release can have brought.
const foreign = "?"

// plan leads from whatever mix of releases a directory has to one.
type plan struct {
	dir     *os.Root
	digests *Digests
	target  *manifest.Manifest
	text    []byte // of the target, if that is stored
	wanted  manifest.Catalog
	earlier []manifest.Catalog // the releases that it may have
	// replaceable are the versions that count as a release's, although no manifest has them.
	replaceable map[string][]entry
	own         map[string]bool // see state
	built       map[string]bool // the target's build has made these, so it replaces what is there
	// returned are the application's versions that a later release has replaced.
	returned []entry
	returns  map[string]entry // the same
	rendered spec.Paths       // a cache of pages that the target replaces; see rendered.go

	stateRoom int // see roomForStates

	names   []string // all that it has looked at
	removes []string // parents first
	puts    []entry  // the same
	kept    []string // the application's, in the place of something that is wanted
	fates   map[string]dirAction
	seen    byPath[*entry]

	data    *data
	added   spec.Paths // the puts that replace nothing
	dropped []string   // the application's, where a release had something that is not wanted
}

// dirAction is what becomes of a directory that has changes below it.
type dirAction int

const (
	stays   dirAction = iota
	vacant            // nothing is below it yet
	blocked           // the application has something else there
)

// newPlan compares the manifests. It has not yet looked at the directory.
func (t *Tree) newPlan(known state, sum string, target *manifest.Manifest) (*plan, error) {
	p := &plan{dir: t.Dir, target: target, digests: t.Digests, own: map[string]bool{}, fates: map[string]dirAction{}}
	SpareMemory(len(target.Entries))
	p.wanted, p.replaceable, p.returns = manifest.CatalogOf(target.Entries), map[string][]entry{}, map[string]entry{}
	p.built = target.Built()
	p.data, p.added = newData(t.Dir, t.Roles, known.Bringing), spec.Paths{}
	for _, name := range known.Own {
		p.own[name] = true
	}
	for _, e := range target.Replaces {
		p.replaceable[e.Path] = append(p.replaceable[e.Path], e)
		delete(p.own, e.Path)
	}
	for name, m := range known.releases {
		p.learn(m)
		if m.Base == "" || m.Base != sum && m.Base != target.Revises {
			continue
		}
		if err := p.bringBack(t.Store, name); err != nil {
			return nil, err
		}
	}
	for _, e := range slices.Concat(target.Replaces, p.returned) {
		p.data.replaced[e.Path] = true
	}
	p.names = p.changed(known)
	return p, nil
}

func (p *plan) decideAll() error {
	if err := p.addRendered(); err != nil {
		return err
	}
	p.lookAhead(p.names)
	for _, name := range p.names {
		if err := p.decide(name); err != nil {
			return err
		}
	}
	p.seen.clear()
	return nil
}

// learn may believe the directory's copy of a manifest: a false one only lets the Install replace
// or remove what the application could itself.
func (p *plan) learn(m *manifest.Manifest) {
	p.earlier = append(p.earlier, manifest.CatalogOf(m.Entries))
}

// want returns what a path is to have.
func (p *plan) want(name string) (e entry, wanted bool) {
	if e, returns := p.returns[name]; returns {
		return e, true
	}
	return p.wanted.Find(name)
}

func (p *plan) wants(name string) bool {
	_, wanted := p.want(name)
	return wanted
}

// brought returns the versions of a path that the directory may have from releases.
func (p *plan) brought(name string) []entry {
	all := slices.Clone(p.replaceable[name])
	for _, c := range p.earlier {
		if e, found := c.Find(name); found {
			all = append(all, e)
		}
	}
	return all
}

// bringBack wants what a release has replaced. Root makes those files, so only the store may name
// them.
func (p *plan) bringBack(store Store, sum string) error {
	m, err := store.Manifest(sum)
	if errors.Is(err, fs.ErrNotExist) { // it is forged, or has gone with the files that it had saved
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range m.Replaces {
		p.returns[e.Path] = e
		p.returned = append(p.returned, e)
	}
	return nil
}

// outcome tells what is the application's once the plan is carried out.
func (p *plan) outcome() paths {
	own, kept := maps.Clone(p.own), slices.Clone(p.kept)
	maps.DeleteFunc(own, func(name string, _ bool) bool { return !p.wants(name) })
	for _, e := range p.returned {
		own[e.Path] = true
	}
	for _, e := range p.target.Entries {
		if other, returns := p.returns[e.Path]; returns && !e.SameContent(other) {
			kept = append(kept, e.Path)
		}
	}
	for _, name := range p.data.left.Sorted() {
		if p.wants(name) {
			kept = append(kept, name)
		}
	}
	return paths{Own: slices.Sorted(maps.Keys(own)), Kept: kept}
}

// changed returns the paths on which the releases disagree, and those within what was kept.
// Each comes after its parents.
func (p *plan) changed(known state) []string {
	due := map[string]bool{}
	for _, name := range known.Kept {
		due[name] = true
	}
	isDue := func(name string) bool {
		for name != "." && !due[name] {
			name = path.Dir(name)
		}
		return name != "."
	}
	names := map[string]bool{}
	add := func(name string) {
		for ; name != "." && !names[name]; name = path.Dir(name) {
			names[name] = true
		}
	}
	for _, c := range append(slices.Clip(p.earlier), manifest.CatalogOf(p.target.Replaces)) {
		for _, e := range c.Entries() {
			if !p.wants(e.Path) {
				add(e.Path)
			}
		}
	}
	for _, entries := range [][]entry{p.target.Entries, p.returned} {
		for _, e := range entries {
			if known.First || p.differs(e.Path) || len(due) > 0 && isDue(e.Path) {
				add(e.Path)
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// differs reports whether a release lacks a wanted path, or has another version of it.
func (p *plan) differs(name string) bool {
	want, _ := p.want(name)
	brought := p.brought(name)
	return len(brought) < len(p.earlier) || slices.ContainsFunc(brought, func(e entry) bool { return e != want })
}

func (p *plan) decide(name string) error {
	want, wanted := p.want(name)
	above := p.fates[path.Dir(name)]
	if above == blocked {
		p.fates[name] = blocked
		return nil
	}
	var found *entry
	var left bool
	var err error
	if above == stays {
		found, err = p.lookOnce(name)
	}
	if above == stays && err == nil {
		left, err = p.leaveData(name, found)
	}
	// Frameworks rewrite what was built, also after the deploy has saved it. A file at a path that
	// is neither a release's nor saved may be an upload, so it stays.
	if found != nil && !left && (p.rendered[name] || p.built[name] && len(p.brought(name)) > 0 && !found.IsDir()) {
		p.replaceable[name] = append(p.replaceable[name], *found)
		delete(p.own, name)
	}
	switch {
	case err != nil:
		return err
	case left:
		p.fates[name] = blocked
		return nil
	case found == nil:
		p.added[name] = true
		p.fates[name] = vacant
		delete(p.own, name)
	case wanted && found.SameContent(want) && !want.IsDir() && (p.own[name] || !slices.ContainsFunc(p.brought(name), found.SameContent)):
		p.own[name] = true // such as an upload that a person has copied into the release
		return nil
	case wanted && found.SameContent(want) && (want.IsDir() || found.Mode == want.Mode):
		return nil
	default:
		ours, err := p.isOurs(found, wanted)
		if err != nil {
			return err
		}
		if !ours {
			p.keep(found, wanted)
			return nil
		}
		if !found.IsDir() {
			p.fates[name] = vacant
		}
		if !wanted || found.IsDir() || want.IsDir() { // else the rename replaces it
			p.removes = append(p.removes, name)
		}
	}
	if wanted {
		p.puts = append(p.puts, want)
	}
	return nil
}

func (p *plan) keep(found *entry, wanted bool) {
	p.fates[found.Path] = blocked
	if wanted {
		p.kept = append(p.kept, found.Path)
	} else {
		p.dropped = append(p.dropped, found.Path)
	}
}

// isOurs reports whether a release has brought what was found. A directory that must make way for a
// file counts with all that is in it.
func (p *plan) isOurs(found *entry, wholly bool) (bool, error) {
	if p.own[found.Path] || !p.explains(found) {
		return false, nil
	}
	if !wholly || !found.IsDir() {
		return true, nil
	}
	all, err := fs.ReadDir(p.dir.FS(), found.Path)
	if err != nil {
		return false, err
	}
	for _, d := range all {
		inner, err := p.look(path.Join(found.Path, d.Name()))
		if err != nil || inner == nil {
			return false, err
		}
		if isData, err := p.data.has(inner); isData || err != nil {
			return false, err
		}
		if ours, err := p.isOurs(inner, true); !ours {
			return false, err
		}
	}
	return true, nil
}

// versions returns all that releases have for a path.
func (p *plan) versions(name string) []entry {
	all := p.brought(name)
	if want, wanted := p.want(name); wanted {
		all = append(all, want)
	}
	return all
}

func (p *plan) explains(found *entry) bool {
	return slices.ContainsFunc(p.versions(found.Path), found.SameContent)
}
