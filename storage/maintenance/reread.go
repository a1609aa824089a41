package maintenance

// One failed read marks a copy as damaged, but a disk's errors may pass. Giving a file up deletes
// its damaged copies for good. So they are read again first, and a copy counts as proven lost only
// if it is absent, or its store keeps returning the same wrong bytes.

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
)

const (
	rereads      = 3 // of one copy
	rereadAtOnce = 8 // chunks
)

// Reread reads the damaged copies of all chunks that are Gone, and takes the sound ones back into
// use. It returns the stores that may still hold one of the chunks: they are missing, do not
// answer, or give read errors.
func (s *Service) Reread(ctx context.Context, m *honeyant.Map) ([]honeyant.StoreID, error) {
	var mu sync.Mutex // guards unproven
	unproven := map[honeyant.StoreID]bool{}
	var group errgroup.Group
	group.SetLimit(rereadAtOnce)
	err := s.chunks(ctx, meta.ListChunks{}, func(c meta.ChunkInfo) error {
		if c.GivenUp() || !Gone(m, &c) {
			return nil
		}
		group.Go(func() error {
			stores, err := s.rereadChunk(ctx, m, &c)
			mu.Lock()
			defer mu.Unlock()
			for _, id := range stores {
				unproven[id] = true
			}
			return err
		})
		return nil
	})
	err = errors.Join(err, group.Wait())
	return slices.Sorted(maps.Keys(unproven)), err
}

func (s *Service) rereadChunk(ctx context.Context, m *honeyant.Map, c *meta.ChunkInfo) (unproven []honeyant.StoreID, err error) {
	for _, r := range c.Replicas {
		store, _ := m.Store(r.Store)
		switch {
		case r.Dropping, storeGone(m, r.Store):
			continue
		case store.Missing(), !m.StoreUp(r.Store):
			unproven = append(unproven, r.Store)
			continue
		}
		sound, steady := s.rereadCopy(ctx, c, r.Replica)
		if !steady { // also if it is sound: the report of a failed read may still be on its way
			unproven = append(unproven, r.Store)
		}
		if sound {
			return unproven, s.commit(ctx, &meta.ReportBad{Volume: s.o.Volume, Chunk: c.ID, Replica: r.Replica, Good: true})
		}
	}
	return unproven, nil
}

// rereadCopy reports whether a read of the copy was right. steady means that all reads ended alike,
// and none with an error of the disk or the network.
func (s *Service) rereadCopy(ctx context.Context, c *meta.ChunkInfo, r honeyant.Replica) (sound, steady bool) {
	ctx, cancel := s.step(ctx)
	defer cancel()
	mismatches := map[uint32]int{}
	for n := range rereads {
		sum, err := s.o.Chunks.Verify(ctx, r.Store, c.ID, r.Generation)
		switch {
		case err == nil:
			return sum == c.Sum, n == 0
		case errors.Is(err, honeyant.NotExist), errors.Is(err, honeyant.Stale):
			return false, true
		case !errors.Is(err, honeyant.Corrupt):
			return false, false
		}
		if frame, isMismatch := chunk.MismatchedFrame(err); isMismatch { // an I/O error has the same kind
			mismatches[frame]++
		}
	}
	return false, slices.Contains(slices.Collect(maps.Values(mismatches)), rereads)
}
