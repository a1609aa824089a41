// This file stages a large directory again beside its destination, if a quota prevents the rename.
// It still appears whole, by one rename, since half of it could be mistaken for the application's
// data.

package release

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"
)

// detour moves a name behind a border. Only one may run at a time.
func (t *Tree) detour(ctx context.Context, p *plan, name string) (moved bool, _ error) {
	var puts []entry
	for _, e := range p.puts {
		if e.Path == name || strings.HasPrefix(e.Path, name+"/") {
			puts = append(puts, e)
		}
	}
	beside := path.Join(path.Dir(name), stagingDir)
	if beside == stagingDir {
		return false, fmt.Errorf("%s cannot be put in place: %w", name, syscall.EXDEV)
	}
	if err := t.Dir.RemoveAll(beside); err != nil {
		return false, err
	}
	n := notesOf(puts)
	err := t.stage(ctx, beside, n, puts, nil)
	if err == nil {
		moved, err = t.moveFrom(p, beside, n, name)
	}
	return moved, errors.Join(err, t.Dir.RemoveAll(beside))
}

func (t *Tree) moveFrom(p *plan, dir string, n *notes, name string) (moved bool, _ error) {
	staging, err := t.openClosed(dir)
	if err != nil {
		return false, err
	}
	defer staging.Close()
	taken, beyond, err := t.move(p, staging, n, []string{name})
	if len(beyond) > 0 {
		err = fmt.Errorf("%s cannot be put in place: %w", name, syscall.EXDEV)
	}
	return len(taken) == 0, err
}

// clearDetours deletes what an Install that was cut off may have staged within the application.
func (t *Tree) clearDetours(ctx context.Context, p *plan) {
	parents := map[string]bool{}
	for _, name := range p.names {
		if dir := path.Dir(name); dir != "." && p.fates[dir] == stays {
			parents[dir] = true
		}
	}
	_ = forEach(ctx, slices.Collect(maps.Keys(parents)), func(dir string) error {
		_ = t.Dir.RemoveAll(path.Join(dir, stagingDir)) // it only takes room
		return nil
	})
}
