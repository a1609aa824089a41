package metacache

import (
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/internal/syncx"
)

// flusher sends the journal to the leader, and reports what is lost.
type flusher struct {
	o        *Options
	journal  *journal
	requests *requests
	held     *heldInodes
	cache    *cache
	usage    *usage
	returner *returner
	evictor  *evictor
	taker    *taker

	sending syncx.Turn // held from the choice of a batch until its outcome is handled

	mu        *syncx.SpinMutex // the State's lock; guards what follows
	unagreed  unagreed
	copies    copies // for the fencing in progress
	spared    uint64 // seq of the last record that SparePasses has spared
	revivals  revivals
	fullUntil time.Time // until then, changes that need metadata space go to the leader

	flushes, lost atomic.Uint64 // batches sent, changes lost
	slowest       atomic.Int64  // duration of the slowest flush, in nanoseconds
}

// fullPause is how long changes that need metadata space are sent to the leader, after it reported
// a full disk.
const fullPause = 5 * time.Second
