package fuse

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestAClosedGateAdmitsTheWritesOfAnUnlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g lockRequests
		if !g.Enter(opSetLk) || !g.Enter(opSetLkW) {
			t.Fatal("an open gate refuses")
		}
		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if g.Close(soon) == nil {
			t.Error("Close does not wait for the unlock")
		}
		for _, op := range []uint32{opRelease, opFlush, opGetLk, opSetLk, opSetLkW} {
			if g.Enter(op) {
				t.Errorf("opcode %d passes a closed gate", op)
			}
		}
		if !g.Enter(opWrite) {
			t.Error("a WRITE is refused")
		}
		g.Exit(opSetLk)
		if err := g.Close(t.Context()); err != nil { // the WRITE and the waiter are still there
			t.Error(err)
		}
	})
}
