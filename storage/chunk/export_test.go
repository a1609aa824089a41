package chunk

import "hash/crc32"

// CRC is the checksum that the format uses.
func CRC(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// Checkpoint makes one now.
func Checkpoint(s *Store) error {
	s.keeper.turn <- struct{}{}
	defer s.keeper.turn.Give()
	return s.keeper.flush()
}

// CompactAll compacts each segment that has waste, in steps of so many bytes.
func CompactAll(s *Store, step int64) error {
	k := &s.keeper
	k.turn <- struct{}{}
	defer k.turn.Give()
	s.deactivate(func(int, *segment) bool { return true })
	for {
		victims := s.segments.where(func(r *row) bool { return r.sealed && !r.broken && r.waste() > 0 })
		if len(victims) == 0 {
			return nil
		}
		if err := k.compact(victims, writeBudget{step, MaxLength}); err != nil {
			return err
		}
	}
}

// Where returns the file and the offset of a chunk's record.
func Where(s *Store, id [16]byte) (string, int64) {
	seg, rec, err := s.find("chunk.Where", id, 0)
	if err != nil {
		return "", 0
	}
	defer seg.release()
	return segmentName(seg.number), seg.offset(rec.at)
}
