package buckets

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

// KnownLink lists the links without testing them, since each request to a bucket may cost money.
func KnownLink(ctx context.Context, d meta.Doer) ([]api.LinkStatus, error) {
	all, err := setting.LoadJSON[records](ctx, d, LinksSetting)
	if err != nil {
		return nil, err
	}
	list := []api.LinkStatus{}
	for root, r := range all {
		at, err := meta.FindDirPath(ctx, d, root)
		if errors.Is(err, honeyant.Stale) || errors.Is(err, honeyant.NotExist) || err == nil && at.Orphan {
			continue
		} else if err != nil {
			return nil, err
		}
		list = append(list, r.status(at.Path))
	}
	slices.SortFunc(list, func(a, b api.LinkStatus) int { return cmp.Compare(a.Path, b.Path) })
	return list, nil
}
