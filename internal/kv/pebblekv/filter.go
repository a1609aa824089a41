package pebblekv

import (
	"bytes"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
)

// maxFiltered is the most keys for which a table gets a real Bloom filter. A filter is one block.
// Those of larger tables do not stay in the cache, and each Get would read a megabyte to save
// 4 KiB. Making one also takes 5 bytes of memory for each key.
const maxFiltered = 256 << 10

// smallFilters writes the format of Pebble's Bloom filters, so older programs read them.
type smallFilters struct{ bloom.FilterPolicy }

// NewWriter implements pebble.FilterPolicy.
func (p smallFilters) NewWriter(t pebble.FilterType) pebble.FilterWriter {
	return &smallFilter{FilterWriter: p.FilterPolicy.NewWriter(t)}
}

type smallFilter struct {
	pebble.FilterWriter
	keys int
}

// AddKey implements pebble.FilterWriter.
func (f *smallFilter) AddKey(key []byte) {
	if f.keys++; f.keys <= maxFiltered {
		f.FilterWriter.AddKey(key)
	}
}

// Finish implements pebble.FilterWriter.
func (f *smallFilter) Finish(buf []byte) []byte {
	whole, keys := f.FilterWriter.Finish(buf), f.keys
	if f.keys = 0; keys <= maxFiltered {
		return whole
	}
	// A filter that passes every key: 64 bytes of ones, one probe, one line.
	return append(append(whole[:len(buf)], bytes.Repeat([]byte{0xff}, 64)...), 1, 1, 0, 0, 0)
}
