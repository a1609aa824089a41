package fuse

import (
	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
)

// The daemon that died may already have carried out an inherited request. The ledger records the
// request behind each change and each open file, so that nothing is done twice.

// inherited reports whether an earlier daemon had read the request.
func (c *call) inherited() bool { return c.fs.notes != nil && c.fs.notes.inherited[c.unique] }

// number returns an ID for the request that is unique across the volume's mounts. It is 0 if the
// mount has no ledger.
func (c *call) number() uint64 {
	if c.fs.notes == nil {
		return 0
	}
	return c.fs.notes.salt + c.unique
}

// doneBefore reports whether an earlier daemon completed the request. It also returns the inode
// that the request created, or 0.
func (c *call) doneBefore() (made honeyant.Ino, ok bool) {
	if !c.inherited() {
		return 0, false
	}
	return c.fs.volume.Done(c.number())
}

// madeBefore answers a request whose inode an earlier daemon created.
func (fs *FS) madeBefore(c *call, ino honeyant.Ino, out *gofuse.EntryOut) gofuse.Status {
	a, err := fs.volume.GetAttr(c.ctx, ino)
	if err != nil {
		return status(err)
	}
	fs.entry(&a, out)
	return gofuse.OK
}

// openedBefore returns the file that an earlier daemon opened for this request, and fills in the
// reply.
func (fs *FS) openedBefore(c *call, out *gofuse.OpenOut) (h *handle, ok bool) {
	if !c.inherited() {
		return nil, false
	}
	number, ok := fs.openedBy.Load(c.number())
	if !ok {
		return nil, false
	}
	if h, ok = fs.files.get(number.(uint64)); !ok {
		return nil, false
	}
	h.answerOpen(out)
	return h, true
}
