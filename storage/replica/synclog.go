package replica

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/failpoint"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/storage/chunk"
)

// SyncLogs reaches the sync logs of all stores; chunk.SyncLogs documents the methods. Safe for
// concurrent use.
type SyncLogs struct{ c *Client }

// SyncLogs returns the client's access to sync logs.
func (c *Client) SyncLogs() SyncLogs { return SyncLogs{c} }

// Create starts a log on all of the stores.
func (ls SyncLogs) Create(ctx context.Context, id honeyant.ChunkID, stores []honeyant.StoreID) error {
	return ls.onAll(ctx, stores, request{op: opLogCreate, chunk: id})
}

// Append returns nil once all of the stores have the record on stable storage. It keeps record.
func (ls SyncLogs) Append(ctx context.Context, id honeyant.ChunkID, stores []honeyant.StoreID, seq uint64, restart bool, record []byte) error {
	err := ls.onAll(ctx, stores, request{op: opLogAppend, chunk: id, generation: honeyant.Generation(seq), eager: restart, record: record})
	if err == nil && failpoint.LostStoreAck.Hit() {
		err = unknown()
	}
	return err
}

// Remove deletes a log from all of the stores.
func (ls SyncLogs) Remove(ctx context.Context, id honeyant.ChunkID, stores []honeyant.StoreID) error {
	return ls.onAll(ctx, stores, request{op: opLogRemove, chunk: id})
}

// Seal ends a log on one store, and returns the number of its last record, or 0.
func (ls SyncLogs) Seal(ctx context.Context, id honeyant.ChunkID, store honeyant.StoreID) (last uint64, err error) {
	r, err := ls.read(ctx, request{op: opLogSeal, chunk: id, store: store})
	return r.last, err
}

// Check is Seal, but fails unless the copy has all acknowledged records after record done.
func (ls SyncLogs) Check(ctx context.Context, id honeyant.ChunkID, store honeyant.StoreID, done uint64) (last uint64, err error) {
	r, err := ls.read(ctx, request{op: opLogSeal, chunk: id, store: store, generation: honeyant.Generation(done), eager: true})
	return r.last, err
}

// Read is Seal, but also returns the records, which end with number last.
func (ls SyncLogs) Read(ctx context.Context, id honeyant.ChunkID, store honeyant.StoreID) (last uint64, records [][]byte, err error) {
	r, err := ls.read(ctx, request{op: opLogRead, chunk: id, store: store})
	return r.last, r.records, err
}

// List returns the logs of a store.
func (ls SyncLogs) List(ctx context.Context, store honeyant.StoreID) ([]honeyant.ChunkID, error) {
	r, err := ls.read(ctx, request{op: opLogList, store: store})
	return r.logs, err
}

// logReply answers opLogSeal, opLogRead and opLogList.
type logReply struct {
	last    uint64
	records [][]byte
	logs    []honeyant.ChunkID
}

func (r *logReply) fields(c *wire.Codec) {
	wire.Uint(c, &r.last)
	wire.Slice(c, &r.records, maxMessage, func(c *wire.Codec, b *[]byte) { c.View(b, maxMessage) })
	wire.Slice(c, &r.logs, maxMessage, wire.Chunk)
}

func (ls SyncLogs) read(ctx context.Context, r request) (reply logReply, err error) {
	answer, err := ls.begin(ctx, &r)()
	if err == nil {
		err = wire.Receive(answer, reply.fields)
	}
	return reply, err
}

// onAll sends a request to all of the stores, and then collects the answers. One goroutine does
// that, because waking another would delay its request by a fifth of a commit.
func (ls SyncLogs) onAll(ctx context.Context, stores []honeyant.StoreID, r request) (err error) {
	finishes := make([]func() ([]byte, error), len(stores))
	for i, store := range stores {
		one := r
		one.store = store
		finishes[i] = ls.begin(ctx, &one)
	}
	for _, finish := range finishes {
		_, failure := finish()
		err = errors.Join(err, failure)
	}
	return err
}

// begin starts a request. finish does not wait beyond ctx for a local disk that hangs.
func (ls SyncLogs) begin(ctx context.Context, r *request) (finish func() ([]byte, error)) {
	c := ls.c
	if err := c.stamp(r); err != nil {
		return failed(err)
	}
	s, local := c.o.Local.Store(r.store)
	if !local {
		to, err := c.locate(r.store)
		if err != nil {
			return failed(err)
		}
		return c.begin(ctx, to, r, c.o.Patience, false)
	}
	var answer []byte
	done := make(chan error, 1)
	c.wg.Go(func() {
		err := admit(s, r.incarnation)
		if err == nil {
			answer, err = serveLog(c.o.level(), s, r)
		}
		done <- err
	})
	return func() ([]byte, error) {
		select {
		case err := <-done:
			return answer, err
		case <-ctx.Done():
			return nil, unavailable("replica.SyncLog", c.o.Self, ctx.Err())
		}
	}
}

// serveLog runs a request for a sync log on a store of this process.
func serveLog(level wire.Level, store ChunkStore, r *request) ([]byte, error) {
	keeper, ok := store.(interface{ SyncLogs() *chunk.SyncLogs })
	if !ok {
		return nil, honeyant.E("replica.SyncLog", honeyant.Unsupported, r.store.String(), nil)
	}
	logs := keeper.SyncLogs()
	var reply logReply
	var err error
	switch r.op {
	case opLogCreate:
		return nil, logs.Create(r.chunk)
	case opLogAppend:
		return nil, logs.Append(r.chunk, uint64(r.generation), r.eager, r.record)
	case opLogRemove:
		return nil, logs.Remove(r.chunk)
	case opLogList:
		reply.logs, err = logs.List()
	default:
		if r.op == opLogSeal && r.eager {
			reply.last, err = logs.Check(r.chunk, uint64(r.generation))
			break
		}
		var first uint64
		if first, reply.records, err = logs.Seal(r.chunk); first > 0 {
			reply.last = first + uint64(len(reply.records)) - 1
		}
		if r.op == opLogSeal {
			reply.records = nil
		}
	}
	return level.Marshal(reply.fields), err
}
