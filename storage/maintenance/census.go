package maintenance

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Census holds the uncompressed sizes of the chunks, in bytes.
type Census struct {
	Live, Cold int64                     // each chunk once
	OnMachines int64                     // each live chunk that has a copy there, once
	Copies     int64                     // all copies of these
	ByNode     map[honeyant.NodeID]int64 // with copies that wait to be deleted
}

// Census adds up all chunks.
func (s *Service) Census(ctx context.Context, m *honeyant.Map) (sum Census, err error) {
	sum.ByNode = map[honeyant.NodeID]int64{}
	err = s.eachKind(ctx, func(c *meta.ChunkInfo, _, size int64) {
		copies := int64(0)
		for _, r := range c.Replicas {
			if st, ok := m.Store(r.Store); ok && !st.IsBucket() && st.State != honeyant.StoreRemoved {
				sum.ByNode[st.Node] += size
				copies += size
			}
		}
		if c.Count == 0 {
			return
		}
		sum.Live += size
		sum.Copies += copies
		sum.OnMachines += min(size, copies)
		if c.Cold {
			sum.Cold += size
		}
	})
	return sum, err
}

// eachKind shows all chunks, dead ones too, as of a moment after the call began. c stands for count
// chunks of so many bytes. It reads them only if the healer has no exact counts.
func (s *Service) eachKind(ctx context.Context, each func(c *meta.ChunkInfo, count, bytes int64)) error {
	if _, err := meta.Do(ctx, s.o.Meta, &meta.Counts{Volume: s.o.Volume}); err != nil { // this node still leads
		return err
	}
	if ks := s.heal.kinds.Load(); ks != nil && s.watches() {
		if all := ks.all(); !ks.feed.Outdated() && ks == s.heal.kinds.Load() {
			for _, k := range all {
				each(&k.like, k.count, k.bytes)
			}
			return nil
		}
	}
	return scan(ctx, &polled{s: s}, func(c *meta.ChunkInfo) { each(c, 1, int64(c.Sum.Length)) }, nil)
}
