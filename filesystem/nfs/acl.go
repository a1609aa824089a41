package nfs

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
)

// The volume keeps POSIX ACLs. Clients see and set them as NFSv4 ACLs. What a POSIX ACL cannot say
// is rounded towards fewer rights.

const (
	accessXattr  = "system.posix_acl_access"
	defaultXattr = "system.posix_acl_default"
	maxACEs      = 1024

	inherits    = nfsv4.ACE4_FILE_INHERIT_ACE | nfsv4.ACE4_DIRECTORY_INHERIT_ACE
	inheritOnly = nfsv4.ACE4_INHERIT_ONLY_ACE
	writeBits   = nfsv4.ACE4_WRITE_DATA | nfsv4.ACE4_APPEND_DATA
)

// principal is whom an entry is about, with a tag of package acl.
type principal struct {
	tag uint16
	id  uint32
}

var (
	fileOwner = principal{acl.UserObj, acl.NoID}
	fileGroup = principal{acl.GroupObj, acl.NoID}
	everyone  = principal{acl.Other, acl.NoID}

	specialNames = map[principal]string{fileOwner: "OWNER@", fileGroup: "GROUP@", everyone: "EVERYONE@"}
)

func (p principal) isGroup() bool { return p.tag == acl.GroupObj || p.tag == acl.Group }

// ace is an entry of an NFSv4 ACL.
type ace struct {
	deny        bool
	flags, mask uint32
	who         principal
}

func (e *encoder) ace(a ace) {
	if a.who.tag == acl.Group {
		a.flags |= nfsv4.ACE4_IDENTIFIER_GROUP
	}
	e.bool(a.deny)
	e.words(a.flags, a.mask)
	e.string(cmp.Or(specialNames[a.who], strconv.FormatUint(uint64(a.who.id), 10)))
}

func (c *compound) decodeACEs(d *decoder) (list []ace, err error) {
	for range d.upTo(maxACEs) {
		kind, flags, mask, name := d.uint32(), d.uint32(), d.uint32(), d.string()
		if kind > nfsv4.ACE4_ACCESS_DENIED_ACE_TYPE || flags&^(inherits|inheritOnly|nfsv4.ACE4_IDENTIFIER_GROUP|nfsv4.ACE4_INHERITED_ACE) != 0 {
			return nil, errAttrNotSupp
		}
		who, err := c.parsePrincipal(name, flags)
		if err != nil {
			return nil, err
		}
		list = append(list, ace{kind == nfsv4.ACE4_ACCESS_DENIED_ACE_TYPE, flags, mask, who})
	}
	return list, nil
}

func (c *compound) parsePrincipal(name string, flags uint32) (principal, error) {
	for p, special := range specialNames {
		if name == special {
			return p, nil
		}
	}
	group := flags&nfsv4.ACE4_IDENTIFIER_GROUP != 0
	id, err := c.parseID(name, group)
	if group {
		return principal{acl.Group, id}, err
	}
	return principal{acl.User, id}, err
}

// storedACL returns nil if there is none.
func (c *compound) storedACL(o object, name string) (acl.List, error) {
	if o.export == nil {
		return nil, nil
	}
	raw, err := c.v.GetXattr(c.ctx, o.ino, name)
	switch kind := honeyant.KindOf(err); {
	case kind == honeyant.NoAttr || kind == honeyant.Unsupported:
		return nil, nil
	case err != nil:
		return nil, byHandle(err)
	}
	return acl.Parse(raw)
}

// accessACL returns the stored ACL, or the one that the mode stands for.
func (c *compound) accessACL(o object, a *honeyant.Attr) (acl.List, error) {
	list, err := c.storedACL(o, accessXattr)
	if list == nil {
		list = acl.List{{Tag: acl.UserObj, ID: acl.NoID}, {Tag: acl.GroupObj, ID: acl.NoID}, {Tag: acl.Other, ID: acl.NoID}}
		list.Chmod(a.Mode)
	}
	return list, err
}

func maskOf(list acl.List) uint16 {
	if i := slices.IndexFunc(list, func(e acl.Entry) bool { return e.Tag == acl.Mask }); i >= 0 {
		return list[i].Perm
	}
	return mayRead | mayWrite | mayExecute
}

var aceBits = map[uint16]uint32{mayRead: nfsv4.ACE4_READ_DATA, mayWrite: writeBits, mayExecute: nfsv4.ACE4_EXECUTE}

func aceMask(perm uint16, dir bool) (mask uint32) {
	for right, bits := range aceBits {
		if perm&right != 0 {
			mask |= bits
		}
	}
	if dir && perm&mayWrite != 0 {
		mask |= nfsv4.ACE4_DELETE_CHILD
	}
	return mask
}

