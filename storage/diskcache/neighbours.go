package diskcache

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/storage/chunk"
)

// The methods of rpc.ProtoCache.
const (
	methodHave rpc.Method = iota + 1
	methodRead
)

const (
	maxAsked     = 8                      // neighbours for one miss
	haveDeadline = 100 * time.Millisecond // a slower neighbour is no better than a bucket
	readDeadline = time.Second
	avoidFor     = 30 * time.Second // after a neighbour has missed a deadline
	maxRead      = 4 * frameSize
)

type request struct {
	Name          Name
	First, Length uint32
}

func (r *request) fields(c *wire.Codec) {
	wire.Chunk(c, &r.Name)
	wire.Uint(c, &r.First)
	wire.Uint(c, &r.Length)
}

// Serve is the rpc.Handler that answers neighbours. It never fetches anything for them.
func (c *Cache) Serve(_ context.Context, _ honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	const op = "diskcache.Serve"
	var r request
	if err := wire.Receive(req, r.fields); err != nil {
		return nil, err
	}
	if m == methodHave {
		return binary.BigEndian.AppendUint64(nil, c.frames(r.Name)), nil
	}
	if m != methodRead || r.Length > maxRead || int(r.First)+chunk.Frames(r.Length) > maxFrames {
		return nil, honeyant.E(op, honeyant.Invalid, r.Name.String(), nil)
	}
	p := make([]byte, r.Length, r.Length+4)
	if c.get(r.Name, int(r.First), p) < len(p) {
		return nil, honeyant.E(op, honeyant.NotExist, r.Name.String(), nil)
	}
	return binary.BigEndian.AppendUint32(p, chunk.FrameCRC(r.Name, r.First, p)), nil
}

// Neighbours reads from the caches of other nodes. It is safe for concurrent use.
type Neighbours struct {
	Calls rpc.Caller

	avoided sync.Map // honeyant.NodeID: until which time.Time
}

// get is Cache.get at a neighbour.
func (n *Neighbours) get(ctx context.Context, s Source, first int, p []byte) (done int) {
	node := n.find(ctx, s, first)
	if node == 0 {
		return 0
	}
	for part := range slices.Chunk(p, maxRead) {
		r := request{s.Name, uint32(first + done/frameSize), uint32(len(part))}
		got := n.call(ctx, node, methodRead, r, readDeadline)
		if len(got) != len(part)+4 || chunk.FrameCRC(r.Name, r.First, got[:len(part)]) != binary.BigEndian.Uint32(got[len(part):]) {
			break
		}
		done += copy(part, got)
	}
	return done
}

// find returns the first neighbour to answer that it has the frame, or 0.
func (n *Neighbours) find(ctx context.Context, s Source, frame int) honeyant.NodeID {
	answers, asked := make(chan honeyant.NodeID, maxAsked), 0
	for _, node := range s.Neighbours {
		if until, ok := n.avoided.Load(node); asked == maxAsked || ok && time.Now().Before(until.(time.Time)) {
			continue
		}
		asked++
		go func() {
			got := n.call(ctx, node, methodHave, request{Name: s.Name}, haveDeadline)
			if len(got) != 8 || binary.BigEndian.Uint64(got)>>frame&1 == 0 {
				node = 0
			}
			answers <- node
		}()
	}
	for range asked {
		if node := <-answers; node != 0 {
			return node
		}
	}
	return 0
}

// call returns the answer, or nil.
func (n *Neighbours) call(ctx context.Context, node honeyant.NodeID, m rpc.Method, r request, deadline time.Duration) []byte {
	bounded, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	got, err := n.Calls.Call(bounded, node, m, wire.Marshal(r.fields))
	if err == nil {
		return got
	}
	if ctx.Err() == nil && !errors.Is(err, honeyant.NotExist) {
		n.avoided.Store(node, time.Now().Add(avoidFor))
	}
	return nil
}
