package meta

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
)

// Nothing expires the versions in /.conflicts, so people must see what they take. Its quota counts
// that.

// ConflictBytes returns the size of the files in /.conflicts, or 0 if it has no quota.
func ConflictBytes(ctx context.Context, d Doer) (int64, error) {
	const v = honeyant.MainVolume
	top, err := Do(ctx, d, &Lookup{Volume: v, Parent: honeyant.RootIno, Name: conflictsDir})
	if errors.Is(err, honeyant.NotExist) || err == nil && top.Attr.Quota == 0 {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	r, err := Do(ctx, d, &GetQuotas{Volume: v, Quota: top.Attr.Quota})
	if err != nil || len(r.Quotas) == 0 || r.Quotas[0].Dir != top.Attr.Ino {
		return 0, err
	}
	return r.Quotas[0].Used.Bytes, nil
}
