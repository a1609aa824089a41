package web

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant/api/links"
)

func TestTheDashboardLooksAtManyLinksInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := make([]links.Link, links.MaxLinks)
		for i := range all {
			all[i].Path = fmt.Sprint("/", i)
		}
		files := linkFiles{looking: semaphore.NewWeighted(1)}
		// ask returns how many files it has opened, on a mount that takes 10 ms for each.
		ask := func(state links.State) int {
			var opened atomic.Int64
			files.refresh(t.Context(), all, func(ctx context.Context, some []links.Link) []links.State {
				if ctx.Err() != nil {
					return nil
				}
				time.Sleep(time.Duration(len(some)) * 10 * time.Millisecond)
				opened.Add(int64(len(some)))
				return slices.Repeat([]links.State{state}, len(some))
			})
			time.Sleep(30 * time.Second)
			return int(opened.Load())
		}
		allAre := func(state links.State) {
			t.Helper()
			if n := slices.IndexFunc(all, func(l links.Link) bool { return files.state(l) != state }); n >= 0 {
				t.Fatalf("link %d is %q, want %q", n, files.state(all[n]), state)
			}
		}
		for range 5 {
			ask(links.Working)
		}
		allAre(links.Working)
		for range len(all) / lookedAtOnce {
			if opened := ask(links.Gone); opened != lookedAtOnce {
				t.Fatalf("it has opened %d files", opened)
			}
		}
		allAre(links.Gone)
	})
}
