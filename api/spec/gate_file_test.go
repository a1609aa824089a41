package spec

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestAGateHoldsNewRequestsAndWaitsForTheOthers(t *testing.T) {
	g := GateOf(t.TempDir(), "shop")
	synctest.Test(t, func(t *testing.T) {
		soon := func() context.Context {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			t.Cleanup(cancel)
			return ctx
		}
		var note int
		if err := errors.Join(g.Close(soon()), g.Open(1)); err != nil || g.Opened(&note).IsZero() || note != 1 {
			t.Fatal(note, err)
		}
		running, waited, err := g.Enter(soon())
		if err != nil || waited {
			t.Fatal(waited, err)
		}
		for range 2 { // the second is a daemon that has restarted
			if err := g.Close(soon()); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("it has drained while a request runs: %v", err)
			}
		}
		if _, _, err := g.Enter(soon()); err == nil || !g.Opened(&note).IsZero() {
			t.Fatal("a request has passed a closed gate")
		}
		if err := errors.Join(running.Close(), g.Close(soon())); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Second/2, func() { _ = g.Open(2) })
		held, waited, err := g.Enter(soon())
		if err != nil || !waited {
			t.Fatal(waited, err)
		}
		held.Close()
	})
}
