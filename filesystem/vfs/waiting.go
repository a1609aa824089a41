package vfs

// Work on many files, such as the return of leases, goes on without those that wait for stores.

import (
	"context"

	"github.com/honeyant/honeyant"
)

// commitUnless commits a file's written bytes, but gives up once waits is true for them. The file
// itself reports a loss.
func (wr *writer) commitUnless(ctx context.Context, in *inode, waits func(*writeback) bool) (ended bool, err error) {
	in.mu.Lock()
	w := wr.startWriteback(in)
	in.mu.Unlock()
	if w == nil {
		return true, nil
	}
	if !waits(w) {
		wr.packer.hurry(in)
	}
	return w.awaitUnless(ctx, waits)
}

// heldUp is metacache.Options.HeldUp.
func (wr *writer) heldUp(ctx context.Context, ino honeyant.Ino) bool {
	in := wr.inodes.peek(ino)
	if in == nil {
		return false
	}
	defer in.release()
	ended, _ := wr.commitUnless(ctx, in, (*writeback).heldUp)
	return !ended
}