// toACEs translates a POSIX ACL. Rights add up in NFSv4, so each principal is denied what later
// entries would add. Groups add up in both, so their denials come after all of them.
func toACEs(list acl.List, flags uint32, dir bool) (out []ace) {
	mask := maskOf(list)
	list = slices.DeleteFunc(slices.Clone(list), func(e acl.Entry) bool { return e.Tag == acl.Mask })
	var ofUsers, ofGroups, ofOthers uint16
	for i := range list {
		switch e := &list[i]; e.Tag {
		case acl.User:
			e.Perm &= mask
			ofUsers |= e.Perm
		case acl.GroupObj, acl.Group:
			e.Perm &= mask
			ofGroups |= e.Perm
		case acl.Other:
			ofOthers = e.Perm
		}
	}
	var groupDenials []ace
	for _, e := range list {
		who := principal{e.Tag, acl.NoID}
		if e.Tag == acl.User || e.Tag == acl.Group {
			who.id = e.ID
		}
		deny := func(to []ace, later uint16) []ace {
			if later&^e.Perm == 0 {
				return to
			}
			return append(to, ace{true, flags, aceMask(later&^e.Perm, dir), who})
		}
		allowed := aceMask(e.Perm, dir) | nfsv4.ACE4_READ_ATTRIBUTES | nfsv4.ACE4_READ_ACL | nfsv4.ACE4_SYNCHRONIZE
		switch e.Tag {
		case acl.UserObj:
			out = deny(out, ofUsers|ofGroups|ofOthers)
			allowed |= nfsv4.ACE4_WRITE_ATTRIBUTES | nfsv4.ACE4_WRITE_ACL
		case acl.User:
			out = deny(out, ofGroups|ofOthers)
		case acl.Other:
			out = append(out, groupDenials...)
		default:
			groupDenials = deny(groupDenials, ofOthers)
		}
		out = append(out, ace{false, flags, allowed, who})
	}
	return out
}

// rightsOf returns what an NFSv4 ACL is sure to allow a principal. Who is in a group is not known
// here, so the denial of a group counts for all who may be.
func rightsOf(aces []ace, p principal) (perm uint16) {
	var allowed, denied uint32
	for _, a := range aces {
		switch applies := a.who == p || a.who == everyone; {
		case a.deny && (applies || a.who.isGroup() && p != everyone):
			denied |= a.mask
		case !a.deny && applies:
			allowed |= a.mask &^ denied
		}
	}
	for right, bits := range aceBits {
		if allowed&bits == bits {
			perm |= right
		}
	}
	return perm
}

func fromACEs(aces []ace) (list acl.List) {
	principals := map[principal]bool{fileOwner: true, fileGroup: true, everyone: true}
	for _, a := range aces {
		principals[a.who] = true
	}
	var mask uint16
	for p := range principals {
		perm := rightsOf(aces, p)
		list = append(list, acl.Entry{Tag: p.tag, ID: p.id, Perm: perm})
		if p != fileOwner && p != everyone {
			mask |= perm
		}
	}
	if len(list) > len(specialNames) {
		// Linux ignores an ACL whose mask is empty, and would give named users the rights of
		// others.
		list = append(list, acl.Entry{Tag: acl.Mask, ID: acl.NoID, Perm: cmp.Or(mask, rightsOf(aces, everyone))})
	}
	slices.SortFunc(list, func(a, b acl.Entry) int { return cmp.Or(cmp.Compare(a.Tag, b.Tag), cmp.Compare(a.ID, b.ID)) })
	return list
}

func (c *compound) encodeACL(o object, a *honeyant.Attr) error {
	list, err := c.accessACL(o, a)
	if err != nil {
		return err
	}
	aces := toACEs(list, 0, a.IsDir())
	if a.IsDir() {
		if list, err = c.storedACL(o, defaultXattr); err != nil {
			return err
		}
		aces = append(aces, toACEs(list, inherits|inheritOnly, true)...)
	}
	const largestACE = 28
	if err := c.reserve(4 + largestACE*len(aces)); err != nil {
		return err
	}
	c.out.uint32(uint32(len(aces)))
	for _, one := range aces {
		c.out.ace(one)
	}
	return nil
}

func (c *compound) storeACL(a *honeyant.Attr, aces []ace) error {
	var own, inherited []ace
	for _, one := range aces {
		if one.flags&inheritOnly == 0 {
			own = append(own, one)
		}
		if one.flags&inherits != 0 {
			inherited = append(inherited, one)
		}
	}
	u := c.userOf(c.cur)
	err := c.v.SetXattr(c.ctx, &meta.SetXattr{Ino: a.Ino, Name: accessXattr, Value: fromACEs(own).Bytes(), KillSgid: !u.isRoot() && !u.in(a.GID)})
	if err != nil || !a.IsDir() {
		return err
	}
	if len(inherited) == 0 {
		if err := c.v.RemoveXattr(c.ctx, a.Ino, defaultXattr); honeyant.KindOf(err) != honeyant.NoAttr {
			return err
		}
		return nil
	}
	for _, p := range []principal{fileOwner, fileGroup, everyone} { // as setfacl completes a default ACL
		if !slices.ContainsFunc(inherited, func(one ace) bool { return one.who == p }) {
			inherited = append(inherited, ace{mask: aceMask(rightsOf(own, p), true), who: p})
		}
	}
	return c.v.SetXattr(c.ctx, &meta.SetXattr{Ino: a.Ino, Name: defaultXattr, Value: fromACEs(inherited).Bytes()})
}
