package extract

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/retention"
)

// find opens the point of a place that a restore of that time would take.
func (s *Server) find(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace, at time.Time) (*backup.Found, error) {
	list, err := backup.Load(ctx, s.Meta)
	if err != nil {
		return nil, err
	}
	var oldest time.Time
	// The list in restored metadata names backups that have been deleted since.
	if k := newestIn(list, place); k != nil && k.Holds.Incarnation == m.Incarnation {
		if !k.Made.After(at) {
			return s.openListed(ctx, m.Incarnation, list.Chain(k.Number))
		}
		oldest = k.Made
	}
	kept, err := retention.Load(ctx, s.Meta)
	if err != nil {
		return nil, err
	}
	for _, p := range slices.Backward(kept.In(place)) {
		if !p.Made.After(at) {
			return backup.OpenKept(ctx, s.Chunks, p.Incarnation, p.Chain, func(id honeyant.ChunkID) ([]honeyant.Replica, error) {
				return retention.Replicas(ctx, s.Meta, p, id)
			})
		}
		oldest = p.Made
	}
	if oldest.IsZero() {
		return nil, errors.New("the place has no recovery point yet; `honeyant status` shows how far its copy is")
	}
	return nil, errors.New("no recovery point is that old; the oldest is of " + Head{Made: oldest}.when() + ". After a restore or a wiped bucket, --from may find more")
}

func newestIn(list *backup.List, place honeyant.FarPlace) *backup.Kept {
	if place.Bucket != 0 {
		return list.NewestIn(place.Bucket)
	}
	if p := list.PointAt(place); p != nil {
		return &p.Kept
	}
	return nil
}

func (s *Server) openListed(ctx context.Context, incarnation uint32, chain []backup.Kept) (*backup.Found, error) {
	var numbers []uint32
	replicas := map[honeyant.ChunkID][]honeyant.Replica{}
	for _, link := range chain {
		numbers = append(numbers, link.Number)
		for _, ref := range link.Refs {
			replicas[ref.ID] = ref.Replicas
		}
	}
	return backup.OpenKept(ctx, s.Chunks, incarnation, numbers, func(id honeyant.ChunkID) ([]honeyant.Replica, error) {
		return replicas[id], nil
	})
}
