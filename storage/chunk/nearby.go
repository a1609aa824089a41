// This file remembers which parts of chunks were read recently, to recognize a read near an earlier
// one.

package chunk

import "sync/atomic"

// NearbySpan is the size of the parts in bytes.
const NearbySpan = 256 << 10

// NearbyReads remembers up to 4 GiB of parts. It may forget one earlier, so it only suits decisions
// about caching. The zero value is ready. Safe for concurrent use.
type NearbyReads struct {
	parts [16 << 10]atomic.Uint64 // their hashes
}

// Note records a read at an offset of a chunk, and reports whether its part was known.
func (r *NearbyReads) Note(chunk [16]byte, off uint32) (again bool) {
	hash := uint64(14695981039346656037) // FNV-1a; hash/fnv would allocate
	for _, b := range chunk {
		hash = (hash ^ uint64(b)) * 1099511628211
	}
	hash += uint64(off / NearbySpan) // the parts of one chunk never displace each other
	return r.parts[hash%uint64(len(r.parts))].Swap(hash) == hash
}
