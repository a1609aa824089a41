package fuse

import (
	"syscall"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

const (
	enametoolong = gofuse.Status(syscall.ENAMETOOLONG)
)

// tooLong reports whether the leader would refuse a name for its length.
func tooLong(name string) bool { return len(name) > honeyant.MaxName }

// Lookup finds a name.
func (fs *FS) Lookup(cancel <-chan struct{}, h *gofuse.InHeader, name string, out *gofuse.EntryOut) gofuse.Status {
	c := fs.begin(cancel, h)
	defer c.done()
	if tooLong(name) {
		return enametoolong
	}
	c.looks()
	parent := honeyant.Ino(h.NodeId)
	if name == "." || name == ".." {
		return fs.byNumber(c, parent, name, out)
	}
	from := c.requester()
	a, err := fs.volume.Lookup(c.ctx, parent, name)
	if err != nil {
		if d := keptNothing(err, func() time.Duration { return fs.keepName(parent, name, 0, from) }); d > 0 {
			out.NodeId = 0
			out.SetEntryTimeout(d)
			return gofuse.OK
		}
		return status(c.told(err))
	}
	fs.cache.Searched(parent)
	if bits := fs.names.standIn(&a, parent, name, h.Pid); bits != 0 {
		fs.entry(&a, out) // without timeouts
		out.NodeId |= bits
		return gofuse.OK
	}
	c.beforeCheck(&a)
	c.beforeAttrs(a.Ino)
	fs.entry(&a, out)
	fs.keepEntry(out, &a, parent, name, from)
	return gofuse.OK
}

// byNumber looks up an inode (".") or its parent ("..") for a program that has a file handle
// (open_by_handle_at).
func (fs *FS) byNumber(c *call, ino honeyant.Ino, name string, out *gofuse.EntryOut) gofuse.Status {
	find := func() (honeyant.Attr, error) { return fs.volume.Lookup(c.ctx, ino, name) }
	if name == "." { // only directories have a "." entry
		find = func() (honeyant.Attr, error) { return fs.volume.GetAttr(c.ctx, ino) }
	}
	a, err := find()
	if err != nil {
		return status(c.told(err))
	}
	c.beforeAttrs(a.Ino)
	fs.entry(&a, out)
	return gofuse.OK
}

// keepName returns the timeout for a reply that name refers to ino, or does not exist if ino is 0.
func (fs *FS) keepName(parent honeyant.Ino, name string, ino honeyant.Ino, from kernelcache.Request) time.Duration {
	lease := func() time.Duration { return fs.volume.NameLease(parent, name, ino) }
	return fs.cache.NameTimeout(kernelcache.Name{Dir: parent, Name: name}, ino, from, lease)
}

// keepAttr is keepName for attributes.
func (fs *FS) keepAttr(a *honeyant.Attr, from kernelcache.Request) time.Duration {
	return fs.cache.AttrTimeout(a.Ino, from, func() time.Duration { return fs.volume.AttrLease(a) })
}

// keepEntry sets the timeouts for a name and its attributes.
func (fs *FS) keepEntry(out *gofuse.EntryOut, a *honeyant.Attr, dir honeyant.Ino, name string, from kernelcache.Request) {
	from.Finds = true
	out.SetEntryTimeout(fs.keepName(dir, name, a.Ino, from))
	out.SetAttrTimeout(fs.keepAttr(a, from))
}

// requester identifies a request from now on. One that creates an inode calls it afterwards,
// because the creation itself counts as an invalidation. That is safe: a later change either shows
// in what the lease covers, or invalidates after this generation.
func (c *call) requester() kernelcache.Request {
	if c.byStandIn { // its names would not be found under the real directory, so they get no timeout
		return kernelcache.Request{Since: c.fs.cache.Generation()}
	}
	return kernelcache.Request{Since: c.fs.cache.Generation(), Thread: c.thread}
}

// changeName brackets the creation or removal of a name; see kernelcache.Cache.ChangeName.
func (c *call) changeName(h *gofuse.InHeader, name string) (done func(ok bool)) {
	if c.byStandIn {
		return func(bool) { c.fs.outdateReal(h.NodeId) }
	}
	return c.fs.cache.ChangeName(kernelcache.Name{Dir: honeyant.Ino(h.NodeId), Name: name}, c.thread)
}

// moveName is changeName for a rename.
func (fs *FS) moveName(in *gofuse.RenameIn, oldName, newName string) (done func(ok bool)) {
	from := kernelcache.Name{Dir: honeyant.Ino(in.NodeId), Name: oldName}
	to := kernelcache.Name{Dir: honeyant.Ino(in.Newdir), Name: newName}
	return fs.cache.Rename(from, to, in.Flags == unix.RENAME_EXCHANGE, in.Pid)
}

// keptNothing returns the timeout for a negative lookup, or 0 if err is not NotExist.
func keptNothing(err error, keep func() time.Duration) time.Duration {
	if honeyant.KindOf(err) != honeyant.NotExist {
		return 0
	}
	return keep()
}

// Mknod makes a file, fifo, socket or device.
func (fs *FS) Mknod(cancel <-chan struct{}, in *gofuse.MknodIn, name string, out *gofuse.EntryOut) gofuse.Status {
	return fs.make(cancel, &in.InHeader, vfs.NewNode{Name: name, Mode: in.Mode, Umask: in.Umask, Rdev: in.Rdev}, out)
}

// Mkdir makes a directory.
func (fs *FS) Mkdir(cancel <-chan struct{}, in *gofuse.MkdirIn, name string, out *gofuse.EntryOut) gofuse.Status {
	mode := in.Mode&^honeyant.ModeType | honeyant.ModeDir
	return fs.make(cancel, &in.InHeader, vfs.NewNode{Name: name, Mode: mode, Umask: in.Umask}, out)
}

// Symlink makes a symbolic link.
func (fs *FS) Symlink(cancel <-chan struct{}, h *gofuse.InHeader, target, name string, out *gofuse.EntryOut) gofuse.Status {
	if len(target) > honeyant.MaxSymlink {
		return enametoolong
	}
	return fs.make(cancel, h, vfs.NewNode{Name: name, Mode: honeyant.ModeSymlink | 0o777, Target: target}, out)
}

func (fs *FS) make(cancel <-chan struct{}, h *gofuse.InHeader, n vfs.NewNode, out *gofuse.EntryOut) gofuse.Status {
	c := fs.begin(cancel, h)
	defer c.done()
	if tooLong(n.Name) {
		return enametoolong
	}
	if ino, ok := c.doneBefore(); ok && ino != 0 {
		return fs.madeBefore(c, ino, out)
	}
	n.Parent, n.UID, n.GID = honeyant.Ino(h.NodeId), h.Uid, h.Gid
	changed := c.changeName(h, n.Name)
	a, err := fs.volume.Make(c.ctx, n)
	changed(err == nil)
	if err != nil {
		return status(err)
	}
	fs.names.tell(a.Ino, n.Parent, n.Name)
	fs.entry(&a, out)
	fs.keepEntry(out, &a, n.Parent, n.Name, c.requester())
	return gofuse.OK
}

// Link gives a file one more name.
func (fs *FS) Link(cancel <-chan struct{}, in *gofuse.LinkIn, name string, out *gofuse.EntryOut) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	if tooLong(name) {
		return enametoolong
	}
	ino, link := honeyant.Ino(in.Oldnodeid), fs.volume.Link
	if _, ok := c.doneBefore(); ok {
		return fs.madeBefore(c, ino, out)
	}
	if _, unnamed := fs.unnamed.Load(ino); unnamed {
		link = fs.volume.LinkUnnamed
	}
	changed := c.changeName(&in.InHeader, name)
	a, err := link(c.ctx, ino, honeyant.Ino(in.NodeId), name)
	changed(err == nil)
	if err != nil {
		return status(err)
	}
	fs.unnamed.Delete(ino)
	fs.names.tell(a.Ino, honeyant.Ino(in.NodeId), name)
	c.beforeAttrs(a.Ino)
	fs.entry(&a, out)
	return gofuse.OK
}

