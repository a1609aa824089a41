package retention

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
)

// releasesAtOnce hides the round trips to a far place.
const releasesAtOnce = 16

// Sweep calls release for the replicas of one page that no point needs, and forgets those for which
// it reports true. It takes the cursor that the last call returned. "" is the start and the end.
func (c *Catalog) Sweep(ctx context.Context, cursor string, release func(honeyant.ChunkID, honeyant.Replica) bool) (string, error) {
	p, err := c.next(cursor)
	if p == nil {
		return "", err
	}
	points, err := c.Points()
	if err != nil {
		return cursor, err
	}
	gone := make([]bool, len(p.entries))
	var all errgroup.Group
	all.SetLimit(releasesAtOnce)
	for i, e := range p.entries {
		if !e.neededBy(points) {
			all.Go(worker.Guard(ctx, func() error {
				gone[i] = release(p.chunkOf(e), e.replica)
				return nil
			}))
		}
	}
	_ = all.Wait() // a panic is reported, and its entry stays
	var left []entry
	for i, e := range p.entries {
		if !gone[i] {
			left = append(left, e)
		}
	}
	p.entries = left
	return pageName(p.first), c.save(ctx, p)
}
