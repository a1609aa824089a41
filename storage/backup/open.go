package backup

import (
	"context"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
)

// OpenKept returns a kept recovery point of a running colony, readable while ctx lasts. chain has
// the numbers of its backups, the full one first. replicas locates their chunks, as the catalog in
// package retention does.
func OpenKept(ctx context.Context, chunks Chunks, incarnation uint32, chain []uint32, replicas func(honeyant.ChunkID) ([]honeyant.Replica, error)) (*Found, error) {
	s := &runningStores{ctx: ctx, chunks: chunks, refs: map[honeyant.ChunkID]honeyant.ChunkRef{}}
	for _, number := range chain {
		for part := range labelPart {
			id := chunkID(incarnation, number, part)
			at, err := replicas(id)
			if err == nil {
				err = s.add(id, at)
			}
			if err != nil {
				return nil, err
			}
			if len(at) == 0 {
				break
			}
		}
	}
	found := Find([]Store{s})
	if len(found) == 0 || len(found) < len(chain) || found[0].Missing > 0 {
		return nil, honeyant.E("backup.OpenKept", honeyant.NotExist, "", fmt.Errorf("parts of the backups %v cannot be read", chain))
	}
	return found[0], nil
}

// runningStores presents chunks in a running colony as one Store.
type runningStores struct {
	ctx    context.Context
	chunks Chunks
	refs   map[honeyant.ChunkID]honeyant.ChunkRef
}

// add learns a chunk's sum from its first sound replica.
func (s *runningStores) add(id honeyant.ChunkID, replicas []honeyant.Replica) (err error) {
	ref := honeyant.ChunkRef{ID: id, Replicas: replicas}
	for _, r := range replicas {
		ref.Sum, err = s.chunks.Verify(s.ctx, r.Store, id, r.Generation)
		if err == nil {
			s.refs[id] = ref
			break
		}
	}
	return err
}

// Bucket implements Store.
func (s *runningStores) Bucket(n int) (all []chunk.Info) {
	if n > 0 {
		return nil
	}
	for id, ref := range s.refs {
		all = append(all, chunk.Info{ID: id, Sum: ref.Sum})
	}
	return all
}

// ReadAt implements Store.
func (s *runningStores) ReadAt(id honeyant.ChunkID, _ honeyant.Generation, p []byte, off uint32) (int, error) {
	if err := s.chunks.Read(s.ctx, s.refs[id], p, off); err != nil {
		return 0, err
	}
	return len(p), nil
}
