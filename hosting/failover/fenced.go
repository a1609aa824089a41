// This file restarts a service whose process is fenced after losing a lock, since it may still
// answer while its writes fail. Only the service's own processes count, and only if they stay
// fenced.

package failover

import (
	"context"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/internal/wait"
)

// watchFence sends at most one verdict.
func (t *tenure) watchFence(ctx context.Context, verdict chan<- hang) {
	var before []int
	for t.Processes != nil && wait.For(ctx, checkEvery) == nil {
		fenced := t.activity(ctx).Fenced
		var own []int
		if len(fenced) > 0 {
			own = t.Processes(ctx)
		}
		for _, pid := range fenced {
			if slices.Contains(before, pid) && slices.Contains(own, pid) {
				verdict <- hang{cause: fmt.Sprintf("its process %d is fenced and cannot write", pid), fenced: true}
				return
			}
		}
		before = fenced
	}
}
