package trash_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// buggyUndelete panics at an Undelete, once all other goroutines wait.
type buggyUndelete struct{ meta.Doer }

func (b buggyUndelete) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if _, ok := op.(*meta.Undelete); ok {
		synctest.Wait()
		panic("a bug")
	}
	return b.Doer.Do(ctx, op)
}

func TestAPanicAtADirectoryEndsTheRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBare(t, wire.Newest, nil)
		r.make("/top/", "/top/a", "/top/b")
		r.remove("/top", 0)
		r.pass(0)
		buggy := r.Bin
		buggy.Meta = buggyUndelete{r}
		ctx := worker.WithDefects(t.Context(), worker.NewDefects(slog.New(slog.DiscardHandler)))
		if _, err := buggy.RestoreAll(ctx, trash.Wanted{Path: "/top"}); !errors.Is(err, honeyant.Internal) {
			t.Errorf("the restore ended with %v", err)
		}
		r.restoreAll(trash.Wanted{Path: "/top"})
		if r.ino("/top/a") == 0 || r.ino("/top/b") == 0 {
			t.Error("the next restore has not brought the files back")
		}
	})
}
