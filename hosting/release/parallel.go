// This file spreads work on many paths over several threads.

package release

import (
	"context"
	"maps"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

const (
	// workers hide the round trips to the leader and the stores.
	workers = 16
	// longestRun is the most paths for which a directory is opened once.
	longestRun = 512
)

// forEach works on several items at a time, and begins none after a failure.
func forEach[T any](ctx context.Context, items []T, work func(T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(workers)
	for _, item := range items {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			runtime.LockOSThread() // the mount recognizes bulk work by its thread
			defer runtime.UnlockOSThread()
			return work(item)
		})
	}
	return group.Wait()
}

// runsOf splits paths into runs that share their directory. An os.Root opens and closes each
// directory of a path at every call, which would cost more requests than the work itself.
func runsOf(names []string) (runs [][]string) {
	byParent := map[string][]string{}
	for _, name := range names {
		parent := path.Dir(name)
		byParent[parent] = append(byParent[parent], name)
	}
	length := min(len(names)/workers+1, longestRun)
	for _, parent := range slices.Sorted(maps.Keys(byParent)) {
		runs = slices.AppendSeq(runs, slices.Chunk(byParent[parent], length))
	}
	return runs
}

// openDir fails for a FIFO in a directory's place, on which OpenRoot itself would block.
func openDir(root *os.Root, name string) (*os.Root, error) { return root.OpenRoot(name + "/.") }

// byDepth groups paths so that each comes in a later group than its parent.
func byDepth(names []string) (groups [][]string) {
	at := map[int][]string{}
	for _, name := range names {
		depth := strings.Count(name, "/")
		at[depth] = append(at[depth], name)
	}
	for _, depth := range slices.Sorted(maps.Keys(at)) {
		groups = append(groups, at[depth])
	}
	return groups
}
