package door

// This file keeps free space for PHP sites, whose pictures and sessions compete with uploads to
// drives. A gateway without a PHP site lets its drives use all the space.

import (
	"os"
	"sync/atomic"

	"github.com/honeyant/honeyant/storage/placement"
)

var writingSites atomic.Int64

// KeepRoom makes this process's uploads leave room for a site, until end is called.
func KeepRoom() (end func()) {
	writingSites.Add(1)
	return func() { writingSites.Add(-1) }
}

// Yield marks an open file as an upload, for which a colony is full a little earlier.
func Yield(f *os.File) {
	if writingSites.Load() > 0 {
		_, _ = get(f, placement.XattrYield) // the writes tell what is wrong
	}
}
