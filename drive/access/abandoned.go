// This file notes requests that gave up while a deploy had paused them. One may be a page's request
// to its own site, which no address tells from a visitor's. None is let through.

package access

import (
	"sync"
	"time"
)

// abandoned has, for each gate, the latest arrival of a request that has given up there.
var abandoned = struct {
	sync.Mutex
	arrivals map[string]time.Time
}{arrivals: map[string]time.Time{}}

// NoteAbandoned records a request whose sender has stopped waiting at a gate.
func NoteAbandoned(gate string, arrived time.Time) {
	abandoned.Lock()
	defer abandoned.Unlock()
	if arrived.After(abandoned.arrivals[gate]) {
		abandoned.arrivals[gate] = arrived
	}
}

// AbandonedSince reports whether a request has both arrived at a gate and given up since a time.
func AbandonedSince(gate string, since time.Time) bool {
	abandoned.Lock()
	defer abandoned.Unlock()
	return abandoned.arrivals[gate].After(since)
}
