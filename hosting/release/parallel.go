// This file spreads work on many paths over several threads.

package release

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/meta"
)

const (
	// workers hide the round trips to the leader and the stores.
	workers = 16
	// longestRun is the most paths for which a directory is opened once.
	longestRun = 512
	// mostHeld is how many paths have their leases taken ahead. A machine keeps only about 12,000
	// leases, and a rename needs two.
	mostHeld = 4 * longestRun
	// batchRenewal is well within the pause after which the mount ends a batch.
	batchRenewal = 250 * time.Millisecond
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

// changeRuns works on runs side by side, and needs a sync after it.
func (t *Tree) changeRuns(ctx context.Context, runs [][]string, work func(run []string) error) error {
	due := make(chan []string, len(runs))
	for _, run := range runs {
		due <- run
	}
	close(due)
	group, ctx := errgroup.WithContext(ctx)
	for range min(workers, len(runs)) {
		group.Go(func() error { return t.inBatches(ctx, due, work) })
	}
	return group.Wait()
}

// changeHeld is changeRuns on one thread, since the kernel runs one rename between directories at a
// time. Other threads call hold for the next runs meanwhile, so that no change waits for a lease.
func (t *Tree) changeHeld(ctx context.Context, names []string, hold func(run []string), work func(run []string) error) error {
	runs := runsOf(names, inListing)
	held, room := make(chan []string, len(runs)), semaphore.NewWeighted(mostHeld)
	ctx, stop := context.WithCancel(ctx)
	var holding sync.WaitGroup
	defer holding.Wait()
	defer stop()
	holding.Go(func() {
		defer close(held)
		_ = forEach(ctx, runs, func(run []string) error { // only ctx ends it
			if err := room.Acquire(ctx, int64(len(run))); err != nil {
				return err
			}
			if len(runs) > 1 {
				hold(run)
			}
			held <- run
			return nil
		})
	})
	return t.inBatches(ctx, held, func(run []string) error {
		defer room.Release(int64(len(run)))
		return work(run)
	})
}

// inBatches works on one run after another. Outside a batch, each change of a name would wait for a
// commit if another machine has lately served its directory.
func (t *Tree) inBatches(ctx context.Context, due <-chan []string, work func(run []string) error) error {
	top, err := holdDir(t.Dir, ".")
	if err != nil {
		return err
	}
	defer top.close()
	for run := range due {
		door.BatchNames(top.file, func() { err = t.asOwner(func() error { return workAWhile(ctx, run, due, work) }) })
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// workAWhile works on a run, and on those that come until the batch is due for renewal.
func workAWhile(ctx context.Context, run []string, due <-chan []string, work func(run []string) error) error {
	end := time.Now().Add(batchRenewal)
	for run != nil {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := work(run); err != nil || time.Now().After(end) {
			return err
		}
		select {
		case run = <-due:
		case <-time.After(time.Until(end)):
			return nil
		}
	}
	return nil
}

// runsOf splits paths into runs that share their directory, which is then looked up once.
func runsOf(names []string, order func(a, b string) int) (runs [][]string) {
	byParent := map[string][]string{}
	for _, name := range names {
		parent := path.Dir(name)
		byParent[parent] = append(byParent[parent], name)
	}
	length := min(len(names)/workers+1, longestRun)
	for _, parent := range slices.Sorted(maps.Keys(byParent)) {
		slices.SortFunc(byParent[parent], order)
		runs = slices.AppendSeq(runs, slices.Chunk(byParent[parent], length))
	}
	return runs
}

// inListing is the order in which the mount fetches attributes, contents and leases.
func inListing(a, b string) int { return cmp.Compare(cookieOf(a), cookieOf(b)) }

// cookieOf returns a path's place in the listing of its directory.
func cookieOf(name string) uint64 { return meta.NameCookie(path.Base(name)) }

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
