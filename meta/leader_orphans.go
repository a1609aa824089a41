package meta

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// freshOrphans holds the inodes that a rename has just replaced, which Reap must not delete yet. A
// program's lookup returns an inode number, and its next request opens, stats or changes that
// inode. As on a local disk, this must work even if the name was replaced in between.
//
// The set lives in the leader's memory for one epoch. All orphans left by an earlier leader start
// as fresh. Safe for concurrent use.
type freshOrphans struct {
	mu          sync.Mutex // guards all below
	now, before map[lease.OpenFile]struct{}
}

// An orphan stays fresh for at least one orphanTurn, and for less than four.
const (
	orphanTurn = time.Second
	maxFresh   = 1 << 16 // per turn; further orphans may be deleted at once
)

func (o *freshOrphans) note(files []lease.OpenFile) {
	if len(files) == 0 {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.now == nil {
		o.now = map[lease.OpenFile]struct{}{}
	}
	for _, f := range files {
		if len(o.now) < maxFresh {
			o.now[f] = struct{}{}
		}
	}
}

// has reports whether an orphan is still fresh.
func (o *freshOrphans) has(v honeyant.VolumeID, ino honeyant.Ino) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	f := lease.OpenFile{Volume: v, Ino: ino}
	_, now := o.now[f]
	_, before := o.before[f]
	return now || before
}

// turn starts the next turn, and reports whether any orphans may have stopped being fresh.
func (o *freshOrphans) turn() (ripe bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	ripe = len(o.before) > 0
	o.now, o.before = nil, o.now
	return ripe
}

// orphans lists the existing orphans, up to maxFresh.
func orphans(r kv.Reader) (files []lease.OpenFile, err error) {
	prefix := []byte{record.TabOrphan}
	err = r.Scan(prefix, kv.PrefixEnd(prefix), func(k, _ []byte) bool {
		if len(k) == 13 {
			files = append(files, lease.OpenFile{Volume: honeyant.VolumeID(binary.BigEndian.Uint32(k[1:])), Ino: honeyant.Ino(binary.BigEndian.Uint64(k[5:]))})
		}
		return len(files) < maxFresh
	})
	return files, err
}
