package mounts

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/mount/handover/ledger"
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
	left, err := ledger.New()
	if err != nil {
		t.Fatal(err)
	}
	m.outliving.ledger.Store(left)
	if err := m.keep(); !errors.Is(err, honeyant.Unavailable) {
		t.Errorf("with the last daemon's ledger: %v", err)
	}
}
