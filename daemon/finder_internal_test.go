package daemon

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/rpc"
)

// answersAt is a network in which one address answers.
type answersAt struct {
	Network
	address string
	dialled []string
}

func (n *answersAt) Dial(_ context.Context, address string, _ honeyant.NodeID, _ rpc.Proto) (rpc.Conn, error) {
	if n.dialled = append(n.dialled, address); address != n.address {
		return nil, honeyant.E("", honeyant.Unavailable, address, nil)
	}
	return nil, nil
}

func TestFinderDialsWhereANodeWasSeen(t *testing.T) {
	network := &answersAt{address: "192.0.2.9:7268"}
	f := &finder{Network: network, book: cluster.OpenAddressBook("", new(cluster.Identity)), known: always(colonyOf("v", "v"))}
	f.see(2, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 9), Port: 40000})
	if _, err := f.Dial(t.Context(), "n2:7268", 2, rpc.ProtoControl); err == nil {
		t.Fatal("the map's address answered")
	}
	if _, err := f.Dial(t.Context(), "n2:7268", 2, rpc.ProtoControl); err != nil {
		t.Fatalf("after dialling %q: %v", network.dialled, err)
	}
}

func TestFinderComparesLogsBeforeItReachesAStore(t *testing.T) {
	network, behind := &answersAt{address: "n2:7268"}, errors.New("this machine went back in time")
	f := &finder{Network: network, book: cluster.OpenAddressBook("", new(cluster.Identity)),
		compare: func(context.Context, honeyant.NodeID) error { return behind }}
	if _, err := f.Dial(t.Context(), "n2:7268", 2, rpc.ProtoChunk); !errors.Is(err, behind) {
		t.Errorf("a store: %v", err)
	}
	if _, err := f.Dial(t.Context(), "n2:7268", 2, rpc.ProtoControl); err != nil || !slices.Equal(network.dialled, []string{"n2:7268"}) {
		t.Errorf("a control call dialled %q: %v", network.dialled, err)
	}
}
