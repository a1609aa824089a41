package daemon

import (
	"context"
	"errors"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

// answeringAt is a network on which only one address answers.
type answeringAt struct {
	rpc.Network
	address string
}

type idleConn struct{ rpc.Conn }

func (idleConn) Close() error { return nil }

func (a answeringAt) Dial(_ context.Context, address string, _ honeyant.NodeID, _ rpc.Proto) (rpc.Conn, error) {
	if address != a.address {
		return nil, honeyant.Unavailable
	}
	return idleConn{}, nil
}

func TestOthersCheckTheLeadersOwnAddress(t *testing.T) {
	other := &peers{port: answeringAt{address: "outside:1"}}
	p := &peers{self: 1, port: answeringAt{address: "inside:1"}, tracked: always(colonyOf("v", "v", "v")), control: calling{2: olderProgram, 3: other.serve}}
	if err := p.reaches(t.Context(), 1, "outside:1"); err != nil {
		t.Error(err)
	}
	if err := p.reaches(t.Context(), 1, "inside:1"); !errors.Is(err, honeyant.Unavailable) {
		t.Errorf("an address that only it reaches: %v", err)
	}
	p.control = calling{2: olderProgram}
	if err := p.reaches(t.Context(), 1, "inside:1"); err != nil {
		t.Errorf("nobody can check: %v", err)
	}
}
