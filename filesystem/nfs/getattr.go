package nfs

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

const (
	attrModeUmask    = 81 // RFC 8275
	attrXattrSupport = 82 // RFC 8276
)

// constantAttrs are the encoded values of attributes that are the same for all files.
var constantAttrs = map[int][]uint32{
	nfsv4.FATTR4_FH_EXPIRE_TYPE:   {nfsv4.FH4_PERSISTENT},
	nfsv4.FATTR4_LINK_SUPPORT:     {1},
	nfsv4.FATTR4_SYMLINK_SUPPORT:  {1},
	nfsv4.FATTR4_NAMED_ATTR:       {0},
	nfsv4.FATTR4_UNIQUE_HANDLES:   {0}, // a file has one in each export
	nfsv4.FATTR4_LEASE_TIME:       {uint32(leaseTime / time.Second)},
	nfsv4.FATTR4_RDATTR_ERROR:     {0},
	nfsv4.FATTR4_ACLSUPPORT:       {nfsv4.ACL4_SUPPORT_ALLOW_ACL | nfsv4.ACL4_SUPPORT_DENY_ACL},
	nfsv4.FATTR4_CANSETTIME:       {1},
	nfsv4.FATTR4_CASE_INSENSITIVE: {0},
	nfsv4.FATTR4_CASE_PRESERVING:  {1},
	nfsv4.FATTR4_CHOWN_RESTRICTED: {1},
	nfsv4.FATTR4_HOMOGENEOUS:      {1},
	nfsv4.FATTR4_MAXFILESIZE:      {honeyant.MaxFileSize >> 32, honeyant.MaxFileSize & (1<<32 - 1)},
	nfsv4.FATTR4_MAXLINK:          {meta.MaxLinks},
	nfsv4.FATTR4_MAXNAME:          {honeyant.MaxName},
	nfsv4.FATTR4_NO_TRUNC:         {1},
	nfsv4.FATTR4_TIME_DELTA:       {0, 0, 1},
	nfsv4.FATTR4_CHANGE_ATTR_TYPE: {uint32(nfsv4.NFS4_CHANGE_TYPE_IS_UNDEFINED)},
	attrXattrSupport:              {1},
}

var (
	spaceAttrs = bitmapOf(nfsv4.FATTR4_FILES_AVAIL, nfsv4.FATTR4_FILES_FREE, nfsv4.FATTR4_FILES_TOTAL,
		nfsv4.FATTR4_SPACE_AVAIL, nfsv4.FATTR4_SPACE_FREE, nfsv4.FATTR4_SPACE_TOTAL)
	writeOnlyAttrs = bitmapOf(nfsv4.FATTR4_TIME_ACCESS_SET, nfsv4.FATTR4_TIME_MODIFY_SET, attrModeUmask)
	writableAttrs  = writeOnlyAttrs.or(bitmapOf(nfsv4.FATTR4_SIZE, nfsv4.FATTR4_ACL, nfsv4.FATTR4_MODE, nfsv4.FATTR4_OWNER, nfsv4.FATTR4_OWNER_GROUP))
	exclusiveAttrs = writableAttrs.without(bitmapOf(nfsv4.FATTR4_TIME_ACCESS_SET)) // see stamp
	attrsOf42      = bitmapOf(nfsv4.FATTR4_CHANGE_ATTR_TYPE, attrModeUmask, attrXattrSupport)
	allAttrs       = bitmapOf(slices.Collect(maps.Keys(constantAttrs))...).or(spaceAttrs).or(writableAttrs).or(bitmapOf(
		nfsv4.FATTR4_SUPPORTED_ATTRS, nfsv4.FATTR4_TYPE, nfsv4.FATTR4_CHANGE, nfsv4.FATTR4_FSID, nfsv4.FATTR4_FILEHANDLE,
		nfsv4.FATTR4_MAXREAD, nfsv4.FATTR4_MAXWRITE,
		nfsv4.FATTR4_FILEID, nfsv4.FATTR4_NUMLINKS, nfsv4.FATTR4_RAWDEV, nfsv4.FATTR4_SPACE_USED, nfsv4.FATTR4_TIME_ACCESS,
		nfsv4.FATTR4_TIME_METADATA, nfsv4.FATTR4_TIME_MODIFY, nfsv4.FATTR4_MOUNTED_ON_FILEID, nfsv4.FATTR4_SUPPATTR_EXCLCREAT))
)

// fileTypes are the type bits of a mode for each NFS type.
var fileTypes = []uint32{
	nfsv4.NF4REG: honeyant.ModeFile, nfsv4.NF4DIR: honeyant.ModeDir, nfsv4.NF4BLK: honeyant.ModeBlock, nfsv4.NF4CHR: honeyant.ModeChar,
	nfsv4.NF4LNK: honeyant.ModeSymlink, nfsv4.NF4SOCK: honeyant.ModeSocket, nfsv4.NF4FIFO: honeyant.ModeFifo,
}

func (c *compound) supported() bitmap {
	switch c.minor {
	case 0:
		return bitmap{allAttrs[0], allAttrs[1]}
	case 1:
		return allAttrs.without(attrsOf42)
	}
	return allAttrs
}

func (c *compound) attr(o object) (honeyant.Attr, error) {
	if o.export == nil {
		return c.s.pseudoAttr(o.ino), nil
	}
	a, err := c.v.GetAttr(c.ctx, o.ino)
	return a, byHandle(err)
}

