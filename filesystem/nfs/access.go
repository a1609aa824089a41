package nfs

import (
	"math"
	"slices"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/posix"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
)

const nobody = 65534

const (
	mayExecute = 1 << iota
	mayWrite
	mayRead
)

// user is an AUTH_SYS credential.
type user struct {
	uid, gid   uint32
	groups     [16]uint32
	groupCount int
}

func (u user) isRoot() bool               { return u.uid == 0 }
func (u user) owns(a *honeyant.Attr) bool { return u.isRoot() || u.uid == a.UID }
func (u user) in(gid uint32) bool {
	return u.gid == gid || slices.Contains(u.groups[:u.groupCount], gid)
}

// userOf returns who the caller is in the export of o.
func (c *compound) userOf(o object) user {
	squash := func(id uint32) uint32 {
		if id == math.MaxUint32 || id == 0 && (o.export == nil || !o.export.NoRootSquash) {
			return nobody
		}
		return id
	}
	u := c.caller
	u.uid, u.gid = squash(u.uid), squash(u.gid)
	for i := range u.groupCount {
		u.groups[i] = squash(u.groups[i])
	}
	return u
}

// towards judges the user for a file's setuid and setgid.
func (u user) towards(a *honeyant.Attr) posix.Caller {
	return posix.Caller{Privileged: u.isRoot(), Outsider: !u.in(a.GID)}
}

// killPriv returns the bits of SetAttr by which the caller's truncation clears setuid and setgid.
func (c *compound) killPriv(a *honeyant.Attr) meta.AttrMask {
	u := c.userOf(c.cur)
	if u.isRoot() {
		return 0
	}
	return meta.KillPriv | u.towards(a).Clears(a.Mode)
}

// clearSetID clears the bits that the current file loses when the caller changes its content.
func (c *compound) clearSetID(f *openFile) error {
	if f.Mode()&posix.Bits == 0 {
		return nil
	}
	a, err := c.attr(c.cur)
	if mask := c.userOf(c.cur).towards(&a).Clears(a.Mode); err == nil && mask != 0 {
		_, err = c.v.SetAttr(f.Through(c.ctx), &meta.SetAttr{Ino: a.Ino, Valid: mask})
	}
	return err
}

// permit returns errAccess unless the caller has all the rights in want, by the rules of acl(5).
func (c *compound) permit(o object, a *honeyant.Attr, want uint16) error {
	var ok bool
	switch u := c.userOf(o); {
	case o.closed:
	case u.isRoot():
		ok = want&mayExecute == 0 || a.IsDir() || a.Mode&0o111 != 0
	case u.uid == a.UID:
		ok = uint16(a.Mode>>6)&want == want
	default:
		list, err := c.accessACL(o, a)
		if err != nil {
			return err
		}
		ok = u.allowedBy(list, a.GID, want)
	}
	if !ok {
		return errAccess
	}
	return nil
}

// allowedBy evaluates an ACL for a user who is not the owner.
func (u user) allowedBy(list acl.List, gid uint32, want uint16) bool {
	mask, member := maskOf(list), false
	for _, e := range list {
		switch grants := e.Perm&mask&want == want; {
		case e.Tag == acl.User && e.ID == u.uid:
			return grants
		case e.Tag == acl.GroupObj && u.in(gid), e.Tag == acl.Group && u.in(e.ID):
			if grants {
				return true
			}
			member = true
		case e.Tag == acl.Other:
			return !member && e.Perm&want == want
		}
	}
	return false
}

// regular returns the attributes of o, which must be a regular file.
func (c *compound) regular(o object) (honeyant.Attr, error) {
	a, err := c.attr(o)
	switch {
	case err != nil || a.IsFile():
		return a, err
	case a.IsDir():
		return a, errIsDir
	case a.IsSymlink():
		return a, errSymlink
	}
	return a, errWrongType
}

// mayOpen checks share access to a file. With wasOpen the owner needs no permission: a descriptor
// outlives a chmod.
func (c *compound) mayOpen(o object, access uint32, wasOpen bool) error {
	a, err := c.regular(o)
	switch {
	case err != nil:
		return err
	case access&shareWrite != 0 && o.readOnly():
		return errROFS
	case wasOpen && c.userOf(o).owns(&a):
		return nil
	case access == shareBoth:
		return c.permit(o, &a, mayRead|mayWrite)
	case access == shareWrite:
		return c.permit(o, &a, mayWrite)
	}
	if err = c.permit(o, &a, mayRead); err == errAccess {
		return c.permit(o, &a, mayExecute) // a client must read a program to run it
	}
	return err
}

// mayUnlink applies the sticky bit of a directory.
func (c *compound) mayUnlink(dir, victim *honeyant.Attr) error {
	if u := c.userOf(c.cur); dir.Mode&honeyant.ModeSticky != 0 && !u.owns(dir) && !u.owns(victim) {
		return errPerm
	}
	return nil
}

// Bits of ACCESS from RFC 8276.
const (
	accessXattrRead = 0x40 << iota
	accessXattrWrite
	accessXattrList
)

// accessRights are the rights that bits of ACCESS need. 0: the bits mean nothing there.
var accessRights = []struct {
	bits      uint32
	file, dir uint16
}{
	{nfsv4.ACCESS4_READ | accessXattrRead | accessXattrList, mayRead, mayRead},
	{nfsv4.ACCESS4_MODIFY | nfsv4.ACCESS4_EXTEND | accessXattrWrite, mayWrite, mayWrite},
	{nfsv4.ACCESS4_LOOKUP, 0, mayExecute},
	{nfsv4.ACCESS4_DELETE, 0, mayWrite},
	{nfsv4.ACCESS4_EXECUTE, mayExecute, 0},
}

func (c *compound) access() error {
	asked := c.in.uint32()
	a, err := c.attr(c.cur)
	if err != nil {
		return err
	}
	var supported, granted uint32
	for _, r := range accessRights {
		bits, want := asked&r.bits, r.file
		if a.IsDir() {
			want = r.dir
		}
		if bits == 0 || want == 0 {
			continue
		}
		supported |= bits
		if want == mayWrite && c.cur.readOnly() {
			continue
		}
		if err := c.permit(c.cur, &a, want); err == nil {
			granted |= bits
		} else if err != errAccess {
			return err
		}
	}
	c.out.words(supported, granted)
	return nil
}
