package vfs

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/meta"
)

// nameCalls is the part of a Volume that looks up and changes names.
type nameCalls struct {
	o      *Options
	client *client
	state  *metacache.State
	inodes *inodeTable
	writer *writer
}

// Lookup finds a name, including "." and "..", in a directory. It returns NotExist if there is
// none.
func (nc *nameCalls) Lookup(ctx context.Context, parent honeyant.Ino, name string) (honeyant.Attr, error) {
	return nc.inodes.askSettled(func() (honeyant.Attr, error) {
		r, err := ask(ctx, nc.client, "volume.Lookup", &meta.Lookup{Volume: nc.o.Volume, Parent: parent, Name: name})
		if err != nil {
			return honeyant.Attr{}, err
		}
		nc.client.names.note(&r.Attr, parent, name)
		return nc.inodes.seen(r.Attr), nil
	})
}

// Make creates a directory, fifo, socket, device, symlink or empty file. It returns Exist if the
// name exists.
func (nc *nameCalls) Make(ctx context.Context, n NewNode) (honeyant.Attr, error) {
	r, err := ask(ctx, nc.client, "volume.Make", nc.makeOp(n, true, false))
	if err != nil {
		return honeyant.Attr{}, err
	}
	return nc.inodes.seen(r.Attr), nil
}

func (nc *nameCalls) makeOp(n NewNode, exclusive, open bool) *meta.Make {
	return &meta.Make{
		Volume: nc.o.Volume, Parent: n.Parent, Name: n.Name, Mode: n.Mode, Umask: n.Umask, UID: n.UID, GID: n.GID,
		Rdev: n.Rdev, Target: n.Target, Exclusive: exclusive, Open: open, Unnamed: n.Unnamed,
	}
}

// Link gives a file one more name.
func (nc *nameCalls) Link(ctx context.Context, ino, parent honeyant.Ino, name string) (honeyant.Attr, error) {
	return nc.addName(ctx, &meta.Link{Volume: nc.o.Volume, Ino: ino, Parent: parent, Name: name})
}

// LinkUnnamed is Link for a file that was made without a name.
func (nc *nameCalls) LinkUnnamed(ctx context.Context, ino, parent honeyant.Ino, name string) (honeyant.Attr, error) {
	return nc.addName(ctx, &meta.Link{Volume: nc.o.Volume, Ino: ino, Parent: parent, Name: name, Unnamed: true})
}

func (nc *nameCalls) addName(ctx context.Context, op *meta.Link) (honeyant.Attr, error) {
	nc.unstage(op.Ino)
	if nc.state.Waits(ctx, op) { // others may see the new name on return
		if err := nc.writer.commitData(ctx, op.Ino); err != nil {
			return honeyant.Attr{}, fault(ctx, "volume.Link", op.Name, err)
		}
	}
	r, err := ask(ctx, nc.client, "volume.Link", op)
	if err != nil {
		return honeyant.Attr{}, err
	}
	return nc.inodes.seen(r.Attr), nil
}

// Unlink removes the name of a non-directory. An open file remains until all machines release it.
func (nc *nameCalls) Unlink(ctx context.Context, parent honeyant.Ino, name string) error {
	_, err := nc.Remove(ctx, parent, name)
	return err
}

// Remove is Unlink, but also returns the attributes of the unlinked inode.
func (nc *nameCalls) Remove(ctx context.Context, parent honeyant.Ino, name string) (honeyant.Attr, error) {
	op := nc.unlinkOp(ctx, parent, name)
	end := nc.client.removed.begin()
	defer end()
	r, err := ask(ctx, nc.client, "volume.Unlink", op)
	if err != nil {
		return honeyant.Attr{}, err
	}
	if op.Spent && op.Discard && r.Attr.Nlink == 0 {
		nc.inodes.spend(r.Attr.Ino, parent, name)
	}
	nc.inodes.seen(r.Attr)
	nc.unlinked(&r.Attr, false)
	return r.Attr, nil
}

// unlinked drops the dirty bytes of a file that has lost its last name and is not open here. If a
// rename replaced the file, its bytes are written back instead: a program that has just looked up
// the name may still open it.
func (nc *nameCalls) unlinked(a *honeyant.Attr, replaced bool) {
	if a.Nlink > 0 || a.IsDir() {
		return
	}
	if !replaced {
		nc.client.removed.note(a.Ino)
	}
	if in := nc.inodes.peek(a.Ino); in != nil {
		defer in.release()
		in.mu.Lock()
		defer in.mu.Unlock()
		in.temporary = true
		in.orphaned = !nc.inodes.isOpen(a.Ino)
		switch {
		case !in.orphaned:
		case replaced:
			nc.writer.startWriteback(in)
		default:
			nc.writer.dropDirty(in)
		}
	}
}

// Rmdir removes an empty directory.
func (nc *nameCalls) Rmdir(ctx context.Context, parent honeyant.Ino, name string) error {
	_, err := ask(ctx, nc.client, "volume.Rmdir", &meta.Rmdir{Volume: nc.o.Volume, Parent: parent, Name: name})
	return err
}

// Rename atomically moves a name, replacing any existing target; see meta.Rename. It fills in op's
// Volume.
func (nc *nameCalls) Rename(ctx context.Context, op *meta.Rename) error {
	_, err := nc.Move(ctx, op)
	return err
}

