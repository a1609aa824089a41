package chunk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/disk"
)

// loader brings a store up from its directory. Nobody else uses the store meanwhile.
type loader struct {
	*Store
	files   map[string][]uint64 // the numbers in the directory, in order, by suffix
	doubles map[uint64]bool     // keys with several records
}

func (l *loader) has(suffix string, number uint64) bool {
	_, ok := slices.BinarySearch(l.files[suffix], number)
	return ok
}

func (l *loader) list() error {
	names, err := l.fs.List()
	if err != nil {
		return err
	}
	l.files, l.doubles = map[string][]uint64{}, map[uint64]bool{}
	for _, name := range names {
		if _, ok := parseName(name, ".idx.tmp"); ok || name == identityTemp || name == checkpointTemp || name == testTemp {
			if err := l.fs.Remove(name); err != nil {
				return err
			}
		} else if i := strings.IndexByte(name, '.'); i >= 0 {
			if number, ok := parseName(name, name[i:]); ok {
				l.files[name[i:]] = append(l.files[name[i:]], number)
			}
		}
	}
	return nil
}

func (l *loader) load() (err error) {
	if err := l.list(); err != nil {
		return err
	}
	if l.ident, err = readIdentity(l.fs, len(l.files[".seg"])); err != nil {
		return err
	}
	l.key = l.ident.key
	if err := l.checkKey(); err != nil {
		return err
	}
	l.next = l.ident.floor
	if l.ident.future {
		l.setReadOnly(identityName)
	} else if l.upgraded.Store(l.ident.upgraded); l.ident.upgraded {
		if err := l.resume(); err != nil {
			return err
		}
	}
	for _, number := range l.files[".seg"] {
		l.next = max(l.next, number+1)
		if l.segments.row(number) != nil {
			continue
		}
		if err := l.loadSegment(number); err != nil {
			return err
		}
		if err := l.relieve(); err != nil {
			return err
		}
	}
	if err := l.settleDoubles(); err != nil || l.sound() != nil {
		return err
	}
	return l.unlink(l.segments.where(func(r *row) bool { return r.live == 0 && !r.broken })...)
}

// relieve keeps the memory bounded while an upgraded store is scanned.
func (l *loader) relieve() error {
	if !l.upgraded.Load() || l.index.unsaved() < maxUnsaved || l.keeper.blocked || l.sound() != nil {
		return nil
	}
	if err := l.settleDoubles(); err != nil {
		return err
	}
	_, err := l.keeper.checkpoint()
	if err == nil {
		err = l.keeper.merge()
	}
	l.keeper.report(err)
	return nil
}

func (l *loader) setReadOnly(name string) {
	if l.readOnly == nil {
		l.readOnly = fmt.Errorf("%s was written by a later version", name)
		l.log.Error("store is read-only", "error", l.readOnly)
	}
}

// loadSegment brings up a segment that no checkpoint knows, by its sidecar or by a scan.
func (l *loader) loadSegment(number uint64) error {
	name := segmentName(number)
	f, err := l.fs.Open(name)
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err != nil {
		return errors.Join(err, f.Close())
	}
	first := make([]byte, sectorSize)
	n, err := readFull(f, first, 0)
	if err != nil {
		l.log.Error("segment header cannot be read", "segment", name, "error", err)
	}
	header, ok := decodeSegmentHeader(first[:n])
	hint, good := l.readSidecar(number)
	if good && !ok {
		l.log.Error("segment header is bad, its sidecar has the salt", "segment", name)
		header, ok = segmentHeader{key: l.key, number: number, salt: hint.salt}, true
	}
	switch {
	case !ok && err == nil && size <= sectorSize:
		// Made, not yet synced: nothing in it was ever acknowledged.
		l.log.Info("segment never used: removed", "segment", name)
		if err := f.Close(); err != nil {
			return err
		}
		return l.fs.Remove(name)
	case !ok || header.key != l.key || header.number != number:
		l.log.Error("file is no segment of this store: left alone", "segment", name, "bytes", size)
		l.foreign += size
		return f.Close()
	}
	seg := l.newSegment(&row{number: number, salt: header.salt, end: sectorSize, packed: header.packed, sealed: true}, f)
	l.segments.add(seg.row)
	l.segments.keep(seg).release()
	l.keeper.dirty = true
	if header.future {
		l.setReadOnly(name)
	}
	if good && hint.salt == header.salt {
		return l.adoptSidecar(seg, &hint)
	}
	defer l.segments.hold(number).release()
	return l.recover(seg, nil)
}

