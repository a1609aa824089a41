package cluster

import (
	"time"

	"github.com/honeyant/honeyant"
)

// The reply to a heartbeat carries the sizes of some stores only, so that its length does not grow
// with the colony: those that changed much recently, and a few others in rotation.
const (
	sizesInRotation = 16
	sizeStep        = 64 // a change counts from this part of the available space on
	sizeRepeats     = 5  // heartbeats that carry a change, in case replies are lost
)

// sizeChange is the last change of a store's available space that counted.
type sizeChange struct {
	available int64
	at        time.Time
}

// noteSize is called with the size that is about to be published. The caller holds mu.
func (t *Tracker) noteSize(s *honeyant.Store) {
	last := t.resized[s.ID].available
	if max(s.Available-last, last-s.Available) > s.Available/sizeStep {
		t.resized[s.ID] = sizeChange{s.Available, time.Now()}
	}
}

// sizesFor returns the stores whose sizes a node is told next. One that has missed heartbeats gets
// all.
func (t *Tracker) sizesFor(node honeyant.NodeID, m *honeyant.Map, now time.Time) (some []honeyant.Store) {
	t.mu.Lock()
	defer t.mu.Unlock()
	h := t.nodes[node]
	if h == nil || len(m.Stores) <= sizesInRotation {
		return m.Stores
	}
	missed := now.Sub(h.sized) > 2*t.o.Every
	h.sized, h.rotation = now, (h.rotation+sizesInRotation)%len(m.Stores)
	for i, s := range m.Stores {
		if missed || (i+h.rotation)%len(m.Stores) < sizesInRotation || now.Sub(t.resized[s.ID].at) < sizeRepeats*t.o.Every {
			some = append(some, s)
		}
	}
	return some
}

// SetStored records how much a bucket holds. No heartbeat reports that.
func (t *Tracker) SetStored(id honeyant.StoreID, bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s, ok := t.published.Store(id); ok {
		t.usage[id] = StoreUsage{ID: id, Used: bytes, Available: s.Capacity - bytes}
	}
}
