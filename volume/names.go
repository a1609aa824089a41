package volume

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/companion"
	"github.com/honeyant/honeyant/meta"
)

// Lookup finds a name, including "." and "..", in a directory. It returns NotExist if there is
// none.
func (v *Volume) Lookup(ctx context.Context, parent honeyant.Ino, name string) (honeyant.Attr, error) {
	return v.inodes.askSettled(func() (honeyant.Attr, error) {
		r, err := ask(ctx, v.client, "volume.Lookup", &meta.Lookup{Volume: v.o.Volume, Parent: parent, Name: name})
		if err != nil {
			return honeyant.Attr{}, err
		}
		return v.inodes.seen(r.Attr), nil
	})
}

// Make creates a directory, fifo, socket, device, symlink or empty file. It returns Exist if the
// name exists.
func (v *Volume) Make(ctx context.Context, n NewNode) (honeyant.Attr, error) {
	r, err := ask(ctx, v.client, "volume.Make", v.makeOp(n, true, false))
	if err != nil {
		return honeyant.Attr{}, err
	}
	return v.inodes.seen(r.Attr), nil
}

func (v *Volume) makeOp(n NewNode, exclusive, open bool) *meta.Make {
	return &meta.Make{
		Volume: v.o.Volume, Parent: n.Parent, Name: n.Name, Mode: n.Mode, Umask: n.Umask, UID: n.UID, GID: n.GID,
		Rdev: n.Rdev, Target: n.Target, Exclusive: exclusive, Open: open, Unnamed: n.Unnamed,
	}
}

// Link gives a file one more name.
func (v *Volume) Link(ctx context.Context, ino, parent honeyant.Ino, name string) (honeyant.Attr, error) {
	return v.addName(ctx, &meta.Link{Volume: v.o.Volume, Ino: ino, Parent: parent, Name: name})
}

// LinkUnnamed is Link for a file that was made without a name.
func (v *Volume) LinkUnnamed(ctx context.Context, ino, parent honeyant.Ino, name string) (honeyant.Attr, error) {
	return v.addName(ctx, &meta.Link{Volume: v.o.Volume, Ino: ino, Parent: parent, Name: name, Unnamed: true})
}

func (v *Volume) addName(ctx context.Context, op *meta.Link) (honeyant.Attr, error) {
	v.unstage(op.Ino)
	r, err := ask(ctx, v.client, "volume.Link", op)
	if err != nil {
		return honeyant.Attr{}, err
	}
	return v.inodes.seen(r.Attr), nil
}

// Unlink removes the name of a non-directory. An open file remains until all machines release it.
func (v *Volume) Unlink(ctx context.Context, parent honeyant.Ino, name string) error {
	_, err := v.Remove(ctx, parent, name)
	return err
}

// Remove is Unlink, but also returns the attributes of the unlinked inode.
func (v *Volume) Remove(ctx context.Context, parent honeyant.Ino, name string) (honeyant.Attr, error) {
	op := v.unlinkOp(ctx, parent, name)
	r, err := ask(ctx, v.client, "volume.Unlink", op)
	if err != nil {
		return honeyant.Attr{}, err
	}
	if op.Spent && op.Discard && r.Attr.Nlink == 0 {
		v.inodes.spend(r.Attr.Ino, parent, name)
	}
	v.inodes.seen(r.Attr)
	v.unlinked(&r.Attr, false)
	return r.Attr, nil
}

// unlinked drops the dirty bytes of a file that has lost its last name and is not open here. If a
// rename replaced the file, its bytes are written back instead: a program that has just looked up
// the name may still open it.
func (v *Volume) unlinked(a *honeyant.Attr, replaced bool) {
	if a.Nlink > 0 || a.IsDir() {
		return
	}
	if !replaced {
		v.client.removed.note(a.Ino)
	}
	if in := v.inodes.peek(a.Ino); in != nil {
		defer in.release()
		in.mu.Lock()
		defer in.mu.Unlock()
		in.orphaned = !v.inodes.isOpen(a.Ino)
		switch {
		case !in.orphaned:
		case replaced:
			v.writer.startWriteback(in)
		default:
			v.writer.dropDirty(in)
		}
	}
}

