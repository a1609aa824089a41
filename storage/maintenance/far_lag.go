package maintenance

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// FarLag is what this leader knows of a far place. It holds for any complete recovery point that is
// read from the metadata afterwards.
type FarLag struct {
	// AsOf is a moment up to which the point has all changes. If Inherited, the point may be an
	// earlier leader's, and is only known to be older than that.
	AsOf      time.Time
	Inherited bool
	Current   bool  // no file has changed since the point
	Bytes     int64 // of live chunks that have not arrived
	Counted   bool
	Problem   string // why the last round failed
}

type farLag struct {
	FarLag
	made    bool   // this leader has made a point
	changes uint64 // Options.Changes before it
	watch   farWatch

	incomplete bool // so is the newest point; the rest is about the last complete one
}

// farCount is the last count of the bytes. It belongs to the goroutine of the job lag.
type farCount struct {
	applied uint64
	shape   string
	next    time.Time
}

// with calls use with the lag of a place, under the lock.
func (f *farCopier) with(place honeyant.FarPlace, use func(*farLag)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.lags[place] == nil {
		f.lags[place] = &farLag{FarLag: FarLag{AsOf: f.began}}
	}
	use(f.lags[place])
}

// FarLag tells how far behind a place is.
func (s *Service) FarLag(place honeyant.FarPlace) (lag FarLag) {
	s.far.with(place, func(l *farLag) {
		now := time.Now() // first: a change may come in between
		if l.Current = l.made && !l.incomplete && l.changes == s.o.Changes(); l.Current {
			l.AsOf = now
		}
		l.Inherited = !l.made
		lag = l.FarLag
	})
	return lag
}

// count measures the lag. It is a job of its own, so that it goes on while copies hang.
func (f *farCopier) count(ctx context.Context, _ *worker.Pace) (bool, error) {
	m, began, applied := f.s.o.Map(), time.Now(), f.s.applied()
	places := m.FarPlaces()
	if len(places) == 0 {
		return false, nil
	}
	for _, place := range places {
		f.s.FarLag(place) // or the first change after a quiet hour would seem an hour old
	}
	shape := shapeOf(m)
	if began.Before(f.counted.next) || applied != 0 && applied == f.counted.applied && shape == f.counted.shape {
		return false, nil
	}
	for _, place := range places {
		stores, bytes := m.FarStores(place), int64(0)
		err := f.chunks(ctx, f.s.o.Meta, f.scope(m, place), honeyant.ChunkID{}, func(c meta.ChunkInfo) error {
			if lacksFar(&c, place, stores) {
				bytes += int64(c.Sum.Length)
			}
			return nil
		})
		if err != nil {
			return false, err
		}
		f.with(place, func(l *farLag) { l.Bytes, l.Counted = bytes, true })
	}
	f.counted = farCount{applied, shape, time.Now().Add(lookShare * time.Since(began))}
	return false, nil
}
