package meta

import (
	"fmt"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// ShowTrash gives new files in the trash their names, .trash/HOUR/PATH. The deletion cannot do that
// itself, because a Flush may change only inodes that its session holds. Only the leader runs it.
type ShowTrash struct {
	Volume honeyant.VolumeID
}

// Code implements Op.
func (*ShowTrash) Code() Code { return CodeShowTrash }

func (*ShowTrash) newReply() *MoreReply { return new(MoreReply) }

// Fields implements Op.
func (o *ShowTrash) Fields(c *wire.Codec) { wire.Uint(c, &o.Volume) }

func (o *ShowTrash) eval(tx *Tx) (Reply, error) {
	w := trashTree{tx: tx, v: o.Volume, dirs: map[string]*record.Inode{}}
	if !tx.load(record.TrashKey(o.Volume), w.s.Fields) {
		return &MoreReply{}, nil
	}
	top, err := w.top()
	if err != nil {
		return nil, err
	}
	if w.dirs["."] = top; top == nil {
		w.s.Shown = w.s.Last
	}
	for n := 0; w.s.Shown < w.s.Last && n < MaxTrashBatch && !tx.large(); n++ {
		w.s.Shown++
		if !beginItem(tx, itemTrashEntry, w.s.Shown) {
			continue
		}
		var d record.Deleted
		if key := record.DeletedKey(o.Volume, w.s.Shown); tx.load(key, d.Fields) && !d.Link && !d.IsDir() {
			// The gateway recognises these names, and hides them.
			dir := w.dir(shownDir(d.At.Std().UTC().Format("2006-01-02T15Z") + ".honeyant-" + w.s.Suffix + d.Path))
			d.Dir, d.Name = dir.Attr.Ino, w.freeName(dir, path.Base(d.Path))
			w.add(dir, d.Name, &honeyant.Attr{Ino: d.Ino.ForSnapshot(), Mode: d.Mode})
			tx.store(key, d.Fields)
		}
	}
	tx.store(record.TrashKey(o.Volume), w.s.Fields)
	return &MoreReply{More: w.s.Shown < w.s.Last}, nil
}

// maxShownDepth bounds the directories that one operation makes or deletes for one file.
const maxShownDepth = 256

// shownDir returns the directory in which a path is shown. A very deep file is shown further up.
func shownDir(at string) string {
	names := strings.SplitN(at, "/", maxShownDepth+1)
	return path.Join(names[:len(names)-1]...)
}

// trashTree builds the directories of the trash.
type trashTree struct {
	tx   *Tx
	v    honeyant.VolumeID
	s    record.Trash
	dirs map[string]*record.Inode // by path
}

// top finds or makes honeyant.TrashDir. It returns nil while a user's file has that name.
func (w *trashTree) top() (*record.Inode, error) {
	const op = "meta.ShowTrash"
	if w.s.Dir != 0 {
		return w.tx.directory(op, w.v, w.s.Dir)
	}
	if w.tx.peek(record.DentryKey(w.v, honeyant.RootIno, honeyant.TrashDir), new(record.Dentry).Fields) {
		return nil, nil
	}
	root, err := w.tx.directory(op, w.v, honeyant.RootIno)
	if err != nil {
		return nil, err
	}
	top := w.newDir(root, honeyant.TrashDir)
	w.s.Dir = top.Attr.Ino
	root.Attr.Version++
	w.tx.putEntry(w.v, honeyant.RootIno, honeyant.TrashDir, &top.Attr)
	w.tx.putInode(w.v, root)
	return top, nil
}

func (w *trashTree) dir(at string) *record.Inode {
	if dir := w.dirs[at]; dir != nil {
		return dir
	}
	parent, dir := w.dir(path.Dir(at)), new(record.Inode)
	if e, ok := w.tx.entry(w.v, parent.Attr.Ino, path.Base(at)); ok && e.Type == honeyant.ModeDir {
		// This operation may already have loaded it under another path, because of freeName.
		for _, known := range w.dirs {
			if known.Attr.Ino == e.Ino {
				return known
			}
		}
		w.tx.loadInode(w.v, e.Ino, dir)
	} else {
		dir = w.newDir(parent, w.freeName(parent, path.Base(at)))
		w.add(parent, dir.Name, &dir.Attr)
		w.s.Dirs++
	}
	w.dirs[at] = dir
	return dir
}

// newDir makes a directory that only the daemon's user may enter. It inherits no ACL.
func (w *trashTree) newDir(parent *record.Inode, name string) *record.Inode {
	now := w.tx.Now
	dir := &record.Inode{Parent: parent.Attr.Ino, Name: name, Attr: honeyant.Attr{
		Ino: honeyant.Ino(w.tx.next(record.CounterInode)).ForSnapshot(), Mode: honeyant.ModeDir | 0o700, Nlink: 2, UID: w.s.UID,
		Atime: now, Mtime: now, Ctime: now, Version: 1,
	}}
	parent.Attr.Nlink++
	w.tx.putInode(w.v, dir)
	w.tx.usage(w.v, func(u *record.StatFS) { u.Inodes++ })
	return dir
}

func (w *trashTree) add(dir *record.Inode, name string, a *honeyant.Attr) {
	w.tx.putEntry(w.v, dir.Attr.Ino, name, a)
	dir.Attr.Size++
	w.tx.dirChanged(dir)
	w.tx.putInode(w.v, dir)
}

// freeName returns name, or name~N if that is taken.
func (w *trashTree) freeName(dir *record.Inode, name string) string {
	for try, n := name, w.s.Shown; ; n++ {
		if _, taken := w.tx.entry(w.v, dir.Attr.Ino, try); !taken {
			return try
		}
		try = fmt.Sprintf("%s~%d", strings.ToValidUTF8(name[:min(len(name), 230)], ""), n)
	}
}
