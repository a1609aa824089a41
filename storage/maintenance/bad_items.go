package maintenance

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
)

// maxBadItems bounds the items that one pass leaves out. With more, the fault is hardly theirs.
const maxBadItems = 64

var errUnchecked = errors.New("some chunks could not be checked; honeyant status says why")

// badItems lets a pass get past the chunks at which it meets a bug (rule 47). Safe for concurrent
// use.
type badItems struct{ count atomic.Int32 }

// try runs the work on one chunk. After a panic or an internal error, which status then names, it
// reports bad instead of an error. Other errors, such as an outage, would meet the next chunk too.
func (b *badItems) try(ctx context.Context, what string, id honeyant.ChunkID, work func() error) (bad bool, err error) {
	name := what + " of chunk " + id.String()
	err = worker.Guard(worker.WithWork(ctx, name), work)()
	if err == nil || honeyant.KindOf(err) != honeyant.Internal || b.count.Add(1) > maxBadItems {
		return false, err
	}
	worker.DefectsOf(ctx).Note(name, err)
	return true, nil
}

// pass is try for work whose caller relies on no result.
func (b *badItems) pass(ctx context.Context, what string, id honeyant.ChunkID, work func() error) error {
	_, err := b.try(ctx, what, id, work)
	return err
}
