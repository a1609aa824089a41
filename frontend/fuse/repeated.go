package fuse

import (
	"bytes"
	"errors"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/volume"
)

// The kernel sends requests again that a daemon had taken when it died. It may have carried them
// out: of each change the volume's journal knows the request, and each open file its own, so that
// nothing is made or opened twice.

// sentAgain is FUSE_UNIQUE_RESEND in a request's number.
const sentAgain = 1 << 63

// number names the request among those of all mounts of a volume; 0: nobody asks for it.
func (c *call) number() uint64 {
	if c.fs.notes == nil {
		return 0
	}
	return uint64(c.fs.notes.of)<<48 + c.unique&^sentAgain
}

// doneBefore reports whether an earlier daemon has carried the request out, and which inode that
// made, 0 for none.
func (c *call) doneBefore() (made honeyant.Ino, ok bool) {
	if c.unique&sentAgain == 0 || c.fs.notes == nil {
		return 0, false
	}
	return c.fs.volume.Done(c.number())
}

// madeBefore answers a request that made an inode then.
func (fs *FS) madeBefore(c *call, ino honeyant.Ino, out *gofuse.EntryOut) gofuse.Status {
	a, err := fs.volume.GetAttr(c.ctx, ino)
	if err != nil {
		return status(err)
	}
	fs.entry(&a, out)
	return gofuse.OK
}

// openedBefore finds the file that the request has opened then.
func (fs *FS) openedBefore(c *call, out *gofuse.OpenOut) (h *handle, ok bool) {
	if c.unique&sentAgain == 0 || fs.notes == nil {
		return nil, false
	}
	number, ok := fs.openedBy.Load(c.number())
	if !ok {
		return nil, false
	}
	if h, ok = fs.files.get(number.(uint64)); !ok {
		return nil, false
	}
	fs.answerOpen(h, out)
	return h, true
}

// appendedBefore reports whether an append is in the file already, where the kernel has seen its
// end.
func (c *call) appendedBefore(h *handle, data []byte, off int64) bool {
	if c.unique&sentAgain == 0 {
		return false
	}
	f, err := c.fs.volume.Open(c.ctx, h.Ino(), volume.OpenFlags{Read: true}) // h may be there for writing alone
	if err != nil {
		return false
	}
	there := make([]byte, len(data))
	n, err := f.ReadAt(c.ctx, there, off)
	return errors.Join(err, f.Release(c.ctx, 0)) == nil && bytes.Equal(there[:n], data)
}