// Unlink removes a name.
func (fs *FS) Unlink(cancel <-chan struct{}, h *gofuse.InHeader, name string) gofuse.Status {
	c := fs.begin(cancel, h)
	defer c.done()
	if tooLong(name) {
		return enametoolong
	}
	if _, ok := c.doneBefore(); ok {
		return gofuse.OK
	}
	fs.bound.beforeRemoval(c.ctx)
	changed := c.changeName(h, name)
	a, err := fs.volume.Remove(c.ctx, honeyant.Ino(h.NodeId), name)
	changed(err == nil)
	if err != nil {
		return status(err)
	}
	fs.changed(a.Ino, honeyant.Ino(h.NodeId), name)
	if a.Nlink > 0 {
		fs.names.forget(a.Ino)
	}
	return gofuse.OK
}

// Rmdir removes an empty directory.
func (fs *FS) Rmdir(cancel <-chan struct{}, h *gofuse.InHeader, name string) gofuse.Status {
	c := fs.begin(cancel, h)
	defer c.done()
	if tooLong(name) {
		return enametoolong
	}
	if _, ok := c.doneBefore(); ok {
		return gofuse.OK
	}
	if refusal := (volumeGuard{fs}).rmdirRefusal(c.ctx, h.Pid, honeyant.Ino(h.NodeId), name); refusal != gofuse.OK {
		return refusal
	}
	changed := c.changeName(h, name)
	err := fs.volume.Rmdir(c.ctx, honeyant.Ino(h.NodeId), name)
	changed(err == nil)
	return status(err)
}

