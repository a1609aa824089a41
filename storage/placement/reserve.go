// This file reserves the last part of each store for services, since a database stops when a write
// fails. For all other writers, and the jobs that free space for them, a store is full when only
// the reserve is left. A colony without services has no reserve.

package placement

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
)

const (
	// The reserve of a store is one part in storePart, up to storeMost.
	storePart = 10
	storeMost = 512 << 20

	// Uploads leave one part in ReserveSitePart of the reserve's size to sites. With Margin that
	// is less than the twentieth at which the trash and dead chunks are freed in a hurry.
	ReserveSitePart = 4

	// XattrYield is an attribute that the gateway reads to mark an open file as an upload.
	XattrYield = "user.honeyant.yield"

	// linger outlasts the heartbeats in which a new leader has not read the services yet.
	linger = 10 * time.Second
)

// ReserveSwitch knows whether the colony has services. It is safe for concurrent use, and off if
// nil.
type ReserveSwitch struct {
	on   atomic.Bool
	none atomic.Pointer[time.Time] // since when the leader has told of none
}

// Hear takes the leader's word.
func (s *ReserveSwitch) Hear(services bool) {
	now := time.Now()
	switch since := s.none.Load(); {
	case services:
		s.none.Store(nil)
		s.on.Store(true)
	case since == nil:
		s.none.Store(&now)
	case now.Sub(*since) >= linger:
		s.on.Store(false)
	}
}

// On reports whether there is a reserve.
func (s *ReserveSwitch) On() bool { return s != nil && s.on.Load() }

// Hide returns the map with only the room that lies outside the reserve.
func (s *ReserveSwitch) Hide(m *honeyant.Map) *honeyant.Map {
	if m == nil || !s.On() {
		return m
	}
	return withRoom(m, func(st *honeyant.Store) int64 { return max(0, st.Available-of(st)) })
}

// ReserveSize returns how many bytes an untouched reserve takes under a policy.
func ReserveSize(m *honeyant.Map, p honeyant.Policy) int64 {
	_, size := Room(withRoom(m, of), p)
	return size
}

func of(st *honeyant.Store) int64 {
	if st.Far {
		return 0
	}
	return min(st.Capacity/storePart, storeMost)
}

func withRoom(m *honeyant.Map, room func(*honeyant.Store) int64) *honeyant.Map {
	changed := *m
	changed.Stores = slices.Clone(m.Stores)
	for i := range changed.Stores {
		changed.Stores[i].Available = room(&m.Stores[i])
	}
	return &changed
}
