// This file keeps a process small that mostly rests. Go would let its heap grow to 4 MiB between
// two collections, and keep those pages.

package memlimit

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// trimPace is the time between two looks at the heap.
	trimPace = 8 * worker.Pulse
	// trimAfter is how many allocated bytes are worth a collection.
	trimAfter = 512 << 10
)

// Trim returns the garbage to the kernel until ctx ends. Unlike a low GOGC, it does not slow a
// burst of work.
func Trim(ctx context.Context) {
	allocated := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	for last := uint64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(worker.Align(trimPace)):
		}
		if metrics.Read(allocated); allocated[0].Value.Uint64()-last >= trimAfter {
			debug.FreeOSMemory()
			metrics.Read(allocated)
			last = allocated[0].Value.Uint64()
		}
	}
}
