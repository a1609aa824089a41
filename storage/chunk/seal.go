package chunk

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
)

const (
	sidecarHeader = 64
	sidecarEntry  = 32
)

// sidecar is the content of an .idx file: what a sealed segment holds.
type sidecar struct {
	number  uint64
	salt    uint64
	end     uint32 // sectors
	punched int64  // bytes
	entries []sidecarRecord
}

// sidecarRecord is one live record.
type sidecarRecord struct {
	id      honeyant.ChunkID
	sector  uint32
	sectors uint32
	sum     honeyant.ChunkSum
}

func (x *sidecar) encode() []byte {
	b := make([]byte, sidecarHeader+sidecarEntry*len(x.entries))
	putPrefix(b, magicIndex)
	binary.BigEndian.PutUint64(b[16:], x.number)
	binary.BigEndian.PutUint64(b[24:], x.salt)
	binary.BigEndian.PutUint32(b[32:], x.end)
	binary.BigEndian.PutUint32(b[36:], uint32(len(x.entries)))
	binary.BigEndian.PutUint64(b[40:], uint64(x.punched))
	for i, e := range x.entries {
		p := b[sidecarHeader+sidecarEntry*i:]
		copy(p, e.id[:])
		binary.BigEndian.PutUint32(p[16:], e.sector)
		binary.BigEndian.PutUint32(p[20:], e.sectors)
		binary.BigEndian.PutUint32(p[24:], e.sum.Length)
		binary.BigEndian.PutUint32(p[28:], e.sum.CRC)
	}
	sealCRC(b, 0)
	return b
}

// decodeSidecar reads what encode wrote; false for anything else, including formats of later
// versions.
func decodeSidecar(b []byte) (sidecar, bool) {
	var x sidecar
	if len(b) < sidecarHeader || string(b[:8]) != magicIndex || !checkCRC(b, 0) || fromFuture(b, 0) {
		return x, false
	}
	x.number = binary.BigEndian.Uint64(b[16:])
	x.salt = binary.BigEndian.Uint64(b[24:])
	x.end = binary.BigEndian.Uint32(b[32:])
	count := binary.BigEndian.Uint32(b[36:])
	x.punched = int64(binary.BigEndian.Uint64(b[40:]))
	if uint64(len(b)) != sidecarHeader+sidecarEntry*uint64(count) || x.end < 1 || x.end > maxSector+1 ||
		x.punched < 0 || x.punched > int64(x.end)*sectorSize {
		return x, false
	}
	x.entries = make([]sidecarRecord, count)
	least := uint32(1)
	for i := range x.entries {
		p := b[sidecarHeader+sidecarEntry*i:]
		e := &x.entries[i]
		copy(e.id[:], p)
		e.sector = binary.BigEndian.Uint32(p[16:])
		e.sectors = binary.BigEndian.Uint32(p[20:])
		e.sum.Length = binary.BigEndian.Uint32(p[24:])
		e.sum.CRC = binary.BigEndian.Uint32(p[28:])
		if e.id.IsZero() || e.sector < least || e.sectors < metaSectors || uint64(e.sector)+uint64(e.sectors) > uint64(x.end) {
			return x, false
		}
		least = e.sector + e.sectors
	}
	return x, true
}

// settle seals or unlinks a segment that takes no more records, in the background. The caller holds
// the segment.
func (s *Store) settle(seg *segment) {
	if s.mayRetire(seg) {
		go s.retireClaimed(seg) // Close waits for it
	}
}

// mayRetire reports whether the caller is to call retireClaimed.
func (s *Store) mayRetire(seg *segment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	due := !seg.active && seg.writers == 0 && !seg.retiring && !seg.broken && (seg.live == 0 || !seg.sealed)
	if !due || s.closed || s.readOnly != nil || s.segments.open[seg.number] != seg || s.loading {
		return false
	}
	if seg.sealed && s.upgraded.Load() { // a checkpoint comes first
		s.keeper.emptied = true
		s.keeper.nudge()
		return false
	}
	seg.retiring = true
	seg.refs.Add(1)
	s.wg.Add(1)
	return true
}

