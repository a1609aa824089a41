package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// A writer takes one backup through its passes: it counts the state, writes the parts, writes the
// manifest last (B1), and reads all of it back (B2). Each pass over the state must give the same
// counts, or the backup fails.

// writer is one backup being written; for one goroutine.
type writer struct {
	m      *Maker
	ctx    context.Context
	stall  *time.Timer  // ends ctx, unless there is progress
	pace   *worker.Pace // nil: at once
	began  time.Time
	colony *honeyant.Map
	stores []honeyant.StoreID
	least  int // copies of each chunk

	asked bool  // a job waits for it
	tight bool  // it is asked for and room is short: it continues its chain if it can
	room  int64 // that a store must have
	full  int64 // about the bytes of a full backup

	track       *track
	chain       []Kept // that it could continue
	links       int    // how many of them stay below it
	chainStores []honeyant.StoreID
	since       *mark  // the last backup, if only the changes since then need to be read
	spans       []Span // these changes
	next        *mark  // this backup, for the next one
	lost        bool   // the saved state or the chain could not be read

	manifest Manifest
	kept     Kept   // Refs without the manifest until the end
	pairs    uint64 // read in this pass
	pass     string // what this pass does, for the progress
}

// advance reports progress, and rests as the pace wants.
func (w *writer) advance(text string, done, total uint64) error {
	w.stall.Reset(w.m.o.Deadline)
	job.Tell(w.ctx, text, done, total)
	if w.pace != nil {
		w.pace.Progress(text, done, total)
		return w.pace.Wait(w.ctx)
	}
	return context.Cause(w.ctx)
}

// tellEvery is after how many pairs a pass reports progress.
const tellEvery = 1 << 14

// tick counts a pair that was read. total is 0 if it is not known.
func (w *writer) tick(total uint64) error {
	w.pairs++
	if w.pairs%tellEvery != 0 {
		return w.ctx.Err()
	}
	return w.advance(w.pass, w.pairs, total)
}

// export returns the pairs of db that belong in a backup, and counts them in holds.
func (w *writer) export(db kv.Reader, holds *meta.Summary) source {
	var total uint64
	if _, some := db.(within); !some {
		total = w.kept.Holds.Pairs
	}
	return func(each func(key, value []byte) error) (err error) {
		*holds, err = meta.Export(db, func(key, value []byte) error {
			if err := w.tick(total); err != nil {
				return err
			}
			return each(key, value)
		})
		return err
	}
}

// count finds what db holds, and chooses what the backup is to build on.
func (w *writer) count(db kv.Reader) (err error) {
	var holds meta.Summary
	var fresh uint64
	w.pass = "counting the metadata"
	w.pairs = 0
	if w.since == nil {
		err = w.export(db, &holds)(func(_, _ []byte) error { return nil })
	} else {
		w.spans = w.since.changes.Spans()
		holds, err = w.changes(db, func(key, value []byte) error {
			fresh += uint64(len(key) + len(value))
			return nil
		})
	}
	w.kept.Holds = holds
	w.chooseBase(fresh)
	return err
}

// contents returns the pairs of the backup. Reading them counts db again in holds.
func (w *writer) contents(db kv.Reader, holds *meta.Summary) (source, error) {
	if w.links == 0 {
		return w.export(db, holds), nil
	}
	read := w.chain[:w.links]
	if w.since != nil {
		read = w.chain[w.links-1:]
	}
	links, err := w.openAll(read)
	if err != nil {
		return nil, err
	}
	if w.since == nil {
		w.manifest.BaseDigest = links[len(links)-1].Digest
		return difference(stateOf(links), w.export(db, holds)), nil
	}
	w.manifest.BaseDigest = links[0].Digest
	return overlaid(links[1:], func(each func(key, value []byte) error) (err error) {
		*holds, err = w.changes(db, each)
		return err
	}), nil
}

// write writes the parts, and when all of them are on stable storage the manifest (B1).
func (w *writer) write(db kv.Reader) error {
	w.manifest.Number = w.kept.Number
	w.manifest.Base = w.kept.Base
	w.manifest.Made = w.kept.Made
	w.manifest.Holds = w.kept.Holds
	w.pass = "writing the backup"
	w.pairs = 0
	p, err := newPacker(w.m.o.PartSize, w.part)
	if err != nil {
		return err
	}
	defer p.stop()
	var holds meta.Summary
	var refused error // by the stores, and so no fault of what is read
	pairs, err := w.contents(db, &holds)
	if err == nil {
		err = pairs(func(key, value []byte) error {
			refused = p.add(key, value)
			return refused
		})
	}
	if err == nil && holds != w.kept.Holds {
		err = honeyant.E("backup.write", honeyant.Internal, "", fmt.Errorf("the copy of the state holds %+v instead of %+v", holds, w.kept.Holds))
	}
	if err != nil {
		w.lost = w.lost || refused == nil && w.ctx.Err() == nil && (w.since != nil || honeyant.KindOf(err) != honeyant.Unavailable)
		return err
	}
	if err := p.finish(); err != nil {
		return err
	}
	w.manifest.Length = p.length
	w.manifest.Digest = [32]byte(p.digest.Sum(nil))
	w.kept.Length = p.length
	ref, err := w.put(0, w.manifest.encode())
	w.kept.Refs = append([]honeyant.ChunkRef{ref}, w.kept.Refs...)
	return err
}