// Rmdir removes an empty directory.
func (v *Volume) Rmdir(ctx context.Context, parent honeyant.Ino, name string) error {
	_, err := ask(ctx, v.client, "volume.Rmdir", &meta.Rmdir{Volume: v.o.Volume, Parent: parent, Name: name})
	return err
}

// Rename atomically moves a name, replacing any existing target; see meta.Rename. It fills in op's
// Volume.
func (v *Volume) Rename(ctx context.Context, op *meta.Rename) error {
	_, err := v.Move(ctx, op)
	return err
}

// Move is Rename, but also returns the affected inodes.
func (v *Volume) Move(ctx context.Context, op *meta.Rename) (*meta.RenameReply, error) {
	with := *op
	with.Volume = v.o.Volume
	if err := v.commitRenamed(ctx, &with); err != nil {
		return nil, fault(ctx, "volume.Rename", op.OldName, err)
	}
	r, err := ask(ctx, v.client, "volume.Rename", &with)
	if err != nil {
		return nil, err
	}
	v.inodes.seen(r.Moved)
	v.unstage(r.Moved.Ino)
	if r.Other.Ino != 0 {
		v.inodes.seen(r.Other)
		v.unlinked(&r.Other, true)
	}
	return r, nil
}

// ReadLink returns a symlink's target.
func (v *Volume) ReadLink(ctx context.Context, ino honeyant.Ino) (string, error) {
	r, err := ask(ctx, v.client, "volume.ReadLink", &meta.ReadLink{Volume: v.o.Volume, Ino: ino})
	if err != nil {
		return "", err
	}
	return r.Target, nil
}

// unstage makes further writes to a file pay for all their bytes. It has got another name.
func (v *Volume) unstage(ino honeyant.Ino) {
	if in := v.inodes.peek(ino); in != nil {
		in.staged.Store(0)
		in.release()
	}
}

// trashCommitWait bounds how long an unlink waits for the file's last writes.
const trashCommitWait = 2 * time.Second

// unlinkOp prepares an unlink so that no file enters the trash without its last writes. If the file
// has committed data, its remaining writes are committed first. If it has only uncommitted data,
// and no silent machine may have it open, it counts as a temporary file and is discarded.
func (v *Volume) unlinkOp(ctx context.Context, parent honeyant.Ino, name string) *meta.Unlink {
	op := &meta.Unlink{Volume: v.o.Volume, Parent: parent, Name: name}
	if db, ok := companion.Database(name, companion.Rollback); ok {
		// SQLite commits by deleting its rollback journal. A restore must tell that from rm.
		a, err := v.Lookup(ctx, parent, db)
		op.Spent = err == nil && a.IsFile() && v.inodes.isOpen(a.Ino)
	}
	if !op.Spent && v.writer.unstored.dirty.Load() == 0 && v.writer.unstored.inWriteback.Load() == 0 {
		return op
	}
	in := v.inodes.peek(knownChild(v.state, parent, name))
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
	case a.Size == 0 && !logged && !v.state.OpenElsewhere(in.ino):
		op.Discard = true
	default:
		ctx, cancel := context.WithTimeout(ctx, trashCommitWait)
		defer cancel()
		_ = v.writer.flush(ctx, in, committed) // deleting must work in any case; the trash keeps what was committed
	}
	return op
}

// commitRenamed commits the bytes of a file that is about to replace another, or to become visible
// to other machines under its new name. After a crash, a program that replaced a file then finds
// either the old or the new one complete (rule 20).
func (v *Volume) commitRenamed(ctx context.Context, op *meta.Rename) error {
	source, exposed := v.state.Renamed(op)
	var err error
	switch {
	case !exposed:
		return nil
	case source != 0:
		err = v.writer.commitData(ctx, source)
	default:
		err = v.writer.commitDeferred(ctx)
		source = v.state.CachedChild(op.OldParent, op.OldName)
	}
	if err != nil {
		return err
	}
	return v.inodes.losses.Untold(source) // if the source lost data, keep the old file
}
