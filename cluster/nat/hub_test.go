package nat

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/memnet"
	"github.com/honeyant/honeyant/internal/rpc/rpctest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// port has the world's connections, and real TLS inside streams.
type port struct {
	rpc.Network
	*rpc.TLS
}

func (p port) Addr() string                        { return p.Network.Addr() }
func (p port) Listen(proto rpc.Proto) rpc.Listener { return p.Network.Listen(proto) }
func (p port) Dial(ctx context.Context, addr string, node honeyant.NodeID, proto rpc.Proto) (rpc.Conn, error) {
	return p.Network.Dial(ctx, addr, node, proto)
}

// closedPort is a listener to which nobody connects.
type closedPort struct{}

func (closedPort) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (closedPort) Close() error              { return nil }
func (closedPort) Addr() net.Addr            { return noAddress{} }

// rig is n1, which relays two connections, and n2 and n3 behind NAT. All echo on rpc.ProtoChunk.
type rig struct {
	world     *memnet.World
	authority *rpctest.Authority
	hubs      map[honeyant.NodeID]*Hub
}

// run gives node n3 the certificate of third.
func run(t *testing.T, third honeyant.NodeID, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{memnet.New(), must(rpctest.NewAuthority()), map[honeyant.NodeID]*Hub{}}
		m := &honeyant.Map{Nodes: []honeyant.Node{{ID: 1, Address: "n1:1"}, {ID: 2, Address: honeyant.NAT}, {ID: 3, Address: honeyant.NAT}}}
		var all sync.WaitGroup
		t.Cleanup(all.Wait)
		for i, as := range []honeyant.NodeID{1, 2, third} {
			n := m.Nodes[i]
			inner := rpc.NewTLS(closedPort{}, must(r.authority.Member(as)), rpc.Options{})
			t.Cleanup(func() { inner.Close() })
			r.world.Hide(n.ID, n.BehindNAT())
			h := New(Options{Self: n.ID, Port: port{r.world.Node(n.ID, n.ID.String()+":1"), inner}, NAT: n.BehindNAT(), Most: 2, Changed: func() {},
				Book: cluster.OpenAddressBook("", new(cluster.Identity)), Map: func() *honeyant.Map { return m }, Log: slog.New(slog.DiscardHandler)})
			r.hubs[n.ID] = h
			l := inner.Listen(rpc.ProtoChunk)
			all.Go(func() { h.Run(t.Context()) })
			all.Go(func() {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					all.Go(func() {
						defer conn.Close()
						_, _ = io.Copy(conn, conn)
					})
				}
			})
		}
		time.Sleep(time.Second)
		test(t, r)
	})
}

func (r *rig) dial(from, to honeyant.NodeID) (rpc.Conn, error) {
	return r.hubs[from].Dial(context.Background(), to, rpc.ProtoChunk)
}

func echoes(conn rpc.Conn, text []byte) bool {
	got := make([]byte, len(text))
	_, err := conn.Write(text)
	if err == nil {
		_, err = io.ReadFull(conn, got)
	}
	return err == nil && bytes.Equal(got, text)
}

var secret = bytes.Repeat([]byte("the queen's recipe "), 3000)

// The world does not encrypt, so its taps see what the relay has after its own TLS.
func TestRelayCanNeitherReadNorChange(t *testing.T) {
	run(t, 3, func(t *testing.T, r *rig) {
		var seen []byte
		for _, to := range []honeyant.NodeID{2, 3} {
			r.world.Tap(1, to, func(_ rpc.Proto, b []byte) []byte { seen = append(seen, b...); return b })
		}
		conn := must(r.dial(2, 3))
		if conn.Peer() != 3 || !echoes(conn, secret) || !echoes(must(r.dial(1, 3)), secret) {
			t.Fatal("no echo from n3")
		}
		r.world.Heal(1, 2)
		r.world.Tap(1, 3, func(_ rpc.Proto, b []byte) []byte {
			if b = bytes.Clone(b); len(b) > 100 {
				b[100]++
			}
			return b
		})
		if len(seen) < 2*len(secret) || bytes.Contains(seen, []byte("queen")) {
			t.Errorf("the relay has passed on %d bytes, or can read them", len(seen))
		}
		if _, err := conn.Write(secret[:200]); err != nil {
			t.Fatal(err)
		}
		if n, err := conn.Read(make([]byte, 200)); err == nil {
			t.Errorf("%d changed bytes came back", n)
		}
	})
}