func (s *Store) retireClaimed(seg *segment) {
	defer s.wg.Done()
	defer seg.release()
	if err := s.retire(seg); err != nil {
		// Sealing only makes the next start quick; what it could not sync is failing already.
		s.log.Warn("segment not sealed", "segment", segmentName(seg.number), "error", err)
	}
	s.mu.Lock()
	seg.retiring = false
	again := seg.live == 0
	s.mu.Unlock()
	if again {
		s.settle(seg)
	}
}

// retire seals a segment: it cuts it to its end. Before the upgrade it also writes its sidecar, or
// unlinks it if it has no live record.
func (s *Store) retire(seg *segment) error {
	s.mu.RLock()
	empty, end := seg.live == 0, seg.end
	s.mu.RUnlock()
	if empty && !s.upgraded.Load() {
		return s.unlink(seg.row)
	}
	if err := seg.file.Truncate(end); err != nil {
		return s.fail(seg, err)
	}
	if err := s.sync(seg); err != nil {
		return err
	}
	s.mu.Lock()
	s.spare -= seg.ahead
	seg.ahead, seg.sealed = 0, true
	s.keeper.note(0)
	erased := seg.erased
	s.mu.Unlock()
	if s.upgraded.Load() {
		return nil
	}
	found, err := seg.scan(sectorSize)
	if err != nil {
		return err
	}
	return s.writeSidecar(seg, found, erased)
}

// unlink removes segments and their sidecars.
func (s *Store) unlink(rows ...*row) error {
	if len(rows) == 0 {
		return nil
	}
	err := s.dropSidecars(rows...)
	for i := 0; i < len(rows) && err == nil; i++ {
		err = ignoreMissing(s.fs.Remove(segmentName(rows[i].number)))
	}
	if err == nil {
		err = s.fs.SyncDir()
	}
	if err != nil {
		err = s.failFile(segmentName(rows[0].number), err)
	}
	for _, r := range rows {
		var seg *segment
		s.mu.Lock()
		if r.broken = err != nil; err == nil {
			if seg = s.segments.drop(r); seg != nil {
				s.spare -= seg.ahead
			}
		}
		s.mu.Unlock()
		seg.release()
	}
	return err
}

// cut shortens a segment's file to what compaction has left of it, for good.
func (s *Store) cut(r *row) error {
	seg, err := s.segments.acquire(r.number)
	if err != nil {
		return s.failFile(segmentName(r.number), err)
	}
	defer seg.release()
	if err := seg.file.Truncate(r.end); err != nil {
		return s.fail(seg, err)
	}
	return s.sync(seg)
}

// writeSidecar writes what a scan found. erased is seg.erased before the scan: a sidecar must not
// list what a delete in progress is about to mark, nor hide it.
func (s *Store) writeSidecar(seg *segment, found *scanned, erased int) error {
	if found.future {
		return nil
	}
	s.sidecarToken <- struct{}{}
	defer func() { <-s.sidecarToken }()
	s.mu.Lock()
	if seg.erasing > 0 || seg.erased != erased || s.upgraded.Load() {
		s.mu.Unlock()
		return nil
	}
	x := sidecar{number: seg.number, salt: seg.salt, end: uint32(seg.end / sectorSize), punched: seg.punched}
	seg.sidecar = true
	s.mu.Unlock()
	for _, r := range found.records {
		if r.status == suspect {
			return nil // a sidecar would hide that its state cannot be read
		}
		if r.status == live {
			x.entries = append(x.entries, sidecarRecord{r.id, sectorOf(r.gen), r.sectors, r.sum})
		}
	}
	name := sidecarName(seg.number)
	return replaceFile(s.fs, name+".tmp", name, x.encode())
}

// dropSidecars makes sure that none of these segments' sidecars will be found after a crash.
func (s *Store) dropSidecars(rows ...*row) error {
	var there []*row
	s.mu.RLock()
	for _, r := range rows {
		if r.sidecar {
			there = append(there, r)
		}
	}
	s.mu.RUnlock()
	if len(there) == 0 {
		return nil
	}
	s.sidecarToken <- struct{}{}
	defer func() { <-s.sidecarToken }()
	var err error
	for i := 0; i < len(there) && err == nil; i++ {
		err = ignoreMissing(s.fs.Remove(sidecarName(there[i].number)))
	}
	if err == nil {
		err = s.fs.SyncDir()
	}
	if err != nil {
		return s.failFile(sidecarName(there[0].number), err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range there {
		r.sidecar = false
	}
	return nil
}