// recover scans a segment from its known end on, and looks at the places before it that were being
// written. A segment that could not be read whole is scanned whole.
func (l *loader) recover(seg *segment, writing []address) error {
	// What a killed process left in the page cache is not durable, and what a failed sync left
	// there never will be: only what comes from the disk now counts.
	again := seg.broken
	seg.broken, seg.sealed, l.keeper.dirty = false, true, true
	if err := l.sync(seg); err == nil {
		if err := seg.file.DropCache(0, 0); err != nil {
			l.log.Warn("page cache not dropped", "error", err)
		}
	}
	from := seg.end
	if again {
		from, writing = sectorSize, nil
	}
	found, err := seg.scan(from)
	if err != nil {
		return err
	}
	for _, at := range writing {
		if segmentOf(at) == seg.number {
			found.add(seg, at)
		}
	}
	if found.future {
		l.setReadOnly(segmentName(seg.number))
	}
	if err := l.adopt(seg, found, again); err != nil {
		return err
	}
	if found.holes {
		// What the disk does not show now may be there tomorrow: keep the file as it is [8].
		l.log.Error("segment cannot be read whole: it is neither cut nor removed", "segment", segmentName(seg.number))
		seg.broken = true
	}
	if seg.broken || l.sound() != nil || seg.live == 0 {
		return nil
	}
	if err := seg.file.Truncate(seg.end); err != nil {
		return err
	}
	if l.upgraded.Load() {
		_ = l.sync(seg) // no later start looks at it again; an error makes the store failing
		return nil
	}
	if err := l.writeSidecar(seg, found, seg.erased); err != nil {
		l.log.Warn("sidecar not written", "segment", segmentName(seg.number), "error", err) // a hint; the disk may be full
	}
	return nil
}

// readSidecar gives the sidecar of a segment if it has a good one.
func (l *loader) readSidecar(number uint64) (sidecar, bool) {
	if !l.has(".idx", number) {
		return sidecar{}, false
	}
	b, err := readFile(l.fs, sidecarName(number), sidecarHeader+sidecarEntry*(maxSector/metaSectors))
	if err != nil {
		l.log.Warn("sidecar not read: the segment is scanned", "segment", segmentName(number), "error", err)
		return sidecar{}, false
	}
	x, ok := decodeSidecar(b)
	return x, ok && x.number == number
}

