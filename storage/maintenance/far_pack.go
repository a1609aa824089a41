package maintenance

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/objects"
)

const (
	largestMember = objects.PackBytes / 4
	thinPack      = objects.PackBytes / 16 // after a failure: a thin link cannot take more in time
)

// farBatch is small chunks that wait for more, since a bucket charges for each request.
type farBatch struct {
	packPlan
	runs []func(context.Context) error
}

// start runs the copy of a chunk. A small one for a bucket goes into a pack first, so that run
// finds it there.
func (fc *farCopies) start(c *meta.ChunkInfo, run func(context.Context) error) error {
	if fc.place.Bucket == 0 || c.Sum.Length > largestMember || fc.s.o.Data == nil {
		return fc.launch(int64(c.Sum.Length), run)
	}
	most := int64(objects.PackBytes)
	if fc.round.retry > 0 {
		most = thinPack
	}
	if !fc.batch.takes(c, most) {
		if err := fc.flush(); err != nil {
			return err
		}
	}
	fc.batch.add(c)
	fc.batch.runs = append(fc.batch.runs, run)
	return nil
}

// leaveBatch leaves the waiting chunks to the recovery point, which adds those that come until
// then. So a round of light use makes one pack. Not so while points fail.
func (fc *farCopies) leaveBatch() {
	if fc.round.retry == 0 {
		fc.batch = farBatch{}
	}
}

// flush sends the waiting chunks.
func (fc *farCopies) flush() error {
	b := fc.batch
	fc.batch = farBatch{}
	switch len(b.runs) {
	case 0:
		return nil
	case 1:
		return fc.launch(b.bytes, b.runs[0])
	}
	// The members take memory beside their bytes, so each pack counts as a full one.
	return fc.launch(objects.PackBytes, func(ctx context.Context) error {
		m := fc.s.o.Map()
		if m == nil {
			return honeyant.E("maintenance.far", honeyant.NotLeader, "", nil)
		}
		err := worker.Guard(ctx, func() error { return fc.s.storePack(ctx, m, fc.place.Bucket, b.packPlan, fc.absent) })()
		if err != nil { // one bad chunk must not hold up the rest; a failing bucket is not asked again
			fc.s.o.Log.Debug("chunks are copied one by one, since their pack has failed", "place", fc.place, "error", err)
		}
		return sideBySide(ctx, len(b.runs), farAtOnce, func(ctx context.Context, i int) error { return b.runs[i](ctx) })
	})
}

func (fc *farCopies) absent(c *meta.ChunkInfo) bool {
	_, there := farCopy(c, fc.stores)
	return !there
}
