package mounts

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/fuse/holder"
)

// leaveHolder leaves a holder in dir that keeps a socket, and cannot answer for it, like that of
// version 0.3.0. The channel gets the result when it ends.
func leaveHolder(t *testing.T, dir string) <-chan error {
	ended := make(chan error, 1)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	last, err := holder.Start(t.Context(), dir, func(context.Context) error {
		go func() { ended <- holder.Serve(t.Context(), dir, holder.Options{Log: slog.New(slog.DiscardHandler)}) }()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	defer last.Close()
	if err := last.Hold(holder.KeptPrefix+"socket", 0, os.Stdin); err != nil || last.Leave() != nil {
		t.Fatal(err)
	}
	return ended
}

func TestAnOldHolderStaysAndItsHelperEnds(t *testing.T) {
	dir := t.TempDir()
	leaveHolder(t, dir)
	helperEnded := leaveHolder(t, filepath.Join(dir, "holder.2"))
	var log strings.Builder
	m := New(t.Context(), Options{Dir: dir, Log: slog.New(slog.NewTextHandler(&log, nil)), Hold: func(context.Context, string) error { return nil }})
	m.findLeft()
	if m.Kept()["socket"] == nil {
		t.Fatal("what the old holder keeps is lost")
	}
	defer m.outliving.client().Close()
	if !strings.Contains(log.String(), "honeyant daemon stop && honeyant daemon start") {
		t.Errorf("the log has %q", &log)
	}
	select {
	case <-helperEnded:
	case <-time.After(holder.Patience / 2):
		t.Error("the second holder stays")
	}
}
