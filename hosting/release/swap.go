// Requests wait while files are removed and renamed, and each step may cost a round trip.
//
// Invariant: a path is looked at once more before it is touched, since a job may have written there
// after the plan was made.

package release

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// workers hide the round trips to the leader and the stores.
const workers = 16

// forEach works on several items at a time, and begins none after a failure.
func forEach[T any](ctx context.Context, items []T, work func(T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(workers)
	for _, item := range items {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return work(item)
		})
	}
	return group.Wait()
}

// swap carries a plan out whose files are staged.
func (t *Tree) swap(ctx context.Context, p *plan) error {
	for _, names := range deepestFirst(p.removes) {
		if err := forEach(ctx, names, func(name string) error { return t.remove(p, name) }); err != nil {
			return err
		}
	}
	var mu, detours sync.Mutex
	_, moves := layOut(stagingDir, p.puts)
	err := forEach(ctx, moves, func(m move) error {
		moved, err := t.move(p, m)
		if errors.Is(err, syscall.EXDEV) {
			detours.Lock()
			defer detours.Unlock()
			moved, err = t.detour(ctx, p, m.to)
		}
		if err == nil && !moved {
			mu.Lock()
			defer mu.Unlock()
			p.kept = append(p.kept, m.to)
		}
		return err
	})
	slices.Sort(p.kept)
	return err
}

// deepestFirst groups paths so that none is within another of its group, or of an earlier one.
func deepestFirst(names []string) (groups [][]string) {
	byDepth := map[int][]string{}
	for _, name := range names {
		depth := strings.Count(name, "/")
		byDepth[depth] = append(byDepth[depth], name)
	}
	for _, depth := range slices.Backward(slices.Sorted(maps.Keys(byDepth))) {
		groups = append(groups, byDepth[depth])
	}
	return groups
}

func (t *Tree) remove(p *plan, name string) error {
	free, err := t.mayReplace(p, name)
	if free {
		err = t.Dir.Remove(name)
	}
	if errors.Is(err, syscall.ENOTEMPTY) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// move returns false if the application has something at that path.
func (t *Tree) move(p *plan, m move) (bool, error) {
	free, err := t.mayReplace(p, m.to)
	if free {
		err = t.Dir.Rename(m.from, m.to)
	}
	if errors.Is(err, fs.ErrExist) || errors.Is(err, syscall.EISDIR) || errors.Is(err, syscall.ENOTDIR) {
		return false, nil
	}
	return free, err
}

func (t *Tree) mayReplace(p *plan, name string) (bool, error) {
	if t.step != nil {
		if err := t.step(); err != nil {
			return false, err
		}
	}
	if taken, err := p.isTaken(name); taken || err != nil {
		return false, err
	}
	found, err := p.look(name)
	return err == nil && (found == nil || p.explains(found)), err
}
