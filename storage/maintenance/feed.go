package maintenance

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

const (
	feedPage  = 1024            // chunks read at once; the state machine waits meanwhile
	pollEvery = 5 * time.Second // a polled feed is outdated after so long,
	pollShare = 20              // but reading it takes at most one part of so many
)

// feed is a meta.ChunkWatch, or what stands in for one if Options.Meta has none.
type feed interface {
	Scan(after honeyant.ChunkID, limit int, each func(*meta.ChunkInfo)) (last honeyant.ChunkID, end bool, err error)
	Get(id honeyant.ChunkID) (*meta.ChunkInfo, error)
	Outdated() bool
	Close()
}

// watches reports whether feeds tell changes. Otherwise they tell each chunk once.
func (s *Service) watches() bool {
	_, ok := s.o.Meta.(meta.ChunkWatcher)
	return ok
}

// follow tells all chunks, as meta.ChunkWatcher describes. The feed must be closed.
func (s *Service) follow(ctx context.Context, tell func(before, after *meta.ChunkInfo)) (feed, error) {
	watcher, ok := s.o.Meta.(meta.ChunkWatcher)
	if !ok {
		began, p := time.Now(), &polled{s: s, applied: s.applied()}
		err := scan(ctx, p, func(c *meta.ChunkInfo) { tell(nil, c) }, nil)
		p.until = time.Now().Add(max(pollEvery, pollShare*time.Since(began)))
		return p, err
	}
	w := watcher.WatchChunks(s.o.Volume, tell)
	for {
		whole, err := w.Load(feedPage)
		if err = errors.Join(err, ctx.Err()); err != nil {
			w.Close()
			return nil, err
		}
		if whole {
			return w, nil
		}
	}
}

// scan shows all chunks to each, which must be quick. paged, if set, runs after each page and may
// take its time.
func scan(ctx context.Context, f feed, each func(*meta.ChunkInfo), paged func() error) (err error) {
	var after honeyant.ChunkID
	for end := false; !end && err == nil; {
		if after, end, err = f.Scan(after, feedPage, each); err == nil && paged != nil {
			err = paged()
		}
		err = errors.Join(err, ctx.Err())
	}
	return err
}

// polled is a feed made of ordinary reads.
type polled struct {
	s       *Service
	applied uint64
	until   time.Time
}

func (p *polled) Scan(after honeyant.ChunkID, limit int, each func(*meta.ChunkInfo)) (honeyant.ChunkID, bool, error) {
	r, err := meta.Do(p.s.ctx, p.s.o.Meta, &meta.ListChunks{Volume: p.s.o.Volume, After: after, Limit: uint32(limit)})
	if err != nil {
		return after, false, err
	}
	for i := range r.Chunks {
		after = r.Chunks[i].ID
		each(&r.Chunks[i])
	}
	return after, r.EOF || len(r.Chunks) == 0, nil
}

func (p *polled) Get(id honeyant.ChunkID) (*meta.ChunkInfo, error) {
	r, err := meta.Do(p.s.ctx, p.s.o.Meta, &meta.GetChunk{Volume: p.s.o.Volume, Chunk: id})
	if errors.Is(err, honeyant.NotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return &r.Chunk, nil
}

func (p *polled) Outdated() bool {
	return time.Now().After(p.until) && (p.applied == 0 || p.applied != p.s.applied())
}

func (*polled) Close() {}
