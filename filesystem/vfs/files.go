package vfs

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
)

// files implements the calls from the volume's local state back to its open files.
type files struct{ v *Volume }

var _ metacache.Files = files{}

// IsOpen implements metacache.Files.
func (f files) IsOpen(ino honeyant.Ino) bool { return f.v.inodes.isOpen(ino) }

// InUse implements metacache.Files.
func (f files) InUse(ino honeyant.Ino) bool {
	f.v.inodes.mu.Lock()
	defer f.v.inodes.mu.Unlock()
	return f.v.inodes.byIno[ino] != nil
}

// needNoUpload is metacache.Options.NeedNoUpload. Many files would share a chunk.
func (f files) needNoUpload(inos []honeyant.Ino) []honeyant.Ino {
	if len(inos) >= fewWritebacks || !f.v.writer.flusher.quiet() {
		return nil
	}
	return slices.DeleteFunc(inos, func(ino honeyant.Ino) bool {
		if f.IsOpen(ino) {
			return true
		}
		in, done := f.v.inodes.peekLocked(ino)
		defer done()
		return in == nil || len(in.queue.list) > 0 || in.log != nil || in.dirty.End() > honeyant.InlineLimit
	})
}

// Commit implements metacache.Files.
func (f files) Commit(ctx context.Context, ino honeyant.Ino) error {
	return f.v.writer.commitData(ctx, ino)
}

// StartWriteback implements metacache.Files.
func (f files) StartWriteback(ino honeyant.Ino) (ended func() bool) {
	in, done := f.v.inodes.peekLocked(ino)
	defer done()
	if in == nil {
		return nil
	}
	if w := f.v.writer.startWriteback(in); w != nil {
		return w.ended
	}
	return nil
}

// StartWritebacks implements metacache.Files.
func (f files) StartWritebacks(inos []honeyant.Ino) { f.v.writer.writeBackTogether(inos) }

// Register implements metacache.Files.
func (f files) Register(ctx context.Context, ino honeyant.Ino) error {
	in := f.v.inodes.peek(ino)
	if in == nil {
		return nil
	}
	defer in.release()
	if !f.v.inodes.isOpen(ino) {
		return nil
	}
	return in.registerNow(ctx)
}

// Lose implements metacache.Files.
func (f files) Lose(l session.Loss) { f.v.writer.loseInode(l) }

// HasLocks implements metacache.Files.
func (f files) HasLocks(inos []honeyant.Ino) bool { return f.v.locks.Any(inos) }

// ReturnLocks implements metacache.Files.
func (f files) ReturnLocks(ctx context.Context, inos []honeyant.Ino) { f.v.locks.Return(ctx, inos) }

// PageCached implements metacache.Files.
func (f files) PageCached(page *meta.ReadDirReply) { f.v.reader.loader.loadSmallFiles(page) }

// Fence implements metacache.Files.
func (f files) Fence(s *session.Session) { f.v.fence(s) }
