package vfs

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/extents"
	"github.com/honeyant/honeyant/filesystem/vfs/readcache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
)

// loader reads chunks through the read cache, and fills that cache ahead of need. It is safe for
// concurrent use.
type loader struct {
	o     *Options
	bg    *background
	cache *readcache.Cache

	cacheHits, cacheMisses atomic.Uint64
	readAheads             atomic.Int64 // loads in progress
}

// readPause is the first pause before a read retries unavailable stores.
const readPause = 50 * time.Millisecond

// refetchAfter is how long a read retries with its cached extents before it fetches them again.
const refetchAfter = time.Second

// fillAll reads all pieces. It retries unavailable ones a few times, and pauses before it returns
// Unavailable. It does not retry after a long timeout, since newer extents may list other stores.
func (ld *loader) fillAll(ctx context.Context, pieces []extents.Piece) error {
	backoff := wait.Backoff(readPause)
	for round, began := 0, time.Now(); ; round++ {
		left, err := ld.fill(ctx, pieces)
		if err == nil {
			return nil
		}
		if honeyant.KindOf(err) != honeyant.Unavailable || backoff.Wait(ctx) != nil || round == 3 || time.Since(began) > refetchAfter {
			return err
		}
		pieces = left
	}
}

// fill reads the pieces, the uncached ones in parallel. On failure it returns the unread pieces and
// the most specific error: a missing chunk takes precedence over Unavailable.
func (ld *loader) fill(ctx context.Context, pieces []extents.Piece) (left []extents.Piece, err error) {
	if len(pieces) == 0 {
		return nil, nil
	}
	var cold []extents.Piece
	for _, p := range pieces {
		if ld.o.OnRead != nil {
			ld.o.OnRead(p.Ref.ID)
		}
		rest, hits := ld.cache.Read(ctx, p.Ref.ID, int(p.Off), p.Dst)
		ld.cacheHits.Add(uint64(hits))
		if len(rest) > 0 {
			ld.cacheMisses.Add(1)
		}
		for _, gap := range rest {
			cold = append(cold, extents.Piece{Dst: gap.Dst, Ref: p.Ref, Off: uint32(gap.Off)})
		}
	}
	switch len(cold) {
	case 0:
		return nil, nil
	case 1: // the common case
		return cold, ld.readPiece(ctx, cold[0])
	}
	errs := make([]error, len(cold))
	var wg sync.WaitGroup
	slots := syncx.New(maxPieces)
	for i, p := range cold {
		if i == len(cold)-1 {
			errs[i] = ld.readPiece(ctx, p) // the last one needs no goroutine
			break
		}
		if errs[i] = slots.Take(ctx); errs[i] != nil {
			continue
		}
		wg.Go(func() {
			defer slots.Give()
			errs[i] = ld.readPiece(ctx, p)
		})
	}
	wg.Wait()
	for i, e := range errs {
		if e == nil {
			continue
		}
		left = append(left, cold[i])
		if err == nil || honeyant.KindOf(err) == honeyant.Unavailable {
			err = e
		}
	}
	return left, err
}

// maxPieces limits the concurrent requests of one read.
const maxPieces = 16

func (ld *loader) readPiece(ctx context.Context, p extents.Piece) error {
	return ld.o.Chunks.Read(ctx, p.Ref, p.Dst, p.Off)
}

// load starts loading the range [from, to) of a chunk, widened to whole pieces of the cache. It
// stops when the cache is full, and returns the offset that it reached.
func (ld *loader) load(ref honeyant.ChunkRef, from, to int) int {
	size := ld.cache.Piece()
	end := min((to+size-1)/size*size, int(ref.Sum.Length))
	for at := from / size * size; at < end; {
		e, next, room := ld.cache.Begin(ref.ID, int(ref.Sum.Length), at, min(at/size*size+size, end))
		if !room {
			return next
		}
		at = next
		if e != nil && !ld.bg.start(func() { ld.fetchEntry(ref, e) }) {
			ld.cache.Loaded(e, errClosed)
		}
	}
	return to
}

// fetchEntry loads an entry of the cache.
func (ld *loader) fetchEntry(ref honeyant.ChunkRef, e *readcache.Entry) {
	ld.readAheads.Add(1)
	defer ld.readAheads.Add(-1)
	ctx, cancel := context.WithTimeoutCause(ld.bg.ctx, ld.o.Deadline, session.ErrDeadline)
	defer cancel()
	ld.cache.Loaded(e, ld.o.Chunks.Read(ctx, ref, e.Data(), uint32(e.Off())))
}
