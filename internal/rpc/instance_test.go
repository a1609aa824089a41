package rpc_test

import (
	"testing"

	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/rpctest"
)

// A network without a number shakes hands as older programs do.
func TestBothEndsShowTheirInstance(t *testing.T) {
	a := must[*rpctest.Authority](t)(rpctest.NewAuthority())
	for _, shown := range [][2]uint64{{7, 1 << 63}, {7, 0}, {0, 7}} {
		one, two := network(t, a, 1, rpc.Options{Instance: shown[0]}), network(t, a, 2, rpc.Options{Instance: shown[1]})
		near, far := join(t, one, two, rpc.ProtoControl)
		if got := [2]uint64{rpc.InstanceOf(far), rpc.InstanceOf(near)}; got != shown {
			t.Errorf("they show %v, and see %v", shown, got)
		}
		if near, _ := join(t, one, two, rpc.ProtoJoin); rpc.InstanceOf(near) != 0 {
			t.Error("a stranger sees the number")
		}
	}
}
