package maintenance

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

// scrubSetting keeps the cursor over restarts and changes of the leader.
const scrubSetting = "maintenance.scrub"

// scrubBatch is how many chunks one step verifies.
const scrubBatch = 64

// scrubAtOnce is the most replicas that are read at the same time.
const scrubAtOnce = 16

// One in scrubSample objects of a bucket is downloaded in a round. The audit checks all sizes.
const scrubSample = 100

// scrubRetry is after how long a failed read is repeated, once. The next round is a month away.
const scrubRetry = time.Second

// scrubber reads every replica back within ScrubPeriod and reports damaged ones.
type scrubber struct{ s *Service }

// scrubCursor is how far the present round is.
type scrubCursor struct {
	After   honeyant.ChunkID `json:"-"`
	Chunk   string           `json:"after"`
	Began   time.Time        `json:"began"`
	Ended   time.Time        `json:"ended"` // of the last whole round; zero while one runs
	Checked uint64           `json:"checked"`
	Bad     uint64           `json:"bad"`

	// Counts of damaged copies: when the round began, of the stores whose copies it has all read so
	// far; and when a round last cleared each store.
	Before  map[honeyant.StoreID]uint64 `json:"before,omitempty"`
	Cleared map[honeyant.StoreID]uint64 `json:"cleared,omitempty"`
}

// parseCursor returns the zero cursor for an unreadable one, which only means to begin again.
func parseCursor(value []byte) (cur scrubCursor) {
	err := json.Unmarshal(value, &cur)
	if err == nil && cur.Chunk != "" {
		cur.After, err = honeyant.ParseChunkID(cur.Chunk)
	}
	if err != nil {
		return scrubCursor{}
	}
	return cur
}

func (cur scrubCursor) encode() ([]byte, error) {
	cur.Chunk = cur.After.String()
	return json.Marshal(cur)
}

func (w *scrubber) reset(ctx context.Context) error {
	return setting.Update(ctx, w.s.o.Meta, scrubSetting, func(old []byte) ([]byte, error) {
		cur, err := w.newRound(parseCursor(old))
		if err != nil {
			return nil, err
		}
		return cur.encode()
	})
}

func (w *scrubber) step(ctx context.Context, p *worker.Pace) (bool, error) {
	was, err := meta.Do(ctx, w.s.o.Meta, &meta.GetSetting{Name: scrubSetting})
	if err != nil {
		return false, err
	}
	cur := parseCursor(was.Value)
	if !cur.Ended.IsZero() {
		if time.Since(cur.Ended) < w.s.o.ScrubPeriod {
			p.Progress(fmt.Sprintf("last round ended %s: %d replicas, %d bad", cur.Ended.Format(time.DateTime), cur.Checked, cur.Bad), 0, 0)
			return false, nil
		}
		cur.Began = time.Time{}
	}
	if cur.Began.IsZero() {
		if cur, err = w.newRound(cur); err != nil {
			return false, err
		}
	}
	r, err := meta.Do(ctx, w.s.o.Meta, &meta.ListChunks{Volume: w.s.o.Volume, After: cur.After, Limit: scrubBatch})
	if err != nil {
		return false, err
	}
	m := w.s.o.Map()
	if m == nil {
		return false, nil
	}
	for due := w.due(m, r.Chunks, &cur); len(due) > 0; {
		n, err := w.verifySome(ctx, m, due, &cur)
		if err == nil {
			err = p.Wait(ctx)
		}
		if err != nil {
			return false, err
		}
		due = due[n:]
	}
	if len(r.Chunks) > 0 {
		cur.After = r.Chunks[len(r.Chunks)-1].ID
	}
	if r.EOF || len(r.Chunks) == 0 {
		if err := w.endRound(m, &cur); err != nil {
			return false, err
		}
	}
	p.Progress(fmt.Sprintf("%d replicas read, %d bad", cur.Checked, cur.Bad), 0, 0)
	more := cur.Ended.IsZero()
	err = setting.Update(ctx, w.s.o.Meta, scrubSetting, func(now []byte) ([]byte, error) {
		if !bytes.Equal(now, was.Value) { // a new round was asked for meanwhile
			more = true
			return now, nil
		}
		return cur.encode()
	})
	return more, err
}

// dueReplica is a replica that the scrub reads.
type dueReplica struct {
	chunk *meta.ChunkInfo
	honeyant.Replica
}

