package chunk

import (
	"cmp"
	"slices"
)

// Buckets tells, for each bucket, the XOR over its chunks of InventoryHash [38]. After a crash it
// may count deleted chunks, until their bucket is listed.
func (s *Store) Buckets() [Buckets]uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.index.sums
}

// Bucket lists the chunks of bucket n in order of generation, with header and state read
// from disk; nil if there is no such bucket.
func (s *Store) Bucket(n int) []Info {
	if n < 0 || n >= Buckets {
		return nil
	}
	entries, _ := s.index.bucket(n) // the store is failing, and Stat says so
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(a.at, b.at) })
	out := make([]Info, 0, len(entries))
	for _, e := range entries {
		seg, rec, err := s.record(e)
		if err != nil {
			continue // deleted meanwhile, or Stat tells why
		}
		seg.release()
		switch rec.status {
		case live:
			out = append(out, Info{ID: rec.id, Generation: rec.gen, Sum: rec.sum})
		case suspect:
			out = append(out, Info{ID: rec.id, Generation: rec.gen, Suspect: true})
		default:
			s.forget(e.slot)
		}
	}
	slices.SortFunc(out, func(a, b Info) int { return cmp.Compare(a.Generation, b.Generation) })
	return out
}
