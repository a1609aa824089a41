package maintenance

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/placement"
)

// copyRecords stores the bytes of a sealed log that are not committed in one chunk, and commits it.
func (r *replayer) copyRecords(ctx context.Context, m *honeyant.Map, l *attempt, found sealed) error {
	ctx, cancel := r.s.step(ctx)
	defer cancel()
	if err := r.copies.Take(ctx); err != nil {
		return err
	}
	defer r.copies.Give()
	last, raw, err := r.s.o.SyncLogs.Read(ctx, l.ID, found.best)
	if err == nil && last != found.last {
		err = honeyant.E("maintenance.replay", honeyant.Corrupt, l.ID.String(), errors.New("the sealed log has changed"))
	}
	if err != nil {
		return err
	}
	if last-l.Done > uint64(len(raw)) {
		l.lost = "its sync log continues changes that a restore or a promotion has undone"
		return r.commit(ctx, l, meta.Commit{}, true)
	}
	records, err := decodeRecords(raw[uint64(len(raw))-(last-l.Done):])
	if err == nil {
		err = r.replayPass(ctx, l, records)
	}
	if err != nil {
		return err
	}
	id, err := r.own.begin(ctx, r.s.o.Meta)
	if err != nil {
		return err
	}
	defer r.own.end()
	op, data := mergeRecords(records, l.File.Ino, id)
	if len(data) == 0 {
		return r.commit(ctx, l, meta.Commit{}, true)
	}
	ref, err := r.put(ctx, m, l, found, id, data)
	if err != nil {
		return err
	}
	op.Chunks = []honeyant.ChunkRef{ref}
	if err = r.commitParts(ctx, l, op, true); err == nil {
		r.s.o.Log.Info("replayed a sync log", "inode", uint64(l.File.Ino), "records", last-l.Done)
	}
	return err
}

func decodeRecords(raw [][]byte) ([]meta.LogRecord, error) {
	records := make([]meta.LogRecord, len(raw))
	for n := range raw {
		if err := wire.Unmarshal(raw[n], records[n].Fields); err != nil {
			return nil, err
		}
	}
	return records, nil
}

// replayPass makes the newest journal whose pass the records carry, and moves l to it. It does so
// once: the first store that it reads has all acknowledged records.
func (r *replayer) replayPass(ctx context.Context, l *attempt, records []meta.LogRecord) error {
	var newest meta.LogRecord
	for _, record := range records {
		if meta.PassLen(record.Pass) > 0 {
			newest = record
		}
	}
	if newest.Pass == nil || newest.Ino == l.File.Ino || l.Passed.Dir != 0 {
		return nil
	}
	_, err := meta.Do(ctx, r.s.o.Meta, &meta.ReplayLog{Log: l.ID, Done: l.Done, Commit: meta.Commit{Volume: l.File.Volume, Ino: l.File.Ino}, Pass: newest.Pass})
	switch {
	case err == nil:
		l.File.Ino, l.Done = newest.Ino, newest.Pass[len(newest.Pass)-1].Op.(*meta.Commit).Log.Done
	case errors.Is(err, honeyant.Stale):
		l.lost = "the database's newest journal cannot be replayed"
		return nil
	}
	return err
}

