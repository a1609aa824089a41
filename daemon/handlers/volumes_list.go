package handlers

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/meta"
)

// mostVolumes bounds a listing, so that it fits into the daemon's memory and into one answer.
const mostVolumes = 20_000

// list asks the leader twice for each page of volumes, since it may be far away.
func (vc *volumeCommands) list(ctx context.Context, _ api.None) ([]volumes.Volume, error) {
	all := []volumes.Volume{}
	above, err := meta.Do(ctx, vc.meta, &meta.Lookup{Volume: honeyant.MainVolume, Parent: honeyant.RootIno, Name: volumes.Dir})
	if errors.Is(err, honeyant.NotExist) || err == nil && !above.Attr.IsDir() {
		return all, nil
	} else if err != nil {
		return nil, err
	}
	index := map[honeyant.Ino]int{}
	for op := (&meta.ReadDirXattr{Volume: honeyant.MainVolume, Dir: above.Attr.Ino, Name: volumes.Marker}); len(all) < mostVolumes; {
		page, err := meta.Do(ctx, vc.meta, op)
		if err != nil {
			return nil, err
		}
		for _, e := range page.Entries {
			if e.Type != honeyant.ModeDir || volumes.CheckName(e.Name) != nil { // such as an unfinished volume
				continue
			}
			d := &volumeDir{name: e.Name, attr: honeyant.Attr{Ino: e.Ino}}
			if err := d.readMarker(e.Value); err != nil {
				return nil, err
			}
			index[e.Ino], all = len(all), append(all, d.describe())
		}
		if op.Cookie, op.After = page.Cookie, page.After; page.EOF {
			break
		}
	}
	for op := (&meta.GetQuotas{Volume: honeyant.MainVolume}); len(all) > 0; {
		page, err := meta.Do(ctx, vc.meta, op)
		if err != nil {
			return nil, err
		}
		for _, q := range page.Quotas {
			if i, ok := index[q.Dir]; ok {
				noteQuota(&all[i], q)
			}
			op.After = q.ID
		}
		if len(page.Quotas) < meta.QuotasPerPage {
			break
		}
	}
	slices.SortFunc(all, func(a, b volumes.Volume) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}
