package nfs

import (
	"context"
	"math"
	"strings"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/meta"
)

// durably makes a change of an inode's entries or attributes and waits until it is stable. NFS has
// no call to sync a directory: clients rely on each reply.
func (c *compound) durably(ino honeyant.Ino, change func() error) error {
	d, err := c.v.OpenDir(c.ctx, ino) // first, so that it hears of a loss
	if err != nil {
		return err
	}
	defer d.Close()
	if c.cur.export.LazyNames { // the client will not repeat what it has been answered
		ctx := c.ctx
		c.ctx = context.WithValue(ctx, metacache.RequestKey{}, uint64(0))
		defer func() { c.ctx = ctx }()
		err = change()
	} else if err = change(); err == nil {
		err = d.SyncSinceOpen(c.ctx)
	}
	if honeyant.KindOf(err) == honeyant.Unavailable { // it may have happened, so a retry could mislead
		return honeyant.E("nfs.Change", honeyant.Internal, "", err)
	}
	return err
}

// newNode checks that the caller may create a name with these attributes. It leaves in n what must
// be set afterwards.
func (c *compound) newNode(dir *honeyant.Attr, name string, kind uint32, n *newAttrs) (vfs.NewNode, error) {
	u := c.userOf(c.cur)
	if err := c.permit(c.cur, dir, mayWrite|mayExecute); err != nil {
		return vfs.NewNode{}, err
	}
	future := honeyant.Attr{Mode: kind, UID: u.uid, GID: u.gid}
	if dir.Mode&honeyant.ModeSetgid != 0 {
		future.GID = dir.GID
	}
	if n.Valid&meta.SetMode == 0 {
		if n.Mode = 0o600; kind == honeyant.ModeDir {
			n.Mode = 0o700
		}
	}
	err := c.maySet(&future, n)
	n.Valid &^= meta.SetMode
	if n.Size == 0 || kind != honeyant.ModeFile {
		n.Valid &^= meta.SetSize
	}
	return vfs.NewNode{Parent: dir.Ino, Name: name, Mode: kind | n.Mode, Umask: n.umask, UID: u.uid, GID: u.gid}, err
}

func (c *compound) create() error {
	var target string
	var device uint64
	kind := nfsv4.NfsFtype4(c.in.uint32())
	switch kind {
	case nfsv4.NF4LNK:
		target = c.in.string()
	case nfsv4.NF4BLK, nfsv4.NF4CHR:
		if device = unix.Mkdev(c.in.uint32(), c.in.uint32()); !c.userOf(c.cur).isRoot() {
			return errPerm
		}
	case nfsv4.NF4DIR, nfsv4.NF4SOCK, nfsv4.NF4FIFO:
	default:
		return errBadType
	}
	name := c.in.string()
	n, err := c.decodeAttrs()
	if err != nil {
		return err
	}
	if device > math.MaxUint32 || strings.Contains(target, "\x00") {
		return errInval
	}
	dir, err := c.directory(c.cur, name, mayExecute)
	if err != nil {
		return err
	}
	node, err := c.newNode(&dir, name, fileTypes[kind], &n)
	if err != nil {
		return err
	}
	node.Target, node.Rdev = target, uint32(device)
	var a honeyant.Attr
	err = c.changeEntries(&dir, func() (err error) {
		if a, err = c.v.Make(c.ctx, node); err != nil {
			return err
		}
		return c.apply(&a, &n)
	})
	c.out.bitmap(n.given)
	c.moveTo(object{export: c.cur.export, ino: a.Ino})
	return err
}

// changeEntries is durably, and appends the change info.
func (c *compound) changeEntries(before *honeyant.Attr, change func() error) error {
	err := c.durably(before.Ino, change)
	if err == nil {
		c.out.changeInfo(c.changeSince(before))
	}
	return err
}

// removable returns a directory and its entry if the caller may remove that.
func (c *compound) removable(o object, name string) (dir, entry honeyant.Attr, err error) {
	if dir, err = c.directory(o, name, mayWrite|mayExecute); err != nil {
		return dir, entry, err
	}
	if entry, err = c.v.Lookup(c.ctx, o.ino, name); err != nil {
		return dir, entry, err
	}
	if e := c.below(o, &entry); e.closed || e.root() != o.root() { // another export, like a mount point
		return dir, entry, errAccess
	}
	return dir, entry, c.mayUnlink(&dir, &entry)
}

func (c *compound) remove() error {
	name := c.in.string()
	dir, entry, err := c.removable(c.cur, name)
	if err != nil {
		return err
	}
	return c.changeEntries(&dir, func() error {
		if entry.IsDir() {
			return c.v.Rmdir(c.ctx, dir.Ino, name)
		}
		return c.v.Unlink(c.ctx, dir.Ino, name)
	})
}

func (c *compound) rename() error {
	oldName, newName := c.in.string(), c.in.string()
	if c.saved.root() != c.cur.root() {
		return errXDev
	}
	from, moved, err := c.removable(c.saved, oldName)
	if err != nil {
		return err
	}
	to, _, err := c.removable(c.cur, newName)
	if err != nil && statusOf(err) != errNoEnt {
		return err
	}
	// In a sticky directory, a name that appears meanwhile has not been checked.
	unchecked := err != nil && to.Mode&honeyant.ModeSticky != 0
	if moved.IsDir() && from.Ino != to.Ino { // its ".." changes
		if err := c.permit(c.below(c.saved, &moved), &moved, mayWrite); err != nil {
			return err
		}
	}
	err = c.changeEntries(&from, func() error {
		return c.v.Rename(c.ctx, &meta.Rename{OldParent: from.Ino, OldName: oldName, NewParent: to.Ino, NewName: newName, NoReplace: unchecked})
	})
	if unchecked && statusOf(err) == errExist {
		return errDelay
	}
	if err == nil {
		c.out.changeInfo(c.changeSince(&to))
	}
	return err
}

func (c *compound) link() error {
	name := c.in.string()
	if c.saved.root() != c.cur.root() {
		return errXDev
	}
	dir, err := c.directory(c.cur, name, mayWrite|mayExecute)
	if err != nil {
		return err
	}
	a, err := c.attr(c.saved)
	if err != nil {
		return err
	}
	if a.IsDir() {
		return errIsDir
	}
	return c.changeEntries(&dir, func() error {
		_, err := c.v.Link(c.ctx, a.Ino, dir.Ino, name)
		return err
	})
}
