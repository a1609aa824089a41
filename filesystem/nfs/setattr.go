package nfs

import (
	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// newAttrs are attributes that a client sets.
type newAttrs struct {
	meta.SetAttr
	given bitmap
	umask uint32
	aces  []ace
}

func (c *compound) decodeAttrs() (n newAttrs, err error) {
	n.given = c.in.bitmap()
	d := decoder{c.in.opaque()}
	if !n.given.without(c.supported()).empty() {
		return n, errAttrNotSupp
	}
	setTime := func(t *honeyant.Time, given, now meta.AttrMask) meta.AttrMask {
		if !d.bool() {
			return now
		}
		if *t = (honeyant.Time{Sec: int64(d.uint64()), Nsec: d.uint32()}); t.Nsec >= 1e9 {
			err = errInval
		}
		return given
	}
	for number := range n.given.all {
		switch number {
		case nfsv4.FATTR4_SIZE:
			n.Size = d.uint64()
			n.Valid |= meta.SetSize
		case nfsv4.FATTR4_ACL:
			n.aces, err = c.decodeACEs(&d)
		case nfsv4.FATTR4_MODE:
			n.Mode = d.uint32() & 0o7777
			n.Valid |= meta.SetMode
		case attrModeUmask:
			n.Mode, n.umask = d.uint32()&0o7777, d.uint32()&0o777
			n.Valid |= meta.SetMode
		case nfsv4.FATTR4_OWNER:
			n.UID, err = c.parseID(d.string(), false)
			n.Valid |= meta.SetUID
		case nfsv4.FATTR4_OWNER_GROUP:
			n.GID, err = c.parseID(d.string(), true)
			n.Valid |= meta.SetGID
		case nfsv4.FATTR4_TIME_ACCESS_SET:
			n.Valid |= setTime(&n.Atime, meta.SetAtime, meta.SetAtimeNow)
		case nfsv4.FATTR4_TIME_MODIFY_SET:
			n.Valid |= setTime(&n.Mtime, meta.SetMtime, meta.SetMtimeNow)
		default:
			err = errInval
		}
		if err != nil {
			return n, err
		}
	}
	if len(d.b) > 0 {
		return n, errBadXDR
	}
	return n, nil
}

func (c *compound) setAttr() error {
	id := c.in.stateID()
	n, err := c.decodeAttrs()
	if err != nil {
		return err
	}
	a, err := c.attr(c.cur)
	if err != nil {
		return err
	}
	if n.Valid&meta.SetSize != 0 {
		f, err := c.fileFor(c.cur, id, shareWrite)
		if err != nil {
			return err
		}
		defer f.put()
		n.Valid |= c.killPriv(&a)
	}
	if n.Valid&(meta.SetUID|meta.SetGID) != 0 {
		n.Valid |= c.userOf(c.cur).towards(&a).ChownClears(a.Mode)
	}
	if err := c.maySet(&a, &n); err != nil {
		return err
	}
	if n.Valid&meta.KillSetgid != 0 && !c.userOf(c.cur).owns(&a) { // the mode would set the bit again
		n.Mode &^= honeyant.ModeSetgid
	}
	c.out.bitmap(n.given)
	return c.durably(a.Ino, func() error { return byHandle(c.apply(&a, &n)) })
}

// maySet applies the rules of chmod(2), chown(2) and utimensat(2). It takes a setgid bit out of n
// that the caller cannot have.
func (c *compound) maySet(a *honeyant.Attr, n *newAttrs) error {
	u := c.userOf(c.cur)
	if u.isRoot() {
		return nil
	}
	if !u.owns(a) {
		// Clients clear setuid and setgid themselves before they write.
		cleared := a.Mode & 0o7777 &^ n.Mode
		clears := a.IsFile() && n.Mode&^a.Mode == 0 && cleared != 0 && cleared&^(honeyant.ModeSetuid|honeyant.ModeSetgid) == 0
		switch {
		case n.Valid&(meta.SetUID|meta.SetGID|meta.SetAtime|meta.SetMtime) != 0, n.given.has(nfsv4.FATTR4_ACL):
			return errPerm
		case n.Valid&meta.SetMode != 0 && (!clears || c.permit(c.cur, a, mayWrite) != nil):
			return errPerm
		case n.Valid == meta.SetAtimeNow || n.Valid == meta.SetMtimeNow: // others may only touch both
			return errPerm
		case n.Valid != 0 && n.Valid&meta.SetSize == 0:
			return c.permit(c.cur, a, mayWrite)
		}
		return nil
	}
	gid := a.GID
	if n.Valid&meta.SetGID != 0 {
		gid = n.GID
	}
	if n.Valid&meta.SetUID != 0 && n.UID != a.UID || gid != a.GID && !u.in(gid) {
		return errPerm
	}
	if !u.in(gid) {
		n.Mode &^= honeyant.ModeSetgid
	}
	return nil
}

// apply sets attributes that maySet has allowed.
func (c *compound) apply(a *honeyant.Attr, n *newAttrs) error {
	if a.IsSymlink() {
		n.Valid &^= meta.SetMode
	}
	if n.Ino = a.Ino; n.Valid != 0 {
		if _, err := c.v.SetAttr(c.ctx, &n.SetAttr); err != nil {
			return err
		}
	}
	if n.given.has(nfsv4.FATTR4_ACL) {
		return c.storeACL(a, n.aces)
	}
	return nil
}
