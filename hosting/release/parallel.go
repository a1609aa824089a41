// This file spreads work on many paths over several threads.

package release

import (
	"context"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant/api/door"
)

const (
	// workers hide the round trips to the leader and the stores.
	workers = 16
	// longestRun is the most paths for which a directory is opened once.
	longestRun = 512
	// mostShares bounds the batches of one step, each of which costs two requests.
	mostShares = 4 * workers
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
			return work(item)
		})
	}
	return group.Wait()
}

// changeRuns works on the runs of some paths, and needs a sync after it. Outside a batch, each
// change would wait for a commit if another machine has lately served its directory.
func (t *Tree) changeRuns(ctx context.Context, names []string, work func(run []string) error) error {
	if len(names) == 0 {
		return nil
	}
	top, err := t.Dir.Open(".")
	if err != nil {
		return err
	}
	defer top.Close()
	runs := runsOf(names)
	shares := slices.Collect(slices.Chunk(runs, len(runs)/mostShares+1))
	return forEach(ctx, shares, func(share [][]string) (err error) {
		door.BatchNames(top, func() {
			for i := 0; i < len(share) && err == nil; i++ {
				if err = ctx.Err(); err == nil {
					err = work(share[i])
				}
			}
		})
		return err
	})
}

// runsOf splits paths into runs that share their directory, which is then looked up once.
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
