package chunk

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
)

// Delete removes a chunk's record of that generation (0: any) and returns when it cannot come
// back. Absent is nil; another generation is nil and nothing is done [C2]. A suspect record is
// removed too. Kinds: Unavailable (failing, closed, or ctx ended: then it may yet happen),
// Unsupported (read-only store).
func (s *Store) Delete(ctx context.Context, id honeyant.ChunkID, gen honeyant.Generation) error {
	const op = "chunk.Delete"
	if err := s.begin(op); err != nil {
		return err
	}
	if err := s.claim(ctx, op, id); err != nil {
		s.wg.Done()
		return err
	}
	return detached(ctx, op, id, func() error {
		defer s.wg.Done()
		key := hashID(id)
		defer s.unclaim(key)
		entries, err := s.index.withKey(key, nil)
		for _, e := range entries {
			if err == nil && (gen == 0 || e.gen == uint64(gen)) {
				err = s.erase(e.slot, id)
			}
		}
		if err != nil {
			return honeyant.E(op, honeyant.Other, id.String(), err)
		}
		return nil
	})
}

// forget takes a record that is not alive out of the catalog, if that can be done now. Its mark may
// be one that a killed process left in the page cache, so it is written again.
func (s *Store) forget(e slot) {
	if s.begin("chunk.Store") != nil {
		return
	}
	defer s.wg.Done()
	if s.tryClaim(e.key) != nil {
		return
	}
	defer s.unclaim(e.key)
	if err := s.erase(e, honeyant.ChunkID{}); err != nil {
		s.log.Warn("dead record stays in the index", "error", err)
	}
}

// erase makes a record dead forever, then frees its body [C5]: if it is one of the chunk id, or
// with the zero ID, if it is not alive. Its key is claimed.
func (s *Store) erase(e slot, id honeyant.ChunkID) error {
	s.erasing.enter()
	defer s.erasing.leave()
	at, err := s.index.where(e)
	if at == 0 {
		return err
	}
	seg, rec, err := s.record(entry{e, at})
	if err != nil {
		return err
	}
	defer seg.release()
	if alive := rec.status == live || rec.status == suspect; alive && (id.IsZero() || rec.id != id && !rec.id.IsZero()) {
		return nil
	}
	if rec.id.IsZero() { // nothing is readable: the catalog vouches for the name
		named := *rec
		named.id = id
		rec = &named
	}
	s.mu.Lock()
	s.index.remove(e)
	seg.erasing++
	seg.erased++
	s.mu.Unlock()
	if err := s.markDead(seg, rec); err != nil {
		s.mu.Lock()
		seg.erasing--
		s.index.insert(entry{e, at}) // it may be alive: a later Delete must not say it is gone
		s.mu.Unlock()
		return err
	}
	s.cache[cacheSlot(at)].CompareAndSwap(rec, nil)
	body := rec.room()
	if rec.head == 0 && (rec.status == live || rec.status == dead) {
		body = int64(sectorsFor(rec.stored)) * sectorSize // the rest was freed at commit
	}
	s.punch(seg, rec.bodyOffset(), body)
	s.renewBallast()
	s.mu.Lock()
	s.segments.count(seg.row, e, rec.weight(), -1)
	seg.erasing--
	s.keeper.freed += rec.weight()
	s.keeper.note(rec.weight())
	s.mu.Unlock()
	s.settle(seg)
	return nil
}

// markDead returns when the dead mark is on stable storage.
func (s *Store) markDead(seg *segment, rec *record) error {
	if err := s.dropSidecars(seg.row); err != nil {
		return err
	}
	b, off := []byte(magicDead), seg.offset(rec.at)
	if !seg.packed {
		mark := record{id: rec.id, gen: rec.gen, sectors: max(rec.sectors, metaSectors), status: dead}
		if s.upgraded.Load() {
			mark.sum.Length = rec.stored // a checkpoint from before has to learn what was freed
		}
		b, off = make([]byte, sectorSize), off+sectorSize
		mark.encodeState(b, seg.seed)
		if s.copying {
			b, off = seg.withHeader(b, off)
		}
	}
	_, err := seg.file.WriteAt(b, off)
	if s.copying && errors.Is(err, honeyant.NoSpace) && s.dropBallast() {
		_, err = seg.file.WriteAt(b, off)
	}
	if err != nil {
		return s.writeError(seg, err)
	}
	return s.sync(seg)
}
