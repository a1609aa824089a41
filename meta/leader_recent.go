package meta

import (
	"bytes"

	"github.com/honeyant/honeyant/internal/kv"
)

// recent caches recently read and written keys, including absent ones. Almost every operation reads
// the same directories, counters, stores and policies (rule 40). Only the evaluation goroutine uses
// it. That goroutine passes every change of the overlay to learn, so the cache is never stale.
type recent struct {
	kv.Reader
	values map[string]recentValue
	failed bool // a read has failed: that is the fault of this disk, not of a record
}

type recentValue struct {
	value []byte
	there bool
}

// These limits keep the cache within a few MiB.
const (
	maxRecent      = 8192 // keys
	maxRecentValue = 512  // bytes; larger values are not kept
)

func newRecent(base kv.Reader) *recent {
	return &recent{Reader: base, values: make(map[string]recentValue)}
}

// Get implements kv.Reader.
func (r *recent) Get(key []byte) ([]byte, bool, error) {
	if v, ok := r.values[string(key)]; ok {
		return bytes.Clone(v.value), v.there, nil
	}
	value, there, err := r.Reader.Get(key)
	if err == nil && len(value) <= maxRecentValue {
		r.keep(key, recentValue{bytes.Clone(value), there})
	}
	return value, there, r.note(err)
}

// Scan implements kv.Reader.
func (r *recent) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return r.note(r.Reader.Scan(lower, upper, fn))
}

// ScanReverse implements kv.Reader.
func (r *recent) ScanReverse(lower, upper []byte, fn func(key, value []byte) bool) error {
	return r.note(r.Reader.ScanReverse(lower, upper, fn))
}

func (r *recent) note(err error) error {
	r.failed = r.failed || err != nil
	return err
}

// learn updates the cache with a batch's changes. It retains the values.
func (r *recent) learn(b *kv.Batch) {
	for _, ch := range b.Changes() {
		if len(ch.Value) > maxRecentValue {
			delete(r.values, string(ch.Key))
		} else {
			r.keep(ch.Key, recentValue{ch.Value, !ch.Delete})
		}
	}
}

func (r *recent) keep(key []byte, v recentValue) {
	if len(r.values) >= maxRecent {
		n := 0
		for k := range r.values { // in random order
			delete(r.values, k)
			if n++; n == maxRecent/8 {
				break
			}
		}
	}
	r.values[string(key)] = v
}
