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
		dir := path.Dir(name)
		if path.Base(name) != nextjsBuildID || path.Base(dir) != nextjsDir {
			continue
		}
		if err := p.findRendered(path.Join(dir, nextjsPages)); err != nil {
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

func (p *plan) findRendered(top string) error {
	found, _, err := inspect(p.dir, top)
	if found == nil || !found.IsDir() {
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
