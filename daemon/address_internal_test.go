package daemon

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/internal/config"
)

func TestOwnAddressReportsEachMoveOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &ownAddress{self: 1, dir: config.Layout(t.TempDir()), cfg: &config.Config{Advertise: "old:1"}, log: discard}
		if err := a.detect(); err != nil || a.get() != "old:1" {
			t.Fatalf("detected %q, %v", a.get(), err)
		}
		watch := func() (moves []string) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			a.monitor(ctx, func(to string) { moves = append(moves, to) })
			return moves
		}
		a.cfg.Advertise = "new:1"
		if moves := watch(); len(moves) != 1 || moves[0] != "new:1" {
			t.Errorf("moved to %q", moves)
		}
		a.cfg.Advertise = "newer:1"
		if err := os.Mkdir(a.dir.MapFile(), 0o700); err != nil {
			t.Fatal(err)
		}
		if moves := watch(); moves != nil || a.get() != "new:1" {
			t.Errorf("without a readable map it moved to %q, and is at %q", moves, a.get())
		}
	})
}
