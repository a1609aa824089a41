package backup

import (
	"context"
	"math"
	"slices"
	"sync"
)

// holdAhead is how many backups after the listed ones a hold covers too, since the reader may find
// them when it searches the stores.
const holdAhead = 64

// hold keeps replaced backups in their stores while somebody reads them.
type hold struct {
	mu   sync.Mutex
	upTo uint32 // the highest number that is held; 0: none
	late []Kept // replaced during the hold, and deleted at its end
}

func (h *hold) set(upTo uint32) (released []Kept) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.upTo = upTo
	if upTo == 0 {
		released = h.late
		h.late = nil
	}
	return released
}

// Hold calls read with the list, and deletes none of its backups until read returns. New backups
// are made meanwhile. It is for one caller at a time.
func (m *Maker) Hold(ctx context.Context, read func(*List) error) error {
	m.hold.set(math.MaxUint32)
	defer func() { m.discard(m.life, m.hold.set(0)...) }()
	list, err := Load(ctx, m.o.Meta)
	if err != nil {
		return err
	}
	m.hold.set(list.Last + holdAhead)
	return read(list)
}

// retire deletes backups that newer ones have replaced, or leaves that to the end of a hold.
func (m *Maker) retire(life context.Context, gone []Kept) {
	m.hold.mu.Lock()
	gone = slices.DeleteFunc(gone, func(k Kept) bool {
		if k.Number <= m.hold.upTo {
			m.hold.late = append(m.hold.late, k)
		}
		return k.Number <= m.hold.upTo
	})
	m.hold.mu.Unlock()
	m.discard(life, gone...)
}

// Chain returns a listed backup with those that it builds on, or nil if one of them is missing.
func (l *List) Chain(number uint32) []Kept {
	return chainOf(slices.DeleteFunc(l.All(), func(k Kept) bool { return k.Number > number }))
}