// Move is Rename, but also returns the affected inodes.
func (nc *nameCalls) Move(ctx context.Context, op *meta.Rename) (*meta.RenameReply, error) {
	with := *op
	with.Volume = nc.o.Volume
	var err error
	if metacache.IsPut(op.OldName) {
		ctx, err = nc.commitPut(ctx, op)
	} else {
		err = nc.commitRenamed(ctx, &with)
	}
	if err != nil {
		return nil, fault(ctx, "volume.Rename", op.OldName, err)
	}
	end := nc.client.removed.begin()
	defer end()
	r, err := ask(ctx, nc.client, "volume.Rename", &with)
	if err != nil {
		return nil, err
	}
	nc.inodes.seen(r.Moved)
	nc.client.names.note(&r.Moved, op.NewParent, op.NewName)
	nc.unstage(r.Moved.Ino)
	if r.Other.Ino != 0 {
		nc.inodes.seen(r.Other)
		nc.unlinked(&r.Other, true)
	}
	return r, nil
}

// ReadLink returns a symlink's target.
func (nc *nameCalls) ReadLink(ctx context.Context, ino honeyant.Ino) (string, error) {
	r, err := ask(ctx, nc.client, "volume.ReadLink", &meta.ReadLink{Volume: nc.o.Volume, Ino: ino})
	if err != nil {
		return "", err
	}
	return r.Target, nil
}

// unstage makes further writes to a file pay for all their bytes. It has got another name.
func (nc *nameCalls) unstage(ino honeyant.Ino) {
	if in := nc.inodes.peek(ino); in != nil {
		in.staged.Store(0)
		in.release()
	}
}

// trashCommitWait bounds how long an unlink waits for the file's last writes.
const trashCommitWait = 2 * time.Second

// unlinkOp prepares an unlink so that no file enters the trash without its last writes. If the file
// has committed data, its remaining writes are committed first. If it has only uncommitted data,
// and no silent machine may have it open, it counts as a temporary file and is discarded.
func (nc *nameCalls) unlinkOp(ctx context.Context, parent honeyant.Ino, name string) *meta.Unlink {
	op := &meta.Unlink{Volume: nc.o.Volume, Parent: parent, Name: name}
	if db, ok := fsutil.DatabaseOf(name, fsutil.RollbackSuffix); ok {
		// SQLite commits by deleting its rollback journal. A restore must tell that from rm.
		a, err := nc.Lookup(ctx, parent, db)
		op.Spent = err == nil && a.IsFile() && nc.inodes.isOpen(a.Ino)
	}
	if !op.Spent && nc.writer.unstored.dirty.Load() == 0 && nc.writer.unstored.inWriteback.Load() == 0 {
		return op
	}
	in := nc.inodes.peek(knownChild(nc.state, parent, name))
	if in == nil {
		return op
	}
	defer in.release()
	in.mu.Lock()
	_, pending := in.unflushed()
	a, logged, passes := in.attr, in.logged(), in.log != nil && in.log.series != rollbackSeries{}
	in.mu.Unlock()
	switch {
	case op.Spent && passes && a.Nlink == 1:
		op.Discard = true // no restore brings it back
	case !pending || a.Nlink > 1:
	case a.Size == 0 && !logged && !nc.state.OpenElsewhere(in.ino):
		op.Discard = true
	default:
		ctx, cancel := context.WithTimeout(ctx, trashCommitWait)
		defer cancel()
		_ = nc.writer.flush(ctx, in, committed) // deleting must work in any case; the trash keeps what was committed
	}
	return op
}

// commitRenamed commits the bytes of a file that is about to replace another, or to become visible
// to other machines under its new name. After a crash, a program that replaced a file then finds
// either the old or the new one complete (rule 20).
func (nc *nameCalls) commitRenamed(ctx context.Context, op *meta.Rename) error {
	source, exposed := nc.state.Renamed(op)
	var err error
	switch {
	case !exposed && (source == 0 || !nc.state.Waits(ctx, op)):
		return nil
	case !exposed:
		return nc.writer.commitData(ctx, source)
	case source != 0:
		err = nc.writer.commitData(ctx, source)
	default: // the file may be held without its directory
		a, missing := nc.Lookup(ctx, op.OldParent, op.OldName)
		if missing != nil {
			return missing
		}
		source = a.Ino
		err = nc.writer.commitData(ctx, source)
	}
	if err != nil {
		return err
	}
	return nc.inodes.losses.Untold(source) // if the source lost data, keep the old file
}

// commitPut commits the bytes of a file with record.PutPrefix, and returns the context for its
// rename. Usually record.XattrUpload has done so, while Linux held no lock on the directory.
func (nc *nameCalls) commitPut(ctx context.Context, op *meta.Rename) (context.Context, error) {
	a, err := nc.Lookup(ctx, op.OldParent, op.OldName)
	if err == nil {
		err = nc.writer.commitData(ctx, a.Ino)
	}
	lost := func() error { return nc.inodes.losses.Untold(a.Ino) }
	if err == nil {
		err = lost() // a volume without a journal asks no more
	}
	return metacache.Putting(ctx, lost), err
}