// part writes the next part.
func (w *writer) part(data []byte) error {
	n := len(w.manifest.Parts) + 1
	if n > maxParts {
		return honeyant.E("backup.write", honeyant.TooLarge, "", fmt.Errorf("a backup holds at most %d %s; %s", limit.Backup.Max, limit.Backup.What, limit.Backup.Do))
	}
	ref, err := w.put(n, data)
	w.kept.Refs = append(w.kept.Refs, ref)
	if err != nil {
		return err
	}
	w.manifest.Parts = append(w.manifest.Parts, ref.Sum)
	var total uint64
	if w.since == nil || w.links == 0 {
		total = w.kept.Holds.Pairs
	}
	return w.advance(w.pass, w.pairs, total)
}

// storeStart is how long after an election a node that has just started may still refuse chunks.
const storeStart = time.Second

// put writes one chunk. Even with an error it returns the replicas that were stored, so that they
// can be deleted.
func (w *writer) put(part int, data []byte) (honeyant.ChunkRef, error) {
	id := chunkID(w.kept.Holds.Incarnation, w.kept.Number, part)
	ref, err := w.m.o.Chunks.Write(w.ctx, id, data, w.stores, nil)
	if honeyant.KindOf(err) == honeyant.Unavailable && wait.For(w.ctx, storeStart) == nil {
		ref, err = w.m.o.Chunks.Write(w.ctx, id, data, w.stores, nil)
	}
	if err != nil {
		return ref, err
	}
	if len(ref.Replicas) < w.least {
		return ref, honeyant.E("backup.write", honeyant.Unavailable, ref.ID.String(), fmt.Errorf("%d stores took it, and it needs %d", len(ref.Replicas), w.least))
	}
	return ref, nil
}

// backReader is a Chunks whose Write has read some chunks back from buckets already.
type backReader interface {
	ReadsBack(honeyant.ChunkRef) bool
}

// verify reads each replica back from its disk, and then the whole (B2).
func (w *writer) verify() error {
	const op = "backup.verify"
	for i := range w.kept.Refs {
		ref := &w.kept.Refs[i]
		var good []honeyant.Replica
		var faults []error
		for _, r := range ref.Replicas {
			if c, ok := w.m.o.Chunks.(backReader); ok && w.colony.IsBucket(r.Store) && c.ReadsBack(*ref) {
				good = append(good, r)
				continue
			}
			sum, err := w.m.o.Chunks.Verify(w.ctx, r.Store, ref.ID, r.Generation)
			if err == nil && sum != ref.Sum {
				err = honeyant.E(op, honeyant.Corrupt, r.Store.String(), fmt.Errorf("it keeps %+v instead of %+v", sum, ref.Sum))
			}
			if err != nil {
				faults = append(faults, err)
				continue
			}
			good = append(good, r)
		}
		if len(good) < w.least {
			return honeyant.E(op, honeyant.Unavailable, ref.ID.String(), errors.Join(append(faults, fmt.Errorf("%d stores hold it, and it needs %d", len(good), w.least))...))
		}
		ref.Replicas = good
		if err := w.advance("reading each copy back", uint64(i+1), uint64(len(w.kept.Refs))); err != nil {
			return err
		}
	}
	w.pass = "decoding the backup"
	w.pairs = 0
	if w.since != nil && w.links > 0 { // the links below were decoded when they were made
		own, err := w.open(&w.kept)
		if err != nil {
			return err
		}
		return own.pairs(func(_, _ []byte) error { return w.tick(0) })
	}
	links, err := w.openAll(append(w.chain[:w.links:w.links], w.kept))
	if err != nil {
		return err
	}
	return stateOf(links)(func(_, _ []byte) error { return w.tick(w.kept.Holds.Pairs) })
}

func (w *writer) openAll(chain []Kept) ([]link, error) {
	links := make([]link, len(chain))
	for i := range chain {
		var err error
		if links[i], err = w.open(&chain[i]); err != nil {
			return nil, err
		}
	}
	return links, nil
}

// open reads the manifest of a backup from the stores.
func (w *writer) open(k *Kept) (link, error) {
	refs := &refReader{d: w.m.o.Meta, k: k}
	load := func(part int, p []byte, off uint32) error {
		ref, err := refs.get(w.ctx, part)
		if err != nil {
			return err
		}
		w.stall.Reset(w.m.o.Deadline)
		return w.m.o.Chunks.Read(w.ctx, ref, p, off)
	}
	ref, err := refs.get(w.ctx, 0)
	if err != nil {
		return link{}, err
	}
	raw := make([]byte, ref.Sum.Length)
	if err := load(0, raw, 0); err != nil {
		return link{}, err
	}
	m, err := decodeManifest(raw)
	return link{m, load}, err
}
