package handlers

import (
	"cmp"
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/meta"
)

// adopt gives a hidden tree the settings of a volume, and then its name (V1). It can be repeated.
func (vc *volumeCommands) adopt(ctx context.Context, req volumes.Request) (none api.None, err error) {
	if err := cmp.Or(volumes.CheckName(req.Name), req.Check()); err != nil {
		return none, err
	}
	d := &volumeDir{name: volumes.StagingPrefix + req.Name, marker: vc.newMarker(req.Options, req.Origin)}
	if d.v, d.attr, err = vc.paths.find(ctx, volumePath(d.name)); err != nil {
		return none, err
	}
	above, err := d.v.Lookup(ctx, honeyant.RootIno, volumes.Dir)
	if err == nil {
		err = vc.configure(ctx, d, req.Options)
	}
	if err == nil && req.Size == 0 { // a restored tree has its old quota
		_, err = vc.quotas.setQuota(ctx, api.QuotaRequest{PathRequest: volumePath(d.name), Bytes: &req.Size})
		if errors.Is(err, honeyant.NotExist) { // it had none
			err = nil
		}
	}
	if err == nil {
		err = d.v.Rename(ctx, &meta.Rename{OldParent: above.Ino, OldName: d.name, NewParent: above.Ino, NewName: req.Name, NoReplace: true})
	}
	if err != nil {
		return none, err
	}
	return none, syncDirectory(ctx, d.v, above.Ino)
}
