package meta

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/feature"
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
func xattrWritable(op, name string, i *Inode) error {
	switch {
	case strings.HasPrefix(name, "user.") && !i.Attr.IsDir() && !i.Attr.IsFile():
		return honeyant.E(op, honeyant.NotPermitted, name, fmt.Errorf("only files and directories have user attributes"))
	case strings.HasPrefix(name, "system.") && i.Attr.IsSymlink():
		return honeyant.E(op, honeyant.Unsupported, name, fmt.Errorf("a symbolic link has no ACL"))
	}
	return nil
}

// xattrNames calls fn for an inode's attribute names, in order, until fn returns false.
func (t *Tx) xattrNames(v honeyant.VolumeID, ino honeyant.Ino, fn func(name string) bool) {
	from := record.XattrKey(v, ino, "")
	t.scan(from, record.InoKey(record.TabXattr, v, ino+1), func(k, _ []byte) bool { return fn(string(k[len(from):])) })
}

// setXattr stores a value that has passed all checks.
func (t *Tx) setXattr(op string, v honeyant.VolumeID, i *Inode, name string, value []byte) error {
	k := record.XattrKey(v, i.Attr.Ino, name)
	if _, had := t.get(k); !had && i.Marks&record.MarkXattr != 0 {
		total := len(name) + 1
		t.xattrNames(v, i.Attr.Ino, func(n string) bool { total += len(n) + 1; return true })
		if total > maxXattrNames {
			return honeyant.E(op, honeyant.NoSpace, name, fmt.Errorf("too many extended attributes"))
		}
	}
	t.putXattr(v, i, name, bytes.Clone(value))
	return nil
}

func (t *Tx) putXattr(v honeyant.VolumeID, i *Inode, name string, value []byte) {
	t.countXattr(v, i, name, len(name)+len(value))
	t.put(record.XattrKey(v, i.Attr.Ino, name), value)
	i.Marks |= record.MarkXattr | record.XattrMark(name)
}

// countXattr updates XattrBytes for an attribute that is about to take size bytes.
func (t *Tx) countXattr(v honeyant.VolumeID, i *Inode, name string, size int) {
	if t.Level < feature.Staging {
		return
	}
	if i.Marks&record.MarkXattr != 0 {
		if i.XattrBytes == 0 { // they are from before level 3
			from := record.XattrKey(v, i.Attr.Ino, "")
			t.scan(from, record.InoKey(record.TabXattr, v, i.Attr.Ino+1), func(k, value []byte) bool {
				i.XattrBytes += uint64(len(k) - len(from) + len(value))
				return true
			})
		}
		if old, had := t.get(record.XattrKey(v, i.Attr.Ino, name)); had {
			i.XattrBytes -= min(i.XattrBytes, uint64(len(name)+len(old)))
		}
	}
	i.XattrBytes += uint64(size)
}

// removeXattr removes an attribute, and reports whether it existed.
func (t *Tx) removeXattr(v honeyant.VolumeID, i *Inode, name string) bool {
	k := record.XattrKey(v, i.Attr.Ino, name)
	if _, ok := t.get(k); !ok {
		return false
	}
	if i.XattrBytes > 0 { // removing never adds to a quota
		t.countXattr(v, i, name, 0)
	}
	t.del(k)
	i.Marks &^= record.XattrMark(name)
	left := false
	t.xattrNames(v, i.Attr.Ino, func(string) bool { left = true; return false })
	if !left {
		i.Marks &^= record.MarkXattr
	}
	return true
}
