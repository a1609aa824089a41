package snapshot

import (
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// completeXattrs gives a clone the extended attributes that did not fit in its first operation.
func completeXattrs(ctx context.Context, o *Options, e meta.Cloned) error {
	if !e.More {
		return nil
	}
	has, err := meta.Do(ctx, o.Meta, &meta.ListXattr{Volume: o.Volume, Ino: e.Dst})
	if err != nil {
		return err
	}
	lacks := func(name string) bool { return !slices.Contains(has.Names, name) }
	return ignoreGone(copyXattrs(ctx, o, e.Src, e.Dst, lacks))
}

// copyXattrs copies the wanted extended attributes one by one.
func copyXattrs(ctx context.Context, o *Options, from, to honeyant.Ino, wanted func(name string) bool) error {
	all, err := meta.Do(ctx, o.Meta, &meta.ListXattr{Volume: o.Volume, Ino: from})
	if err != nil {
		return err
	}
	for _, name := range all.Names {
		if !wanted(name) {
			continue
		}
		x, err := meta.Do(ctx, o.Meta, &meta.GetXattr{Volume: o.Volume, Ino: from, Name: name})
		if err == nil {
			_, err = meta.Do(ctx, o.Meta, &meta.SetXattr{Volume: o.Volume, Ino: to, Name: name, Value: x.Value})
		}
		if err != nil && !errors.Is(err, honeyant.NoAttr) {
			return err
		}
	}
	return nil
}
