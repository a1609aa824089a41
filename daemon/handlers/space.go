package handlers

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/meta"
)

// divideSpace tells what the stored bytes are needed for. It reads counters only.
func (h *healthReporter) divideSpace(ctx context.Context, p *picture, s *api.ByteStatus) error {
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
