package vfs

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// parts is what the write path, the read path and the accounting of space need, without a Volume.
// It stands in for the leader and the stores.
type parts struct {
	o         *Options
	bg        *background
	inodes    *inodeTable
	admission *admission

	mu     sync.Mutex
	free   int64                             // of each of the two stores
	ops    []meta.Op                         // what the leader was asked
	answer func(meta.Op) (meta.Reply, error) // nil, nil: the default
	chunks map[honeyant.ChunkID][]byte
	reads  int
	broken func(honeyant.ChunkID) error // fails reads
	takers int                          // stores that accept a chunk
	freed  int                          // deleted replicas
}

// withParts runs a test in fake time.
func withParts(t *testing.T, name string, test func(*testing.T, *parts)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p, mu := &parts{free: 1 << 40, takers: 2, chunks: map[honeyant.ChunkID][]byte{}}, new(syncx.SpinMutex)
			p.o, p.bg = &Options{Chunks: p, Map: p.clusterMap, Log: slog.New(slog.DiscardHandler)}, newBackground(mu)
			p.o.setDefaults()
			defer p.bg.stop()
			state := metacache.New(metacache.Options{Files: struct{ metacache.Files }{}, Context: p.bg.ctx, FlushInterval: time.Second})
			cl := &client{o: p.o, link: session.NewLink(session.New(p)), state: state, fences: new(fence.Table)}
			p.inodes = &inodeTable{o: p.o, client: cl, link: cl.link, state: state, losses: new(lossLog), mu: mu, byIno: map[honeyant.Ino]*inode{}, wrote: map[honeyant.Ino]*inode{}}
			p.admission = &admission{
				o: p.o, leader: p, metadataFull: state.Full, credit: &spaceCredit{o: p.o, unstored: new(unstoredBytes)},
				policies: &policies{o: p.o, leader: p, policyDir: state.PolicyAt, mu: mu, byDir: map[honeyant.Ino]policyAt{}},
			}
			test(t, p)
		})
	})
}

func (p *parts) clusterMap() *honeyant.Map {
	m := new(honeyant.Map)
	for id := range honeyant.NodeID(2) {
		m.Nodes = append(m.Nodes, honeyant.Node{ID: id + 1, State: honeyant.NodeUp})
		m.Stores = append(m.Stores, honeyant.Store{ID: honeyant.StoreID(id + 1), Node: id + 1, State: honeyant.StoreActive, Capacity: 1 << 40, Available: p.free})
	}
	return m
}

func (*parts) ID() honeyant.SessionID { return 1 }
func (*parts) Incarnation() uint32    { return 1 }

func (p *parts) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ops = append(p.ops, op)
	if p.answer != nil {
		if r, err := p.answer(op); r != nil || err != nil {
			return r, err
		}
	}
	switch op := op.(type) {
	case *meta.GetPolicy:
		return new(meta.PolicyReply), nil
	case *meta.Commit:
		return &meta.CommitReply{Attr: honeyant.Attr{Ino: op.Ino, Version: uint64(len(p.ops)), Size: op.Extents[len(op.Extents)-1].End()}}, nil
	}
	return nil, honeyant.Unsupported
}

// asked lists the operations of one type that the leader got.
func asked[O meta.Op](p *parts) (all []O) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, op := range p.ops {
		if op, ok := op.(O); ok {
			all = append(all, op)
		}
	}
	return all
}

func (p *parts) Write(_ context.Context, id honeyant.ChunkID, data []byte, targets []honeyant.StoreID, _ func([]honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.chunks[id] = slices.Clone(data)
	ref := honeyant.ChunkRef{ID: id, Sum: honeyant.ChunkSum{Length: uint32(len(data))}}
	for _, store := range targets[:p.takers] {
		ref.Replicas = append(ref.Replicas, honeyant.Replica{Store: store})
	}
	return ref, nil
}

func (p *parts) Read(_ context.Context, ref honeyant.ChunkRef, into []byte, off uint32) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reads++
	if p.broken != nil {
		if err := p.broken(ref.ID); err != nil {
			return err
		}
	}
	copy(into, p.chunks[ref.ID][off:])
	return nil
}

func (p *parts) Delete(context.Context, honeyant.StoreID, honeyant.ChunkID, honeyant.Generation) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.freed++
	return nil
}
