// This file treats a database with its side files, or a path named as data, as one unit. An Install
// brings such a unit only where none exists. A database that counts as code is replaced or removed
// only as a whole, and only if it is unchanged.

package release

import (
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/private"
)

// data finds those things in a directory.
type data struct {
	dir      *os.Root
	roles    spec.PathRoles
	named    spec.Paths
	bringing spec.Paths   // see state
	replaced spec.Paths   // by --changed replace, in the release that comes or goes
	listings sync.Map     // of func() (listing, error), by directory
	signed   byPath[bool] // what hasSignature has said

	left      spec.Paths // the things that the plan leaves alone
	written   spec.Paths // the databases that count as code, but have changed
	databases spec.Paths // the files that it may replace
}

func newData(dir *os.Root, roles spec.PathRoles, bringing []string) *data {
	return &data{
		dir: dir, roles: roles, named: roles.DataPaths(), bringing: spec.PathsOf(bringing),
		replaced: spec.Paths{}, left: spec.Paths{}, written: spec.Paths{}, databases: spec.Paths{},
	}
}

// list reads each directory once. It is safe for concurrent use.
func (d *data) list(dir string) (listing, error) {
	read, known := d.listings.Load(dir)
	if !known {
		read, _ = d.listings.LoadOrStore(dir, sync.OnceValues(func() (listing, error) { return list(d.dir, dir) }))
	}
	return read.(func() (listing, error))()
}

// thing is a directory, or a file with its side files.
type thing struct {
	path  string
	parts []string // those that may exist
	isDir bool
}

// find returns the thing to which a path belongs, or nil. found is what is at that path.
func (d *data) find(name string, found *entry) (*thing, error) {
	if found != nil && found.IsDir() {
		return d.findDirectory(name)
	}
	beside, err := d.list(path.Dir(name))
	if err != nil {
		return nil, err
	}
	main := spec.MainFileOf(name)
	if d.named[name] {
		main = name
	}
	t := &thing{path: main, parts: append([]string{main}, beside.sides[main]...)}
	if found == nil && main == name && len(t.parts) == 1 {
		return nil, nil
	}
	for _, part := range t.parts {
		is, err := d.shows(main, part)
		if is || err != nil {
			return t, err
		}
	}
	return nil, nil
}

func (d *data) findDirectory(name string) (*thing, error) {
	t := &thing{path: name, parts: []string{name}, isDir: true}
	if d.named[name] && name != private.Dir {
		return t, nil
	}
	inside, err := d.list(name)
	if d.named[name] && !inside.isEmpty { // the colony makes that one itself
		return t, err
	}
	if !inside.isDatabase {
		return nil, err
	}
	return t, err
}

// shows reports whether a part proves that there is a thing at main.
func (d *data) shows(main, part string) (bool, error) {
	if is, seen := d.signed.load(part); seen && !d.named[main] {
		return is, nil
	}
	if !d.named[main] {
		return hasSignature(d.dir, part)
	}
	found, err := describe(d.dir, part, func(int64) bool { return false })
	return found != nil && !spec.IsDotEnvTarget(found.Target), err // that link holds no data
}

func (d *data) isCode(t *thing) bool {
	return d.bringing[t.path] || !d.named[t.path] && (d.replaced[t.path] || d.roles.IsCode(t.path))
}

// has reports whether an entry is a part of the data.
func (d *data) has(found *entry) (bool, error) {
	t, err := d.find(found.Path, found)
	return t != nil && !d.isCode(t), err
}

// leaveData reports whether a path belongs to a thing that stays as it is.
func (p *plan) leaveData(name string, found *entry) (bool, error) {
	t, err := p.data.find(name, found)
	if t == nil || err != nil {
		return false, err
	}
	if !p.data.isCode(t) {
		p.data.left[t.path] = true
		return true, nil
	}
	written, err := p.writtenParts(t)
	if len(written) == 0 || err != nil {
		p.data.databases[t.path] = !t.isDir
		return false, err
	}
	p.data.written[t.path] = true
	if !p.wants(t.path) {
		p.data.left[t.path] = true
		return true, nil
	}
	for _, part := range written {
		if !slices.Contains(p.kept, part) {
			p.kept = append(p.kept, part)
		}
	}
	return true, nil
}

// writtenParts returns all parts that hold data, if the application has written to any of them.
func (p *plan) writtenParts(t *thing) (parts []string, _ error) {
	written := false
	for _, part := range t.parts {
		found, err := p.look(part)
		if err != nil {
			return nil, err
		}
		if found == nil || part != t.path && p.isBlank(part) {
			continue
		}
		ours, err := p.isOurs(found, t.isDir)
		if err != nil {
			return nil, err
		}
		written = written || !ours
		parts = append(parts, part)
	}
	if !written {
		return nil, nil
	}
	return parts, nil
}

// isBlank reports whether a side file is one that a mere reader leaves.
func (p *plan) isBlank(name string) bool {
	first, err := head(p.dir, name, 1)
	return strings.HasSuffix(name, fsutil.IndexSuffix) || err == nil && len(first) == 0
}

// bringing returns the databases that take several renames, with those of an earlier Install.
func (p *plan) bringing() []string {
	for _, e := range p.puts {
		if main := spec.MainFileOf(e.Path); main != e.Path && p.added[main] {
			p.data.bringing[main] = true
		}
	}
	return p.data.bringing.Sorted()
}

// isTaken reports whether a job has written to a database since the plan was made.
func (p *plan) isTaken(name string) (bool, error) {
	main := spec.MainFileOf(name)
	if !p.data.databases[main] && !p.data.bringing[main] {
		return false, nil
	}
	written, err := p.writtenParts(&thing{path: main, parts: spec.WithSideFiles(main)})
	return len(written) > 0, err
}
