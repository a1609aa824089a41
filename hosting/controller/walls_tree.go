// This file reads directories from the leader's state, so that `status` takes no lease and waits
// for no machine. What it sees may be a second old.

package controller

import (
	"cmp"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/history"
	"github.com/honeyant/honeyant/meta/record"
)

// maxSymlinks ends a loop of them.
const maxSymlinks = 40

// tree reads the volume, and keeps the first error.
type tree struct {
	state kv.Reader
	mount string
	err   error
}

// place is where a path ends, or its first symlink.
type place struct {
	honeyant.Attr // zero if nothing is there
	path, target  string
	sheltered     bool // only root passes some directory above it
}

func (t *tree) load(from kv.Reader, key []byte, fields func(*wire.Codec)) bool {
	value, ok, err := from.Get(key)
	if ok && err == nil {
		err = wire.Unmarshal(value, fields)
	}
	t.err = cmp.Or(t.err, err)
	return ok && err == nil
}

func (t *tree) lstat(name string) place {
	const v = honeyant.MainVolume
	from, inView := t.state, false
	var root record.Inode
	t.load(from, record.InoKey(record.TabInode, v, honeyant.RootIno), root.Fields)
	at := place{Attr: root.Attr, path: "/"}
	for part := range strings.FieldsFuncSeq(name, func(c rune) bool { return c == '/' }) {
		var entry record.Dentry
		if !t.load(from, record.DentryKey(v, at.Ino, part), entry.Fields) {
			return place{}
		}
		if record.InView(entry.Ino) && !inView {
			view, err := history.Find(t.state, v, uint64(entry.Ino))
			t.err = cmp.Or(t.err, err)
			from, inView = view, true
		}
		var inode record.Inode
		if !t.load(from, record.InoKey(record.TabInode, v, entry.Ino), inode.Fields) {
			return place{}
		}
		sheltered := at.sheltered || at.UID == 0 && at.Mode&0o011 == 0
		at = place{Attr: inode.Attr, path: path.Join(at.path, part), target: inode.Target, sheltered: sheltered}
		if at.IsSymlink() {
			break
		}
	}
	return at
}

// stat follows symlinks within the volume.
func (t *tree) stat(name string) place {
	for range maxSymlinks {
		at := t.lstat(name)
		if !at.IsSymlink() {
			return at
		}
		to := path.Join(path.Dir(at.path), at.target)
		if path.IsAbs(at.target) {
			inside, ok := strings.CutPrefix(at.target+"/", t.mount+"/")
			if !ok {
				break
			}
			to = "/" + inside
		}
		name = path.Join(to, strings.TrimPrefix(name, at.path))
	}
	return place{}
}

// openTo says who besides its owner may enter a directory, or is "". The bits of the group are also
// the mask of an ACL.
func (p place) openTo() string {
	switch {
	case p.sheltered || !p.IsDir():
	case p.Mode&0o007 != 0:
		return "all local users, services and PHP pages"
	case p.Mode&0o070 != 0:
		return "its group and the users of its ACL"
	}
	return ""
}
