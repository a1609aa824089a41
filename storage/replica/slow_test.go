package replica_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/storage/disk"
)

// slowNetwork carries so many bytes a second on each connection that is made through it.
type slowNetwork struct {
	rpc.Network
	rate int
	sent atomic.Int64
}

func (n *slowNetwork) Dial(ctx context.Context, addr string, to honeyant.NodeID, p rpc.Proto) (rpc.Conn, error) {
	c, err := n.Network.Dial(ctx, addr, to, p)
	return slowConn{c, n}, err
}

type slowConn struct {
	rpc.Conn
	n *slowNetwork
}

func (c slowConn) Write(p []byte) (int, error) {
	time.Sleep(time.Duration(len(p)) * time.Second / time.Duration(c.n.rate))
	c.n.sent.Add(int64(len(p)))
	return c.Conn.Write(p)
}

// [P4] A store that waits for bytes is not one that does not end: a chunk over a slow link takes as
// long as it takes, wherever in the chain that is. A disk that hangs behind such a link is found
// out all the same.
func TestSlowLink(t *testing.T) {
	for name, slow := range map[string]honeyant.NodeID{"to the first": 9, "between stores": 1} {
		for _, hangs := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newColony(t, 3)
					defer c.end()
					c.nodes[slow].stop()
					c.world.Kill(slow)
					link := &slowNetwork{Network: c.world.Node(slow, addrOf(slow)), rate: 150_000}
					c.start(slow, link, c.nodes[slow].disk)
					want := []honeyant.StoreID{10, 20}
					if hangs {
						c.nodes[2].disk.Inject(disk.Fault{Op: disk.OpSync, Delay: time.Hour})
						want = []honeyant.StoreID{10, 30}
					}
					targets := []honeyant.StoreID{10, 20}
					id, data := newChunk(honeyant.ChunkSize)
					began := time.Now()
					ref, err := c.client().Write(t.Context(), id, data, targets, upTo(targets, 3))
					if err != nil {
						t.Fatal(err)
					}
					c.mustHold(ref, data, want...)
					const once = honeyant.ChunkSize / 150_000 * time.Second
					if hangs {
						within(t, "with a disk that hangs", began, 2*once+15*time.Second)
					} else if within(t, "a slow write", began, once+time.Second); link.sent.Load() > honeyant.ChunkSize*11/10 {
						t.Errorf("%d bytes were sent", link.sent.Load())
					}
				})
			})
		}
	}
}
