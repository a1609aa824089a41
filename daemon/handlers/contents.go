package handlers

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/meta"
)

// shownQuotas bounds the answer: a colony may have a quota for each user.
const shownQuotas = 20

// Contents is what the dashboard shows besides the status. Paths start at the volume's root.
type Contents struct {
	Quotas     []api.QuotaStatus `json:"quotas"` // the fullest first
	MoreQuotas int               `json:"more_quotas"`
	Trash      *TrashSummary     `json:"trash,omitempty"` // nil: the colony has none
	Links      []api.LinkStatus  `json:"links"`
}

// TrashSummary sums up the trash.
type TrashSummary struct {
	Files   uint64    `json:"files"`
	Bytes   uint64    `json:"bytes"`            // in chunks and in the metadata
	Evicted time.Time `json:"evicted,omitzero"` // when files last left early, for lack of space
}

// contentsReport is polled. So it reads only the leader's applied state: it flushes no journal,
// recalls no lease, walks no tree and sends no request to a bucket.
type contentsReport struct {
	state State
	trash *leaderTrash
}

func (cr *contentsReport) contents(ctx context.Context, _ api.None) (c Contents, err error) {
	bin, err := cr.trash.bin().Status()
	if err != nil {
		return c, err
	}
	if bin.MaxFiles > 0 {
		c.Trash = &TrashSummary{Files: bin.Used.Files, Bytes: bin.Used.Bytes + bin.Used.Inline}
		c.Trash.Evicted, _ = trash.LastEarly(&bin)
	}
	if c.Links, err = buckets.KnownLink(ctx, applied{cr.state}); err != nil {
		return c, err
	}
	c.Quotas, c.MoreQuotas, err = fullestQuotas(ctx, applied{cr.state})
	return c, err
}

// fullestQuotas returns the quotas that are nearest to a limit, and the number of the others.
func fullestQuotas(ctx context.Context, d meta.Doer) (list []api.QuotaStatus, more int, _ error) {
	var all []meta.QuotaState
	counting := false
	for op := (&meta.GetQuotas{Volume: honeyant.MainVolume}); ; op.After = all[len(all)-1].ID {
		r, err := meta.Do(ctx, d, op)
		if err != nil {
			return nil, 0, err
		}
		if len(r.Quotas) == 0 {
			break
		}
		all, counting = append(all, r.Quotas...), r.Counting
	}
	slices.SortStableFunc(all, func(a, b meta.QuotaState) int { return cmp.Compare(fullness(b), fullness(a)) })
	list = []api.QuotaStatus{}
	for i, q := range all {
		if len(list) == shownQuotas {
			return list, len(all) - i, nil
		}
		p, err := meta.FindDirPath(ctx, d, q.Dir)
		if errors.Is(err, honeyant.Stale) || err == nil && p.Orphan {
			continue // the directory was deleted
		} else if err != nil {
			return nil, 0, err
		}
		if shownLimit(p.Path, q.Limit) != q.Limit {
			continue
		}
		list = append(list, quotaStatus(p.Path, q, counting))
	}
	return list, 0, nil
}

// fullness is the used share of the nearer limit.
func fullness(q meta.QuotaState) float64 {
	share := func(used, limit int64) float64 {
		if limit == 0 {
			return 0
		}
		return float64(used) / float64(limit)
	}
	return max(share(q.Used.Bytes, q.Limit.Bytes), share(q.Used.Files, q.Limit.Files))
}
