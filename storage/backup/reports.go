package backup

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
)

// The free space of a store comes with its machine's heartbeats. Until the first one the store
// looks full and refuses chunks, and after a restore it is not even a member. That must not fail a
// backup, so early in a leadership a backup waits for the reports.

const (
	reportDeadline = 5 * time.Second // from the beginning of the leadership
	reportPoll     = 50 * time.Millisecond
)

// awaitReports returns when the stores have reported, at the deadline, or when ctx ends.
func (m *Maker) awaitReports(ctx context.Context) {
	for age := time.Since(m.began); age < reportDeadline; age = time.Since(m.began) {
		// Sizes may be those of an earlier leadership, so they do not prove that a store is ready.
		if age >= storeStart && reported(m.o.Map()) {
			return
		}
		if m.life.Err() != nil || wait.For(ctx, reportPoll) != nil {
			return
		}
	}
}

// reported tells whether there are stores on machines that are up, and all have told their size.
func reported(colony *honeyant.Map) bool {
	if colony == nil {
		return false
	}
	found := false
	for _, s := range colony.Stores {
		if s.IsBucket() || !s.Takes() || !colony.StoreUp(s.ID) {
			continue
		}
		if s.Used == 0 && s.Available == 0 {
			return false
		}
		found = true
	}
	return found
}
