package lease

import (
	"maps"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// blockedCalls are the calls that wait for exclusive leases, with the inodes that they have
// recalled. They go ahead of Takes for those inodes. A listing needs many leases back at once, and
// would starve if each holder could take its own again. Guarded by the table's lock.
type blockedCalls map[*waitingCall]map[OpenFile]struct{}

// yieldMost bounds how long a Take lets blocked calls go first, since they may be waiting for a
// machine that does not answer.
const yieldMost = 500 * time.Millisecond

// waitingCall is a blocked call. Its channel is closed when no lease blocks it any more.
type waitingCall struct{ passed chan struct{} }

// StopWaiting records that a call has ended, or that no lease blocks it.
func (c *Call) StopWaiting() {
	if c.waiting != nil {
		close(c.waiting.passed)
		c.waiting = nil
	}
}

// add notes that a call waits for the exclusive lease on f to end.
func (b blockedCalls) add(call *Call, f OpenFile) {
	if call.waiting == nil {
		b.prune()
		call.waiting = &waitingCall{make(chan struct{})}
	}
	if b[call.waiting] == nil {
		b[call.waiting] = map[OpenFile]struct{}{}
	}
	b[call.waiting][f] = struct{}{}
}

func (b blockedCalls) prune() {
	maps.DeleteFunc(b, func(w *waitingCall, _ map[OpenFile]struct{}) bool {
		return wait.Over(w.passed)
	})
}

// passed returns a channel that is closed when the other calls that have recalled f have passed,
// or after yieldMost. It returns nil if there are none.
func (b blockedCalls) passed(take *Call, f OpenFile) <-chan struct{} {
	b.prune()
	var ahead []*waitingCall
	for w, files := range b {
		if _, recalled := files[f]; recalled && w != take.waiting {
			ahead = append(ahead, w)
		}
	}
	if len(ahead) == 0 {
		return nil
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		late := time.After(yieldMost)
		for _, w := range ahead {
			select {
			case <-w.passed:
			case <-late:
				return
			}
		}
	}()
	return done
}
