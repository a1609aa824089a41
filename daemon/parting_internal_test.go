package daemon

import (
	"context"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

func TestPartingWaitsForThoseThatStillWrite(t *testing.T) {
	rounds := 0
	busy := &parting{level: always(wire.Newest), flush: func(context.Context) bool { rounds++; return rounds < 3 }}
	never := func(context.Context, honeyant.NodeID, rpc.Method, []byte) ([]byte, error) {
		t.Error("it asks itself, or a node that is down")
		return nil, nil
	}
	p := &parting{self: 1, known: always(colonyOf("", "", "d", "", "")), control: calling{1: never, 2: busy.serve, 3: never, 4: olderProgram}}
	if p.part(t.Context()); rounds != 3 {
		t.Errorf("it asked %d times", rounds)
	}
}
