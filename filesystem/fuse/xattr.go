package fuse

import (
	"slices"
	"strings"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	aclXattrs = "system.posix_acl_" // prefix of the names of ACLs
	// capsXattr is cleared when written bytes are committed. So earlier writes must be committed
	// before it is set or read.
	capsXattr = "security.capability"
)

// GetXAttr returns an extended attribute.
func (fs *FS) GetXAttr(cancel <-chan struct{}, h *gofuse.InHeader, name string, dest []byte) (uint32, gofuse.Status) {
	if name == aliveXattr {
		return 0, gofuse.ENODATA
	}
	c := fs.begin(cancel, h)
	defer c.done()
	if strings.HasPrefix(name, aclXattrs) {
		fs.cache.ACL(honeyant.Ino(h.NodeId))
	}
	value, err := fs.volume.GetXattr(c.ctx, honeyant.Ino(h.NodeId), name)
	if err == nil && name == capsXattr {
		if err = fs.volume.Publish(c.ctx, honeyant.Ino(h.NodeId)); err == nil {
			value, err = fs.volume.GetXattr(c.ctx, honeyant.Ino(h.NodeId), name)
		}
	}
	if err != nil {
		return 0, status(err)
	}
	if len(dest) < len(value) {
		// go-fuse turns this into OK if only the size was requested.
		return uint32(len(value)), gofuse.ERANGE
	}
	return uint32(copy(dest, value)), gofuse.OK
}

// ListXAttr lists the names, each followed by a zero byte. Only root sees "trusted." names.
func (fs *FS) ListXAttr(cancel <-chan struct{}, h *gofuse.InHeader, dest []byte) (uint32, gofuse.Status) {
	c := fs.begin(cancel, h)
	defer c.done()
	names, err := fs.volume.ListXattr(c.ctx, honeyant.Ino(h.NodeId))
	if err != nil {
		return 0, status(err)
	}
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !record.ListedXattr(name) })
	var list strings.Builder
	trusted := func(name string) bool { return strings.HasPrefix(name, "trusted.") }
	all := !slices.ContainsFunc(names, trusted) || byRoot(h)
	for _, name := range names {
		if all || !trusted(name) {
			list.WriteString(name)
			list.WriteByte(0)
		}
	}
	if len(dest) < list.Len() {
		return uint32(list.Len()), gofuse.ERANGE
	}
	return uint32(copy(dest, list.String())), gofuse.OK
}

// SetXAttr sets an extended attribute or an ACL.
func (fs *FS) SetXAttr(cancel <-chan struct{}, in *gofuse.SetXAttrIn, name string, value []byte) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	if _, ok := c.doneBefore(); ok {
		return gofuse.OK
	}
	if record.IgnoredXattr(name, in.Flags&unix.XATTR_REPLACE != 0) {
		return gofuse.OK
	}
	if strings.HasPrefix(name, aclXattrs) && c.byFormerOwner(honeyant.Ino(in.NodeId)) {
		return estale
	}
	if name == capsXattr {
		if err := fs.volume.Publish(c.ctx, honeyant.Ino(in.NodeId)); err != nil {
			return status(err)
		}
	}
	err := fs.volume.SetXattr(c.ctx, &meta.SetXattr{
		Ino: honeyant.Ino(in.NodeId), Name: name, Value: append([]byte(nil), value...),
		Create:   in.Flags&unix.XATTR_CREATE != 0,
		Replace:  in.Flags&unix.XATTR_REPLACE != 0,
		KillSgid: in.SetXAttrFlags&gofuse.SETXATTR_ACL_KILL_SGID != 0,
	})
	if err == nil && strings.HasPrefix(name, aclXattrs) {
		fs.cache.ACLSet(honeyant.Ino(in.NodeId))
	}
	return status(err)
}

// RemoveXAttr removes an extended attribute.
func (fs *FS) RemoveXAttr(cancel <-chan struct{}, h *gofuse.InHeader, name string) gofuse.Status {
	c := fs.begin(cancel, h)
	defer c.done()
	if _, ok := c.doneBefore(); ok {
		return gofuse.OK
	}
	if record.OwnXattr(name) {
		return gofuse.EPERM
	}
	err := fs.volume.RemoveXattr(c.ctx, honeyant.Ino(h.NodeId), name)
	if honeyant.KindOf(err) == honeyant.NoAttr && strings.HasPrefix(name, aclXattrs) {
		return gofuse.OK // as on a local disk
	}
	return status(err)
}
