// This file finds the pages that Next.js has rendered while it ran. It keeps them beside its build
// and serves them for ever, although they name scripts that the next build lacks.

package release

import (
	"io/fs"
	"maps"
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
)

const (
	nextjsDir     = ".next"
	nextjsBuildID = "BUILD_ID"
	nextjsPages   = "server"
)

// addRendered lets the plan look at what an earlier build has rendered, if the build changes.
func (p *plan) addRendered() error {
	p.rendered = spec.Paths{}
	for _, name := range p.names {
		if path.Base(name) != nextjsBuildID || path.Base(path.Dir(name)) != nextjsDir {
			continue
		}
		if err := p.findRendered(name); err != nil {
			return err
		}
	}
	if len(p.rendered) == 0 {
		return nil
	}
	names := spec.PathsOf(p.names)
	for name := range p.rendered {
		for ; name != "." && !names[name]; name = path.Dir(name) {
			names[name] = true
		}
	}
	p.names = slices.Sorted(maps.Keys(names))
	return nil
}

// findRendered leaves a build alone that the application has made itself.
func (p *plan) findRendered(buildID string) error {
	if !p.wants(buildID) {
		return nil
	}
	top := path.Join(path.Dir(buildID), nextjsPages)
	if isReal, err := p.isRealDir(top); !isReal {
		return err
	}
	found, err := p.look(buildID)
	if err != nil || found != nil && (p.own[buildID] || !p.explains(found)) {
		return err
	}
	return fs.WalkDir(p.dir.FS(), top, func(name string, _ fs.DirEntry, err error) error {
		if isAbsent(err) {
			return nil
		}
		p.rendered[name] = true
		return err
	})
}

// isRealDir reports whether a path is a directory, with no link on the way.
func (p *plan) isRealDir(name string) (bool, error) {
	if name == "." {
		return true, nil
	}
	if isReal, err := p.isRealDir(path.Dir(name)); !isReal {
		return false, err
	}
	found, _, err := inspect(p.dir, name)
	return found != nil && found.IsDir(), err
}
