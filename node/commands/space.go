package commands

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/util/feature"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/rpc/wire"
)

// divideSpace tells what the stored bytes are needed for. It reads counters only.
func (h *health) divideSpace(ctx context.Context, p *picture, s *admin.ByteStatus) error {
	if wire.LevelOf(p.m) < feature.Uses {
		return nil
	}
	r, err := meta.Do(ctx, h.direct, &meta.GetSpace{Volume: honeyant.MainVolume})
	if err != nil {
		return err
	}
	var inStores int64 // what their compaction has yet to free
	for _, beat := range h.tracker.Reports() {
		for _, u := range beat.Report.Stores {
			if st, ok := p.m.Store(u.ID); ok && st.State != honeyant.StoreRemoved {
				inStores += u.Waste
			}
		}
	}
	copies := p.jobs.Copies()
	if copies < 1 {
		copies = float64(max(1, p.copies))
	}
	s.Snapshots, s.Waste = int64(r.Saved), int64(r.Waste+r.Dead)+int64(float64(inStores)/copies)
	s.Files = max(0, int64(r.Chunks-r.Waste-r.Saved)-s.Trash)
	return nil
}
