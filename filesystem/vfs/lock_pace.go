package vfs

// Machines that lock a file again and again take turns with its lease, and grant many locks in each
// turn. If each lock is held for long, a turn has room for only one, and moving the lease just
// delays it. So calls that wait for such a file leave the lease alone. This affects only speed.

import (
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

const (
	// longHold is half of the longest turn.
	longHold = 40 * time.Millisecond
	// maxContended bounds lockPaces. Beyond it, all files are forgotten.
	maxContended = 1024
)

// lockPaces knows the files whose locks other machines compete for. It is safe for concurrent use.
type lockPaces struct {
	mu    sync.Mutex
	files map[honeyant.Ino]*lockPace
}

type lockPace struct {
	competed bool      // since the last unlock
	granted  time.Time // zero after an unlock
	slow     bool      // the last lock was held for long
}

// competed notes that another machine has the file's lock, or has just asked for its lease.
func (ps *lockPaces) competed(ino honeyant.Ino) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.files[ino] == nil {
		if ps.files == nil || len(ps.files) >= maxContended {
			ps.files = map[honeyant.Ino]*lockPace{}
		}
		ps.files[ino] = new(lockPace)
	}
	ps.files[ino].competed = true
}

func (ps *lockPaces) granted(ino honeyant.Ino) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if p := ps.files[ino]; p != nil {
		p.granted = time.Now()
	}
}

// unlocked forgets a file once a lock was taken without a competitor.
func (ps *lockPaces) unlocked(ino honeyant.Ino) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	switch p := ps.files[ino]; {
	case p == nil || p.granted.IsZero():
	case p.competed:
		*p = lockPace{slow: time.Since(p.granted) >= longHold}
	default:
		delete(ps.files, ino)
	}
}

// worthTurns reports whether the file's lease would speed its locks up.
func (ps *lockPaces) worthTurns(ino honeyant.Ino) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	p := ps.files[ino]
	return p == nil || !p.slow
}