// changeOf returns the change attribute. A file's Version will not do: it stays while bytes are
// buffered and moves when they are committed, which would make the writer drop its cache. The times
// move with each write, unless the modification time lies in the future.
func changeOf(a *honeyant.Attr) uint64 {
	nanos := func(t honeyant.Time) uint64 { return uint64(t.Sec)*1e9 + uint64(t.Nsec) }
	if !a.IsFile() {
		return nanos(a.Ctime) + a.Version
	}
	change := nanos(a.Ctime) + nanos(a.Mtime)
	if honeyant.TimeOf(time.Now()).Before(a.Mtime) {
		change += a.Version
	}
	return change
}

// changeInfo tells a client whether its own change was the only one, so that it can keep its cache.
type changeInfo struct {
	atomic        bool
	before, after uint64
}

func (c *compound) changeSince(before *honeyant.Attr) changeInfo {
	after, err := c.v.GetAttr(c.ctx, before.Ino)
	return changeInfo{err == nil && after.Version == before.Version+1, changeOf(before), changeOf(&after)}
}

func (e *encoder) changeInfo(i changeInfo) {
	e.bool(i.atomic)
	e.uint64(i.before)
	e.uint64(i.after)
}

func (c *compound) getAttr() error {
	want := c.in.bitmap()
	c.peekReturn()
	a, err := c.attr(c.cur)
	if err != nil {
		return err
	}
	return c.encodeAttrs(c.cur, &a, want)
}

// encodeAttrs appends those of the wanted attributes that are supported.
func (c *compound) encodeAttrs(o object, a *honeyant.Attr, want bitmap) (err error) {
	if want = want.and(c.supported()); !want.and(writeOnlyAttrs).empty() {
		return errInval
	}
	var space vfs.StatFS
	if o.export != nil && !want.and(spaceAttrs).empty() {
		if space, err = c.v.StatFSAt(c.ctx, o.ino); err != nil {
			return err
		}
	}
	c.out.bitmap(want)
	length := c.out.blank()
	for n := range want.all {
		if n != nfsv4.FATTR4_ACL {
			c.encodeAttr(n, o, a, &space)
		} else if err := c.encodeACL(o, a); err != nil {
			return err
		}
	}
	c.out.fill(length, uint32(len(c.out.b)-length-4))
	return nil
}

func (c *compound) encodeAttr(n int, o object, a *honeyant.Attr, space *vfs.StatFS) {
	var digits [10]byte
	switch e := &c.out; n {
	case nfsv4.FATTR4_SUPPORTED_ATTRS:
		e.bitmap(c.supported())
	case nfsv4.FATTR4_MAXREAD, nfsv4.FATTR4_MAXWRITE:
		e.uint64(c.s.offeredIO())
	case nfsv4.FATTR4_SUPPATTR_EXCLCREAT:
		e.bitmap(c.supported().and(exclusiveAttrs))
	case nfsv4.FATTR4_TYPE:
		e.uint32(uint32(slices.Index(fileTypes, a.Mode&honeyant.ModeType)))
	case nfsv4.FATTR4_CHANGE:
		e.uint64(changeOf(a))
	case nfsv4.FATTR4_SIZE:
		e.uint64(a.Size)
	case nfsv4.FATTR4_FSID:
		e.uint64(uint64(o.root()))
		e.uint64(uint64(honeyant.MainVolume))
	case nfsv4.FATTR4_FILEHANDLE:
		c.s.encodeHandle(e, o.root(), o.ino)
	case nfsv4.FATTR4_FILEID, nfsv4.FATTR4_MOUNTED_ON_FILEID:
		e.uint64(uint64(a.Ino))
	case nfsv4.FATTR4_MODE:
		e.uint32(a.Mode & 0o7777)
	case nfsv4.FATTR4_NUMLINKS:
		e.uint32(a.Nlink)
	case nfsv4.FATTR4_OWNER:
		e.opaque(strconv.AppendUint(digits[:0], uint64(a.UID), 10))
	case nfsv4.FATTR4_OWNER_GROUP:
		e.opaque(strconv.AppendUint(digits[:0], uint64(a.GID), 10))
	case nfsv4.FATTR4_RAWDEV:
		e.words(unix.Major(uint64(a.Rdev)), unix.Minor(uint64(a.Rdev)))
	case nfsv4.FATTR4_SPACE_USED:
		e.uint64(a.Blocks * 512)
	case nfsv4.FATTR4_TIME_ACCESS:
		e.time(a.Atime)
	case nfsv4.FATTR4_TIME_METADATA:
		e.time(a.Ctime)
	case nfsv4.FATTR4_TIME_MODIFY:
		e.time(a.Mtime)
	case nfsv4.FATTR4_FILES_AVAIL, nfsv4.FATTR4_FILES_FREE:
		e.uint64(space.FreeFiles)
	case nfsv4.FATTR4_FILES_TOTAL:
		e.uint64(space.Files + space.FreeFiles)
	case nfsv4.FATTR4_SPACE_AVAIL, nfsv4.FATTR4_SPACE_FREE:
		e.uint64(space.AvailBytes)
	case nfsv4.FATTR4_SPACE_TOTAL:
		e.uint64(space.TotalBytes)
	default:
		e.words(constantAttrs[n]...)
	}
}

func (c *compound) verifySame() error {
	want, values := c.in.bitmap(), c.in.opaque()
	if !want.without(c.supported()).empty() {
		return errAttrNotSupp
	}
	a, err := c.attr(c.cur)
	if err != nil {
		return err
	}
	start := len(c.out.b)
	if err := c.encodeAttrs(c.cur, &a, want); err != nil {
		return err
	}
	ours := decoder{c.out.b[start:]}
	c.out.b = c.out.b[:start]
	if ours.bitmap(); !bytes.Equal(ours.opaque(), values) {
		return errNotSame
	}
	return nil
}

func (c *compound) verifyDifferent() error {
	switch err := c.verifySame(); err {
	case nil:
		return errSame
	case errNotSame:
		return nil
	default:
		return err
	}
}
