package vfs

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// GetXattr returns an extended attribute, given its full name with the prefix ("user.", "trusted.",
// "security." or "system.posix_acl_"). It returns NoAttr if there is none.
func (v *Volume) GetXattr(ctx context.Context, ino honeyant.Ino, name string) ([]byte, error) {
	if value, ok, err := v.answerDoor(ctx, ino, name); ok {
		return value, err
	}
	r, err := ask(ctx, v.client, "volume.GetXattr", &meta.GetXattr{Volume: v.o.Volume, Ino: ino, Name: name})
	if err != nil {
		return nil, err
	}
	return r.Value, nil
}

// SetXattr sets an extended attribute; see meta.SetXattr. It fills in op's Volume.
func (v *Volume) SetXattr(ctx context.Context, op *meta.SetXattr) error {
	with := *op
	with.Volume = v.o.Volume
	if op.Name == record.XattrStage && op.Replace {
		return v.stage(ctx, &with)
	}
	if op.Name == record.XattrHold && op.Replace {
		return v.hold(ctx, &with)
	}
	r, err := ask(ctx, v.client, "volume.SetXattr", &with)
	if err != nil {
		return err
	}
	v.inodes.seen(r.Attr)
	return nil
}

// ListXattr lists the names of the extended attributes, sorted.
func (v *Volume) ListXattr(ctx context.Context, ino honeyant.Ino) ([]string, error) {
	r, err := ask(ctx, v.client, "volume.ListXattr", &meta.ListXattr{Volume: v.o.Volume, Ino: ino})
	if err != nil {
		return nil, err
	}
	return r.Names, nil
}

// RemoveXattr removes an extended attribute; NoAttr if there is none.
func (v *Volume) RemoveXattr(ctx context.Context, ino honeyant.Ino, name string) error {
	r, err := ask(ctx, v.client, "volume.RemoveXattr", &meta.RemoveXattr{Volume: v.o.Volume, Ino: ino, Name: name})
	if err != nil {
		return err
	}
	v.inodes.seen(r.Attr)
	return nil
}
