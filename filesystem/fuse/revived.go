package fuse

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// After an rmdir, the kernel's inode of a directory stays dead as long as anything refers to it. If
// the removal is undone, a lookup would find that inode again, and so keep it. A reply with another
// generation makes the kernel replace it (fuse_iget in fs/fuse/inode.c).

// generationOf returns the generation under which the kernel knows an inode.
func generationOf(fs *FS, a *honeyant.Attr) uint64 {
	const second = 1 << 31
	if a.IsDir() && (vfs.Observer{Volume: fs.volume}).Revived(a.Ino) {
		return uint64(fs.options.Incarnation ^ second)
	}
	return uint64(fs.options.Incarnation)
}