// due lists the replicas of chunks that this round reads.
func (w *scrubber) due(m *honeyant.Map, chunks []meta.ChunkInfo, cur *scrubCursor) (due []dueReplica) {
	for i := range chunks {
		for _, rep := range chunks[i].Replicas {
			if chunks[i].Count == 0 || rep.Bad || rep.Dropping {
				continue
			}
			if !m.StoreUp(rep.Store) {
				delete(cur.Before, rep.Store)
				continue
			}
			if m.IsBucket(rep.Store) && (rand.N(scrubSample) != 0 || w.s.o.Buckets.Failure(rep.Store) != nil) {
				continue
			}
			due = append(due, dueReplica{&chunks[i], rep.Replica})
		}
	}
	return due
}

// verifySome reads the first replicas of due at the same time, and returns how many. Small ones
// cost a round trip each, so it takes as many as have the bytes of one full chunk.
func (w *scrubber) verifySome(ctx context.Context, m *honeyant.Map, due []dueReplica, cur *scrubCursor) (n int, err error) {
	var (
		group        errgroup.Group
		checked, bad atomic.Uint64
		size         uint32
		rest         time.Duration
		wasRead      [scrubAtOnce]bool
	)
	for i, r := range due[:min(len(due), scrubAtOnce)] {
		if size += r.chunk.Sum.Length; n > 0 && size > honeyant.ChunkSize {
			break
		}
		n++
		if slices.Contains(w.s.throttled(m), r.Store) {
			rest += throttledRest * time.Duration(r.chunk.Sum.Length) / honeyant.ChunkSize
		}
		group.Go(func() error {
			defer worker.Catch(ctx, new(error)) // status tells it; the round must get past this replica
			read, damaged, err := w.verify(ctx, r.chunk, r.Replica)
			wasRead[i] = read
			if read {
				checked.Add(1)
			}
			if damaged {
				bad.Add(1)
			}
			return err
		})
	}
	err = group.Wait()
	for i, r := range due[:n] {
		if !wasRead[i] {
			delete(cur.Before, r.Store)
		}
	}
	cur.Checked, cur.Bad = cur.Checked+checked.Load(), cur.Bad+bad.Load()
	if err == nil && rest > 0 {
		err = wait.For(ctx, rest)
	}
	return n, err
}

// verify reads one replica; a damaged or missing one is reported, and heal replaces it. A store
// that cannot answer holds up nothing: a later round reads it. Errors are those of the metadata
// and ctx's.
func (w *scrubber) verify(ctx context.Context, c *meta.ChunkInfo, r honeyant.Replica) (checked, bad bool, err error) {
	read, cancel := w.s.step(ctx)
	defer cancel()
	sum, err := w.s.o.Chunks.Verify(read, r.Store, c.ID, r.Generation)
	if errors.Is(err, honeyant.Unavailable) && wait.For(read, scrubRetry) == nil {
		sum, err = w.s.o.Chunks.Verify(read, r.Store, c.ID, r.Generation)
	}
	switch {
	case err == nil && sum == c.Sum:
		return true, false, nil
	case err == nil, errors.Is(err, honeyant.Corrupt), errors.Is(err, honeyant.NotExist), errors.Is(err, honeyant.Stale):
		bad, err = w.s.report(ctx, c.ID, r, err)
		return true, bad, err
	case ctx.Err() != nil:
		return false, false, err
	}
	w.s.o.Log.Debug("a replica was not read by the scrub", "chunk", c.ID, "store", r.Store, "error", err)
	return false, false, nil
}

// report marks a replica as bad, unless the chunk has meanwhile changed or gone.
func (s *Service) report(ctx context.Context, id honeyant.ChunkID, r honeyant.Replica, why error) (bool, error) {
	s.o.Log.Warn("a replica is damaged or missing; it is replaced", "chunk", id, "store", r.Store, "error", why)
	missing := why != nil && !errors.Is(why, honeyant.Corrupt)
	_, err := meta.Do(ctx, s.o.Meta, &meta.ReportBad{Volume: s.o.Volume, Chunk: id, Replica: r, Missing: missing})
	if errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Stale) {
		return false, nil
	}
	s.pastAudit.ask(r.Store)
	_ = s.group.Wake("heal") // it goes through the chunks that are short now; fails only when closed
	return err == nil, err
}
