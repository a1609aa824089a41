package maintenance

import (
	"context"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/placement"
)

// Whereabouts lists on which machines the live chunks and the open sync logs are. Only those that
// are up in m count as safe.
func (s *Service) Whereabouts(ctx context.Context, m *honeyant.Map) (all []placement.RelianceData, err error) {
	listed := map[string]bool{}
	add := func(c *meta.ChunkInfo) {
		d := placement.RelianceData{Safe: judge(m, c).safe, Single: c.Placement().Asked() == 1}
		for _, r := range c.Replicas {
			store, _ := m.Store(r.Store)
			if !r.Bad && !r.Dropping && !storeGone(m, r.Store) {
				d.On = append(d.On, store.Node)
			}
		}
		slices.Sort(d.On)
		slices.Sort(d.Safe)
		key := fmt.Sprint(d)
		if !listed[key] {
			listed[key] = true
			all = append(all, d)
		}
	}
	// The logs come first: the data of one that ends meanwhile is in the chunks then.
	var logs []meta.SyncLog
	if s.o.Logs != nil {
		logs, err = s.o.Logs.SyncLogs()
	}
	if err != nil {
		return nil, err
	}
	for _, l := range logs {
		if !l.Open() {
			continue
		}
		like := &meta.ChunkInfo{}
		for _, store := range l.Stores {
			like.Replicas = append(like.Replicas, record.ReplicaInfo{Replica: honeyant.Replica{Store: store}})
		}
		add(like)
	}
	err = s.eachKind(ctx, func(c *meta.ChunkInfo, _, _ int64) {
		if c.Count > 0 {
			add(c)
		}
	})
	return all, err
}
