package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

// loadACL reads the ACL in the extended attribute name. It returns nil if there is none.
func (x xattrTable) loadACL(op string, ino honeyant.Ino, name string) (acl.List, error) {
	raw, ok := x.tx.get(record.XattrKey(x.v, ino, name))
	if !ok {
		return nil, x.tx.err
	}
	list, err := acl.Parse(raw)
	if err != nil {
		return nil, honeyant.E(op, honeyant.Corrupt, record.InoString(ino), err)
	}
	return list, nil
}

// chmodACL updates an inode's access ACL to match its mode.
func (x xattrTable) chmodACL(op string, i *record.Inode) error {
	if i.Marks&record.MarkAccessACL == 0 {
		return nil
	}
	list, err := x.loadACL(op, i.Attr.Ino, record.XattrAccess)
	if err != nil || list == nil {
		return err
	}
	list.Chmod(i.Attr.Mode)
	x.tx.put(record.XattrKey(x.v, i.Attr.Ino, record.XattrAccess), list.Bytes())
	return nil
}

// inheritACL applies the directory's default ACL to a new inode, or the umask if there is none.
func (o *Make) inheritACL(op string, tx *Tx, dir, i *record.Inode) error {
	if i.Attr.IsSymlink() {
		return nil
	}
	var list acl.List
	if dir.Marks&record.MarkDefaultACL != 0 {
		var err error
		if list, err = tx.xattrs(o.Volume).loadACL(op, o.Parent, record.XattrDefault); err != nil {
			return err
		}
	}
	if list == nil {
		i.Attr.Mode &^= o.Umask & 0o777
		return nil
	}
	if i.Attr.IsDir() {
		tx.xattrs(o.Volume).put(i, record.XattrDefault, list.Bytes())
	}
	i.Attr.Mode = list.Create(i.Attr.Mode)
	if _, all := list.Mode(); !all {
		tx.xattrs(o.Volume).put(i, record.XattrAccess, list.Bytes())
	}
	return nil
}
