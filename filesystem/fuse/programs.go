package fuse

import (
	"context"
	"syscall"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// Linux refuses to change a program while it runs, but knows only of its own machine. Elsewhere the
// program would load the new bytes and crash. The leader knows which machines have a file open, but
// not why. So a program that another machine has open counts as running.

const (
	etxtbsy       = gofuse.Status(syscall.ETXTBSY)
	elfMagic      = "\x7fELF"
	magicDeadline = 3 * time.Second // for reading that
)

// runsElsewhere reports whether a file with this mode is a program that another machine has open.
func (fs *FS) runsElsewhere(ctx context.Context, ino honeyant.Ino, mode uint32) bool {
	if mode&honeyant.ModeType != honeyant.ModeFile || mode&0o111 == 0 || !fs.isSharedProgram(ctx, ino) {
		return false
	}
	return vfs.Observer{Volume: fs.volume}.UsedElsewhere(ctx, ino)
}

// mayTruncate is runsElsewhere for a file that is not open. Errors are left to the truncation.
func (fs *FS) mayTruncate(ctx context.Context, ino honeyant.Ino) bool {
	a, err := fs.volume.GetAttr(ctx, ino)
	return err != nil || a.Size == 0 || !fs.runsElsewhere(ctx, ino, a.Mode)
}

// isSharedProgram is false for scripts, which Linux does not protect either, and for a file that
// cannot be read: overwriting is the way to mend that.
func (fs *FS) isSharedProgram(ctx context.Context, ino honeyant.Ino) bool {
	f, err := fs.volume.Open(ctx, ino, vfs.OpenFlags{Read: true})
	if err != nil {
		return false
	}
	defer func() { _ = f.Release(ctx, 0) }() // nothing was written
	if f.Private() {
		return false // nobody else has it open, whatever it is
	}
	reading, cancel := context.WithTimeout(ctx, magicDeadline)
	defer cancel()
	magic := make([]byte, len(elfMagic))
	n, err := f.ReadAt(reading, magic, 0)
	return err == nil && string(magic[:n]) == elfMagic
}
