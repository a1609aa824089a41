package fuse

import (
	"context"
	"path"
	"time"

	"github.com/honeyant/honeyant/filesystem/fuse/inotify"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// pinnedFor is how long the mount tables count as unchanged.
const pinnedFor = 50 * time.Millisecond

// pins are the names on the way to anything that is mounted inside the volume, in any mount
// namespace. A phantom displaces the real dentry of its name, which would detach those mounts.
type pins struct {
	paths map[string]bool // from the volume's root, as the kernel last saw them
	names map[string]bool // their last parts
	read  time.Time
}

// pinned reports whether a step's name leads to a mount point. If verify is set, the kernel first
// looks such a name up again, and drops the mounts on what has been deleted or replaced.
func (e *echoer) pinned(ctx context.Context, s inotify.Step, verify bool) (bool, error) {
	p := &e.pins
	if s.Path == nil {
		return false, nil
	}
	if time.Since(p.read) > pinnedFor {
		if err := p.load(e.mount.minor); err != nil {
			return false, err
		}
	}
	if !p.names[string(s.Name)] {
		return false, nil
	}
	after := func(name []byte) (bool, error) {
		err := e.look(ctx, inotify.Step{Dir: s.Dir, Path: s.Path, Name: name})
		if err == nil {
			err = p.load(e.mount.minor)
		}
		return p.paths[path.Join(string(s.Path), string(s.Name))], err
	}
	// The kernel may still have the directory under an older path.
	if pinned, err := after([]byte(".")); !pinned || !verify || err != nil {
		return pinned, err
	}
	return after(s.Name)
}

func (p *pins) load(minor uint32) error {
	*p = pins{paths: map[string]bool{}, names: map[string]bool{}}
	found, err := proc.MountsOf(minor)
	for _, at := range found.Inside {
		for ; at != "/"; at = path.Dir(at) {
			p.paths[at], p.names[path.Base(at)] = true, true
		}
	}
	if err == nil {
		p.read = time.Now()
	}
	return err
}
