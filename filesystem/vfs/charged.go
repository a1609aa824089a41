package vfs

// Credit in a quota goes back only after the bytes that it paid for are committed, and no other
// credit can be reserved meanwhile. So that must not wait for a file whose stores are away. What
// such a file has yet to add stays reserved instead.

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
)

// flushCharged commits the written bytes of the files that are under a quota. It returns by how
// many bytes those that take too long will still grow.
func (wr *writer) flushCharged(ctx context.Context) (owed map[honeyant.QuotaID]int64, err error) {
	var charged []*inode
	var inos []honeyant.Ino
	for _, in := range wr.inodes.written() {
		if id, _ := owedBy(in); id != 0 {
			charged, inos = append(charged, in), append(inos, in.ino)
		}
	}
	wr.writeBackTogether(inos)
	slow := func(w *writeback) bool { return w.heldUp() || time.Since(w.began) > hangAfter }
	owed = map[honeyant.QuotaID]int64{}
	for _, in := range charged {
		ended, err := wr.commitUnless(ctx, in, slow)
		if err != nil {
			return nil, err
		}
		if id, bytes := owedBy(in); !ended && bytes > 0 {
			owed[id] += bytes
		}
	}
	return owed, nil
}

// owedBy returns a file's quota, and by how much its uncommitted bytes will make it grow.
func owedBy(in *inode) (honeyant.QuotaID, int64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.attr.Quota, in.size() - int64(in.attr.Size)
}