// readFile reads a whole file of at most so many bytes.
func readFile(fs disk.FS, name string, most int64) ([]byte, error) {
	f, err := fs.Open(name)
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	var b []byte
	if err == nil && size > most {
		err = fmt.Errorf("%d bytes, want at most %d", size, most)
	}
	if err == nil {
		b = make([]byte, size)
		var n int
		n, err = readFull(f, b, 0)
		b = b[:n]
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return b, err
}

// adoptSidecar enters what a sidecar lists.
func (l *loader) adoptSidecar(seg *segment, x *sidecar) error {
	l.segments.change(seg.row, func() { seg.end, seg.punched, seg.sidecar = int64(x.end)*sectorSize, x.punched, true })
	for _, e := range x.entries {
		gen := generation(seg.number, e.sector)
		if err := l.enroll(seg, &record{id: e.id, gen: gen, at: gen, sum: e.sum, stored: e.sum.Length}, false); err != nil {
			return err
		}
	}
	// It does not tell what compression has saved.
	l.segments.change(seg.row, func() { seg.payload = max(0, min(seg.payload, seg.footprint()-int64(seg.live)*metaSize)) })
	return nil
}

// adopt enters what a scan found, and frees what no live record needs, except in the part that is
// accounted for. again: the catalog may have some of the records.
func (l *loader) adopt(seg *segment, found *scanned, again bool) error {
	known := seg.end
	l.segments.change(seg.row, func() { seg.end = max(known, found.end) })
	free := func(off, n int64) {
		if l.readOnly == nil && off >= known {
			l.punch(seg, off, n)
		}
	}
	for _, g := range found.gaps {
		free(int64(g.sector)*sectorSize, int64(g.n)*sectorSize)
	}
	for _, r := range found.records {
		needed := int64(0) // bytes of its body
		switch r.status {
		case live:
			needed = int64(r.stored)
		case suspect:
			l.log.Error("record whose state cannot be read", "chunk", r.id.String(), "segment", segmentName(seg.number))
			needed = r.room()
		}
		if r.status == live || r.status == suspect {
			if err := l.enroll(seg, r, again || r.at != r.gen); err != nil {
				return err
			}
		}
		free(r.bodyOffset()+needed, r.room()-needed)
	}
	return nil
}

// enroll puts one record into the catalog and notes a chunk that is there twice. With check, the
// catalog may have that generation.
func (l *loader) enroll(seg *segment, rec *record, check bool) error {
	e := entry{slot{hashID(rec.id), uint64(rec.gen)}, rec.at}
	if check {
		at, err := l.index.where(e.slot)
		if at != 0 && at != e.at && l.sound() == nil {
			// Compaction was cut short and its checkpoint lost. Both records are the same.
			return l.markDead(seg, rec)
		}
		if err != nil || at != 0 {
			return err
		}
	}
	var room [4]honeyant.Generation
	if len(l.index.added.generations(e.key, room[:0])) > 0 {
		l.doubles[e.key] = true
	}
	l.index.insert(e)
	l.segments.count(seg.row, e.slot, rec.weight(), 1)
	return nil
}

func (l *loader) settleDoubles() error {
	for key := range l.doubles {
		entries, err := l.index.withKey(key, nil)
		if err != nil {
			return err
		}
		byID := map[honeyant.ChunkID][]double{}
		for _, e := range entries {
			seg, rec, err := l.record(e)
			if errors.Is(err, honeyant.Corrupt) {
				continue // its segment is missing
			}
			if err != nil {
				return err
			}
			if rec.status == live || rec.status == suspect { // else a sidecar was too old
				whole := rec.status == live && seg.verify(context.Background(), "chunk.Open", rec) == nil
				byID[rec.id] = append(byID[rec.id], double{rec, whole})
			}
			seg.release()
		}
		for id, all := range byID {
			if !id.IsZero() {
				if err := l.settleDouble(key, all); err != nil {
					return err
				}
			}
		}
	}
	clear(l.doubles)
	return nil
}

type double struct {
	*record
	whole bool
}

// settleDouble leaves one record of a chunk that has several: the newest that is whole.
func (l *loader) settleDouble(key uint64, all []double) error {
	slices.SortFunc(all, func(a, b double) int { return cmp.Compare(b.gen, a.gen) })
	best := slices.IndexFunc(all, func(d double) bool { return d.whole })
	for i, d := range all {
		switch e := (slot{key, uint64(d.gen)}); {
		case i == max(best, 0):
		case best < 0 && l.upgraded.Load(): // none is proven: the leader decides on each
		case best < 0 || l.sound() != nil:
			r := l.segments.row(segmentOf(d.at))
			l.index.remove(e)
			l.segments.count(r, e, d.weight(), -1)
			r.broken = true // it is hidden, not deleted
		default:
			l.log.Warn("chunk was there twice: the other record is erased", "chunk", d.id.String())
			if err := l.erase(e, d.id); err != nil {
				return err
			}
		}
	}
	return nil
}
