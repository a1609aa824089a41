package meta

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// maxXattrNames bounds the bytes that an inode's attribute names take in listxattr(2), each
// with its closing NUL.
const maxXattrNames = 64 << 10

// CheckXattrName validates the name of an extended attribute. It returns OutOfRange if the name is
// too long, Invalid if it is malformed, and Unsupported for an unknown namespace.
func CheckXattrName(op, name string) error {
	if len(name) > honeyant.MaxName {
		return honeyant.E(op, honeyant.OutOfRange, name[:32]+"...", nil)
	}
	if strings.ContainsRune(name, 0) {
		return honeyant.E(op, honeyant.Invalid, name, nil)
	}
	if name == record.XattrAccess || name == record.XattrDefault {
		return nil
	}
	for _, space := range []string{"user.", "trusted.", "security."} {
		if rest, ok := strings.CutPrefix(name, space); ok {
			if rest == "" {
				return honeyant.E(op, honeyant.Invalid, name, fmt.Errorf("nothing after the prefix"))
			}
			return nil
		}
	}
	return honeyant.E(op, honeyant.Unsupported, name, fmt.Errorf("no such namespace"))
}

// xattrWritable refuses attributes that this type of inode may not have.
func xattrWritable(op, name string, i *record.Inode) error {
	switch {
	case strings.HasPrefix(name, "user.") && !i.Attr.IsDir() && !i.Attr.IsFile():
		return honeyant.E(op, honeyant.NotPermitted, name, fmt.Errorf("only files and directories have user attributes"))
	case strings.HasPrefix(name, "system.") && i.Attr.IsSymlink():
		return honeyant.E(op, honeyant.Unsupported, name, fmt.Errorf("a symbolic link has no ACL"))
	}
	return nil
}

// xattrTable keeps the extended attributes and ACLs of a volume's inodes.
type xattrTable inVolume

func (t *Tx) xattrs(v honeyant.VolumeID) xattrTable { return xattrTable{t, v} }

// each calls fn for an inode's attributes, in order, until fn returns false.
func (x xattrTable) each(ino honeyant.Ino, fn func(name string, value []byte) bool) {
	from := record.XattrKey(x.v, ino, "")
	x.tx.scan(from, record.InoKey(record.TabXattr, x.v, ino+1), func(k, value []byte) bool { return fn(string(k[len(from):]), value) })
}

// set stores a value that has passed all checks.
func (x xattrTable) set(op string, i *record.Inode, name string, value []byte) error {
	k := record.XattrKey(x.v, i.Attr.Ino, name)
	if _, had := x.tx.get(k); !had && i.Marks&record.MarkXattr != 0 {
		total := len(name) + 1
		x.each(i.Attr.Ino, func(n string, _ []byte) bool { total += len(n) + 1; return true })
		if total > maxXattrNames {
			return honeyant.E(op, honeyant.NoSpace, name, fmt.Errorf("too many extended attributes"))
		}
	}
	x.put(i, name, bytes.Clone(value))
	return nil
}

func (x xattrTable) put(i *record.Inode, name string, value []byte) {
	x.count(i, name, len(name)+len(value))
	x.tx.put(record.XattrKey(x.v, i.Attr.Ino, name), value)
	i.Marks |= record.MarkXattr | record.XattrMark(name)
}

// count updates XattrBytes for an attribute that is about to take size bytes.
func (x xattrTable) count(i *record.Inode, name string, size int) {
	if x.tx.Level < feature.Staging {
		return
	}
	if i.Marks&record.MarkXattr != 0 {
		if i.XattrBytes == 0 { // they are from before level 3
			x.each(i.Attr.Ino, func(name string, value []byte) bool {
				i.XattrBytes += uint64(len(name) + len(value))
				return true
			})
		}
		if old, had := x.tx.get(record.XattrKey(x.v, i.Attr.Ino, name)); had {
			i.XattrBytes -= min(i.XattrBytes, uint64(len(name)+len(old)))
		}
	}
	i.XattrBytes += uint64(size)
}

// remove removes an attribute, and reports whether it existed.
func (x xattrTable) remove(i *record.Inode, name string) bool {
	k := record.XattrKey(x.v, i.Attr.Ino, name)
	if !x.tx.has(k) {
		return false
	}
	if i.XattrBytes > 0 { // removing never adds to a quota
		x.count(i, name, 0)
	}
	x.tx.del(k)
	i.Marks &^= record.XattrMark(name)
	left := false
	x.each(i.Attr.Ino, func(string, []byte) bool { left = true; return false })
	if !left {
		i.Marks &^= record.MarkXattr
	}
	return true
}

// clone copies as many of src's attributes as fit in one operation, and always those that have a
// mark, such as ACLs. It reports whether some are left.
func (x xattrTable) clone(src, dst *record.Inode) (more bool) {
	if src.Marks&record.MarkXattr == 0 {
		return false
	}
	var names []string
	size := 0
	x.each(src.Attr.Ino, func(name string, value []byte) bool {
		if len(names) < MaxTouched/4 && size < MaxOpSize/4 || record.XattrMark(name) != 0 {
			names = append(names, name)
			size += len(name) + len(value)
		} else {
			more = true
		}
		return true
	})
	for _, name := range names {
		value, _ := x.tx.get(record.XattrKey(x.v, src.Attr.Ino, name))
		x.tx.put(record.XattrKey(x.v, dst.Attr.Ino, name), value)
	}
	if src.XattrBytes > 0 { // else they are not counted yet
		dst.XattrBytes = uint64(size)
	}
	return more
}

// movable lists an inode's extended attributes. ok is false if there are too many to move in
// one operation.
func (x xattrTable) movable(i *record.Inode) (list []record.Raw, size int, ok bool) {
	if ok = true; i.Marks&record.MarkXattr == 0 {
		return nil, 0, ok
	}
	prefix := record.InoKey(record.TabXattr, x.v, i.Attr.Ino)
	x.tx.scan(prefix, kv.PrefixEnd(prefix), func(k, value []byte) bool {
		list, size = append(list, record.Raw{Key: bytes.Clone(k), Value: bytes.Clone(value)}), size+len(k)+len(value)
		ok = len(list) <= maxTrashXattrs && size <= maxTrashXattrBytes
		return ok
	})
	return list, size, ok
}
