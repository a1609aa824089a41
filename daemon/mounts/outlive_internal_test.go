package mounts

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/internal/config"
)

// Without shared write buffers, a daemon may only begin afresh.
func TestALedgerIsNotResumedWithoutWriteBuffers(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root's mounts outlive the daemon")
	}
	m := New(t.Context(), Options{Pools: config.Pools{Write: 1 << 50}, Log: slog.New(slog.DiscardHandler),
		Hold: func(context.Context, string) error { return nil }})
	if err := m.keep(); err != nil || m.outlive(t.Context()) != nil || m.outliving.share(nil) != nil {
		t.Errorf("a first daemon fails, or lets its mounts outlive it: %v", err)
	}
	left, err := handover.NewLedger()
	if err != nil {
		t.Fatal(err)
	}
	m.outliving.ledger.Store(left)
	if err := m.keep(); !errors.Is(err, honeyant.Unavailable) {
		t.Errorf("with the last daemon's ledger: %v", err)
	}
}

// A daemon that is restarted before it has resumed anything must not turn a crash into an orderly
// end, or the next one neither waits for the leases nor reports writes that it cannot read.
func TestARestartDoesNotHideAnEarlierCrash(t *testing.T) {
	for name, crash := range map[string]bool{"crash": true, "restart": false} {
		t.Run(name, func(t *testing.T) {
			o := Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Hold: func(context.Context, string) error { return nil }}
			var running sync.WaitGroup
			t.Cleanup(running.Wait)
			running.Go(func() { _ = holder.Serve(t.Context(), o.Dir, holder.Options{Log: o.Log}) })
			must := func(errs ...error) {
				t.Helper()
				if err := errors.Join(errs...); err != nil {
					t.Fatal(err)
				}
			}
			first, err := holder.Start(t.Context(), o.Dir, func(context.Context) error { return nil })
			must(err)
			unreadable, err := os.Open(os.DevNull)
			must(err)
			must(first.Hold(bytesName, 0, unreadable), unreadable.Close(), first.Serve(true))
			if !crash {
				must(first.Leave())
			}
			must(first.Close())

			second := New(t.Context(), o)
			second.findLeft()
			must(second.Leave(t.Context()), second.outliving.client().Close())

			third := New(t.Context(), o)
			third.findLeft()
			defer third.outliving.client().Close()
			waits, loss := !third.outliving.leasesEnd.IsZero(), third.outliving.unread(&handover.State{})
			if !second.HandedOver() || waits != crash || (loss != nil) != crash {
				t.Errorf("handed over: %v; waits for leases: %v; reports: %v", second.HandedOver(), waits, loss)
			}
		})
	}
}
