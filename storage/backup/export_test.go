package backup

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

// DropPages stores the list as level 3 did: with the references of all chunks in it.
func DropPages(ctx context.Context, d meta.Doer) error {
	l, err := Load(ctx, d)
	if err != nil {
		return err
	}
	for _, k := range l.entries() {
		err = errors.Join(err, dropPages(ctx, d, k))
		k.paged = paging{}
	}
	_, saved := meta.Do(ctx, d, &meta.PutSetting{Name: setting, Value: wire.Marshal(l.fields)})
	return errors.Join(err, saved)
}