func TestEndsProveThemselves(t *testing.T) {
	run(t, 4, func(t *testing.T, r *rig) {
		if _, err := r.dial(2, 3); !errors.Is(err, honeyant.Permission) {
			t.Errorf("another node answers: %v", err)
		}
	})
	run(t, 3, func(t *testing.T, r *rig) {
		r.authority.Remove(2)
		if conn, err := r.dial(2, 3); err == nil && echoes(conn, secret[:10]) {
			t.Error("a removed node is served")
		}
	})
}

func TestOnlyMembersAreRelayed(t *testing.T) {
	authority := must(rpctest.NewAuthority())
	relay, removed := must(authority.Listen(1, rpc.Options{})), must(authority.Listen(2, rpc.Options{}))
	defer relay.Close()
	defer removed.Close()
	relay.Listen(rpc.ProtoRelay)
	authority.Remove(2)
	conn, err := removed.Dial(t.Context(), relay.Addr(), 1, rpc.ProtoRelay)
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	if err == nil || errors.Is(err, io.EOF) { // EOF: accepted, but nobody took the connection
		t.Errorf("the handshake is not refused: %v", err)
	}
}

func TestRelayIsBounded(t *testing.T) {
	run(t, 3, func(t *testing.T, r *rig) {
		idle, busy := must(r.dial(2, 3)), must(r.dial(3, 2))
		if _, err := r.dial(2, 3); !errors.Is(err, errBusy) || !errors.Is(err, honeyant.Unavailable) {
			t.Errorf("a third connection: %v", err)
		}
		time.Sleep(idleAfter)
		echoes(busy, secret)
		if third := must(r.dial(2, 3)); !echoes(third, secret) || !echoes(busy, secret) || echoes(idle, secret) {
			t.Error("the idle connection has not made room")
		}
		busy.Close()
		synctest.Wait()
		must(r.dial(2, 3))
	})
}

func TestLineComesBack(t *testing.T) {
	run(t, 3, func(t *testing.T, r *rig) {
		conn := must(r.dial(2, 3))
		time.Sleep(5 * time.Minute)
		if !echoes(conn, secret) {
			t.Error("an idle connection has ended")
		}
		r.world.Cut(1, 2)
		began := time.Now()
		if _, err := conn.Read(make([]byte, 1)); err == nil || time.Since(began) > silence || len(r.hubs[2].Lines()) > 0 {
			t.Errorf("after %v: %v, lines to %v", time.Since(began), err, r.hubs[2].Lines())
		}
		time.Sleep(5 * time.Minute)
		if _, err := r.dial(3, 2); !errors.Is(err, errNoLine) {
			t.Errorf("without a line: %v", err)
		}
		r.world.Heal(1, 2)
		time.Sleep(2 * mostPause)
		if !echoes(must(r.dial(3, 2)), secret) {
			t.Error("no echo")
		}
	})
}

func TestBadRequestsEndTheirConnectionOnly(t *testing.T) {
	run(t, 3, func(t *testing.T, r *rig) {
		for _, sent := range []string{"", "\x01", "\x09\x00\x00\x00\x00\x00\x00\x00\x00", "\x02\x00\x00\x00\x00\x00\x00\x00\x07", "\x03\x00\x00\x00\x00\x00\x00\x00\x63"} {
			conn := must(r.hubs[2].o.Port.Dial(t.Context(), "n1:1", 1, rpc.ProtoRelay))
			must(conn.Write([]byte(sent)))
			if got := must(io.ReadAll(conn)); len(got) > 0 && !bytes.Equal(got, []byte{replyNoLine}) {
				t.Errorf("%q gets %q", sent, got)
			}
		}
		if !echoes(must(r.dial(2, 3)), secret) {
			t.Error("no echo")
		}
	})
}
