package maintenance

// The audit of the past shows that objects exist, not that they can be read. So each drill also
// reads the oldest point that status states. Damage in its sample has all of the past read.

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/retention"
)

const pastSample = 100 // chunks that no live file uses

// PastDrill is the outcome of a drill of the past.
type PastDrill struct {
	PastAudit
	Made       time.Time // of the point that was read; zero: the place keeps none
	ChunksRead uint64
	BytesRead  uint64
	Unreadable error // why that point would not restore
}

// Drill audits the past of a place, and reads its oldest restorable point. With all, it reads
// whatever only the past has.
func (pa *PastAuditor) Drill(ctx context.Context, place honeyant.FarPlace, all bool) (d PastDrill, err error) {
	m := pa.s.o.Map()
	if m == nil || !pa.s.past.on() {
		return d, nil
	}
	mode := looking
	if all {
		mode = reading
	}
	if d.PastAudit, err = pa.audit(ctx, place, mode); err != nil {
		return d, err
	}
	if err := pa.readOldest(ctx, m, place, &d); err != nil || d.Unreadable == nil {
		return d, err
	}
	deep, err := pa.audit(ctx, place, reading)
	if err != nil {
		return d, err
	}
	d.PastAudit = PastAudit{Damaged: deep.Damaged, New: d.New + deep.New}
	return d, pa.readOldest(ctx, m, place, &d) // it is marked by now, or has ended meanwhile
}

func (pa *PastAuditor) readOldest(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace, d *PastDrill) error {
	*d = PastDrill{PastAudit: d.PastAudit}
	all, err := pa.s.o.Past.Points()
	kept := all.In(place).Restorable(m)
	if err != nil || len(kept) == 0 {
		return err
	}
	d.Made = kept[0].Made
	sample, err := pa.samplePoint(ctx, kept[0])
	for _, ref := range sample {
		if err != nil {
			break
		}
		err = pa.readBack(ctx, ref)
		d.ChunksRead, d.BytesRead = d.ChunksRead+1, d.BytesRead+uint64(ref.Sum.Length)
	}
	if errors.Is(err, errUnreadablePoint) || lostReplica(err) {
		d.Unreadable, err = err, nil
	}
	return err
}

// samplePoint reads the metadata of a kept point, and picks chunks of which only the past has the
// far copy. The drill of the newest point covers the others.
func (pa *PastAuditor) samplePoint(ctx context.Context, p retention.Point) (sample []honeyant.ChunkRef, _ error) {
	locate := func(id honeyant.ChunkID) ([]honeyant.Replica, error) {
		return retention.Replicas(ctx, pa.s.withoutQuorum(), p, id)
	}
	seen := 0
	err := pa.readPoint(ctx, p.Incarnation, p.Chain, locate, func(c *meta.ChunkInfo) error {
		replicas, err := locate(c.ID)
		if err != nil || len(replicas) == 0 {
			return err
		}
		now, err := pa.chunkNow(ctx, c.ID)
		if err != nil || slices.ContainsFunc(replicas, func(r honeyant.Replica) bool { return sound(now, r) }) {
			return err
		}
		ref := honeyant.ChunkRef{ID: c.ID, Sum: c.Sum, Replicas: replicas}
		seen++
		if len(sample) < pastSample {
			sample = append(sample, ref)
		} else if i := rand.N(seen); i < pastSample {
			sample[i] = ref
		}
		return nil
	})
	return sample, err
}

func (pa *PastAuditor) readBack(ctx context.Context, ref honeyant.ChunkRef) error {
	ctx, cancel := pa.s.step(ctx)
	defer cancel()
	sum, err := pa.s.o.Chunks.Verify(ctx, ref.Replicas[0].Store, ref.ID, ref.Replicas[0].Generation)
	if err == nil && sum != ref.Sum {
		return honeyant.E("maintenance.drill", honeyant.Corrupt, ref.ID.String(), errors.New("the copy has other bytes"))
	}
	return err
}