// mergeRecords returns the bytes that a file's records leave, as the content of chunk id and its
// commit.
func mergeRecords(records []meta.LogRecord, ino honeyant.Ino, id honeyant.ChunkID) (op meta.Commit, data []byte) {
	var writes []meta.LoggedWrite
	for _, r := range records {
		if r.Ino != ino { // a deleted journal, or the next one, whose fsync has not returned
			continue
		}
		writes, op.At, op.KillPriv = append(writes, r.Writes()...), r.At, op.KillPriv || r.KillPriv
	}
	// If the session returns, its own commit then gives the file the mtime that it expects.
	op.At = honeyant.TimeOf(time.Unix(op.At.Sec, int64(op.At.Nsec)-1))
	size := uint32(0)
	for _, w := range slices.SortedFunc(slices.Values(writes), func(a, b meta.LoggedWrite) int { return cmp.Compare(a.Offset, b.Offset) }) {
		if n := len(op.Extents); n == 0 || op.Extents[n-1].End() < w.Offset {
			op.Extents = append(op.Extents, honeyant.Extent{Offset: w.Offset, Chunk: id, ChunkOffset: size})
		}
		e := &op.Extents[len(op.Extents)-1]
		e.Length = max(e.Length, uint32(w.Offset-e.Offset)+uint32(len(w.Data)))
		size = e.ChunkOffset + e.Length
	}
	data = make([]byte, size)
	for _, w := range writes {
		i, _ := slices.BinarySearchFunc(op.Extents, w.Offset, func(e honeyant.Extent, off uint64) int { return cmp.Compare(e.End()-1, off) })
		copy(data[op.Extents[i].ChunkOffset+uint32(w.Offset-op.Extents[i].Offset):], w.Data)
	}
	return op, data
}

// put stores a chunk with as many of the policy's copies as it can. Healing adds the rest.
func (r *replayer) put(ctx context.Context, m *honeyant.Map, l *attempt, found sealed, id honeyant.ChunkID, data []byte) (honeyant.ChunkRef, error) {
	o, copies := placement.Options{Size: int64(len(data)), Exclude: slices.Clone(found.silent), Rand: rand.Uint64}, max(1, l.Policy.On(m).Copies)
	for _, s := range m.Stores {
		if s.Node == l.Writer && !slices.Contains(l.Stores, s.ID) { // it is probably dead
			o.Exclude = append(o.Exclude, s.ID)
		}
	}
	targets, err := placement.Choose(m, l.Policy, copies, o)
	if len(targets) == 0 {
		o.Exclude, o.Draining = nil, true
		targets, err = placement.Choose(m, l.Policy, copies, o)
	}
	for _, store := range found.holders { // they have kept room for it, however full they are
		s, _ := m.Store(store)
		beside := func(id honeyant.StoreID) bool { other, _ := m.Store(id); return other.Node == s.Node }
		if len(targets) < copies && !slices.ContainsFunc(targets, beside) {
			targets = append(targets, store)
		}
	}
	if len(targets) == 0 {
		return honeyant.ChunkRef{}, honeyant.E("maintenance.replay", honeyant.NoSpace, id.String(), err)
	}
	ref, err := r.s.o.Data.Write(ctx, id, data, targets, nil)
	if errors.Is(err, honeyant.NoSpace) && !slices.Equal(targets, found.holders) { // the map was wrong
		return r.s.o.Data.Write(ctx, id, data, found.holders, nil)
	}
	return ref, err
}

// commitParts commits the extents, in halves if they replace too many at once.
func (r *replayer) commitParts(ctx context.Context, l *attempt, op meta.Commit, last bool) error {
	err := r.commit(ctx, l, op, last)
	if kind := honeyant.KindOf(err); kind != honeyant.OutOfRange && kind != honeyant.TooLarge || len(op.Extents) == 1 && op.Extents[0].Length == 1 {
		return err
	}
	lower, upper := op, op
	lower.Extents, upper.Extents = op.Extents[:len(op.Extents)/2], op.Extents[len(op.Extents)/2:]
	if e := op.Extents[0]; len(op.Extents) == 1 {
		half := e.Length / 2
		lower.Extents = []honeyant.Extent{{Offset: e.Offset, Length: half, Chunk: e.Chunk, ChunkOffset: e.ChunkOffset}}
		upper.Extents = []honeyant.Extent{{Offset: e.Offset + uint64(half), Length: e.Length - half, Chunk: e.Chunk, ChunkOffset: e.ChunkOffset + half}}
	}
	if err := r.commitParts(ctx, l, lower, false); err != nil {
		return err
	}
	return r.commitParts(ctx, l, upper, last)
}