// Rename moves a name. It rejects combined flags. The only valid pair, RENAME_NOREPLACE with
// RENAME_WHITEOUT, is not needed in practice.
func (fs *FS) Rename(cancel <-chan struct{}, in *gofuse.RenameIn, oldName, newName string) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	if tooLong(oldName) || tooLong(newName) {
		return enametoolong
	}
	if _, ok := c.doneBefore(); ok {
		return gofuse.OK
	}
	byStandIn := c.byStandIn || in.Newdir&standIn != 0
	in.Newdir = realNode(in.Newdir)
	op := &meta.Rename{
		OldParent: honeyant.Ino(in.NodeId), OldName: oldName,
		NewParent: honeyant.Ino(in.Newdir), NewName: newName,
	}
	switch in.Flags {
	case 0:
	case unix.RENAME_NOREPLACE:
		op.NoReplace = true
	case unix.RENAME_EXCHANGE:
		op.Exchange = true
	case unix.RENAME_WHITEOUT:
		op.NoReplace, op.Exchange = true, true
	default:
		return gofuse.EINVAL
	}
	refusal := gofuse.OK
	if in.Flags != unix.RENAME_NOREPLACE {
		refusal = (volumeGuard{fs}).refusal(c.ctx, op.NewParent, newName)
	}
	if in.Flags == unix.RENAME_EXCHANGE && refusal == gofuse.OK {
		refusal = (volumeGuard{fs}).refusal(c.ctx, op.OldParent, oldName)
	}
	if refusal != gofuse.OK {
		return refusal
	}
	fs.bound.beforeRemoval(c.ctx)
	moved := func(bool) { fs.outdateReal(in.NodeId, in.Newdir) }
	if !byStandIn {
		moved = fs.moveName(in, oldName, newName)
	}
	r, err := fs.volume.Move(c.ctx, op)
	moved(err == nil)
	if err != nil {
		return status(err)
	}
	elsewhere := fs.changed(r.Moved.Ino, op.OldParent, oldName)
	if r.Other.Ino != 0 {
		fs.changed(r.Other.Ino, op.NewParent, newName)
	}
	if !elsewhere || !r.Moved.IsDir() { // otherwise the kernel has moved only a stand-in
		fs.names.tell(r.Moved.Ino, op.NewParent, newName)
	}
	if in.Flags == unix.RENAME_EXCHANGE {
		fs.names.tell(r.Other.Ino, op.OldParent, oldName)
	}
	return gofuse.OK
}

// Readlink returns where a symbolic link points.
func (fs *FS) Readlink(cancel <-chan struct{}, h *gofuse.InHeader) ([]byte, gofuse.Status) {
	c := fs.begin(cancel, h)
	defer c.done()
	target, err := fs.volume.ReadLink(c.ctx, honeyant.Ino(h.NodeId))
	return []byte(target), status(err)
}
