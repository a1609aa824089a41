package maintenance

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// Gone reports whether no machine's return would make a chunk readable: each copy is damaged, or
// its store is missing or removed.
func Gone(m *honeyant.Map, c *meta.ChunkInfo) bool {
	return !slices.ContainsFunc(c.Replicas, func(r record.ReplicaInfo) bool {
		s, _ := m.Store(r.Store)
		return !r.Bad && !r.Dropping && !storeGone(m, r.Store) && !s.Missing()
	})
}

// Losses counts the chunks that lack copies.
type Losses struct {
	Gone    uint64 // see Gone
	GivenUp uint64 // gone, and not counted as that any more
	Short   uint64 // not gone, but with fewer copies than a policy asks for

	Missing honeyant.StoreID // a missing store that may still hold some of those that are gone
}

// Losses scans all chunks.
func (s *Service) Losses(ctx context.Context, m *honeyant.Map) (l Losses, err error) {
	err = s.chunks(ctx, meta.ListChunks{}, func(c meta.ChunkInfo) error {
		switch v := judge(m, &c); {
		case c.GivenUp():
			l.GivenUp++
		case Gone(m, &c):
			l.Gone++
			for _, r := range c.Replicas {
				if st, _ := m.Store(r.Store); !r.Bad && st.Missing() {
					l.Missing = r.Store
				}
			}
		case v.missing > 0 || v.upload != 0:
			l.Short++
		}
		return nil
	})
	return l, err
}

// GiveUp gives up all chunks that are gone, which ends the alarm about them.
func (s *Service) GiveUp(ctx context.Context, m *honeyant.Map) error {
	op := &meta.MarkChunks{Volume: s.o.Volume, Mark: meta.MarkGivenUp}
	commit := func() error {
		_, err := meta.Do(ctx, s.o.Meta, op)
		op = &meta.MarkChunks{Volume: op.Volume, Mark: op.Mark}
		return err
	}
	defer s.Recount()
	err := s.chunks(ctx, meta.ListChunks{}, func(c meta.ChunkInfo) error {
		if !c.GivenUp() && Gone(m, &c) {
			op.Chunks = append(op.Chunks, c.ID)
		}
		if len(op.Chunks) == meta.MaxMarked {
			return commit()
		}
		return nil
	})
	if err != nil {
		return err
	}
	return commit()
}

// Recount makes the healer read all chunks again now.
func (s *Service) Recount() {
	s.heal.rescan.Store(true)
	s.MapChanged()
}

// Moves returns how many copies the healer would make and drop if a chunk had only this policy.
func Moves(m *honeyant.Map, c *meta.ChunkInfo, p honeyant.Policy) (made, dropped int) {
	v := judgeBy(m, c, c.Apply(p))
	if !p.Far.IsZero() && v.far.Store == 0 {
		made = 1
	}
	if v.upload != 0 && v.missing == 0 { // it takes the place of a copy on a machine
		return made + 1, len(v.surplus) + 1
	}
	return made + v.missing, len(v.surplus)
}
