package pebblekv

import (
	"encoding/binary"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
)

// The filters are read by Pebble's own policy, as in older programs.
func TestFiltersAreSmallAndMissNoKey(t *testing.T) {
	policy, own := (&DB{fault: newFault(Options{})}).pebbleOptions(Options{}).Levels[5].FilterPolicy, bloom.FilterPolicy(10)
	if policy.Name() != own.Name() {
		t.Fatal(policy.Name())
	}
	key := func(n int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(n)) }
	w := policy.NewWriter(pebble.TableFilter)
	for _, keys := range []int{maxFiltered + 1, maxFiltered, 3 * maxFiltered, 1000} {
		for n := range keys {
			w.AddKey(key(n))
		}
		filter, strangers := w.Finish([]byte("x"))[1:], 0
		for n := range keys + 1000 {
			if may := own.MayContain(pebble.TableFilter, filter, key(n)); n < keys && !may {
				t.Fatalf("of %d keys, it misses %d", keys, n)
			} else if n >= keys && may {
				strangers++
			}
		}
		if keys > maxFiltered && len(filter) > 100 || keys <= maxFiltered && strangers > 100 {
			t.Errorf("%d keys: %d bytes, and %d of 1,000 other keys pass", keys, len(filter), strangers)
		}
	}
}
