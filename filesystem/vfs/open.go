package vfs

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/lease"
)

// Open opens a regular file. Reads see everything that was closed or fsynced before, on any
// machine. The caller must always release the File.
func (v *Volume) Open(ctx context.Context, ino honeyant.Ino, f OpenFlags) (*File, error) {
	check := v.client.checkReader
	if f.Write {
		check = v.client.checkCaller
	}
	if err := check(ctx); err != nil {
		return nil, err
	}
	if f.Append || f.Write && v.state.Locking(ino) {
		turn, cancel := v.o.within(ctx)
		v.state.BeforeAppend(turn, v.link.Current(), ino)
		cancel()
	}
	in := v.inodes.hold(ino)
	file := v.newFile(in, f)
	if err := in.register(ctx); err != nil {
		file.giveBack(ctx)
		return nil, err
	}
	var err error
	switch kind := file.Mode() & honeyant.ModeType; {
	case kind == honeyant.ModeDir:
		err = honeyant.E("volume.Open", honeyant.IsDir, file.object(), nil)
	case kind != honeyant.ModeFile:
		err = honeyant.E("volume.Open", honeyant.Invalid, file.object(), fmt.Errorf("not a regular file"))
	case f.Write && (ino.InSnapshot() || meta.IsLinked(ino)):
		err = honeyant.E("volume.Open", honeyant.ReadOnly, file.object(), nil)
	default:
		err = file.admit(ctx)
	}
	if err == nil && f.Truncate {
		_, err = v.SetAttr(ctx, &meta.SetAttr{Ino: ino, Valid: meta.SetSize})
	}
	if err != nil {
		file.giveBack(ctx)
		return nil, err
	}
	return file, nil
}

// Create atomically creates and opens a regular file. If the name exists, it returns Exist when
// exclusive is set, and otherwise opens the existing file.
func (v *Volume) Create(ctx context.Context, n NewNode, f OpenFlags, exclusive bool) (honeyant.Attr, *File, error) {
	n.Mode = n.Mode&^honeyant.ModeType | honeyant.ModeFile
	if exclusive {
		var opened func()
		ctx, opened = v.state.Opening(ctx)
		defer opened()
	}
	sent, s := time.Now(), v.link.Current()
	r, err := ask(ctx, v.client, "volume.Create", v.makeOp(n, exclusive, true))
	if n.Unchecked && !exclusive && honeyant.KindOf(err) == honeyant.Exist { // such as a symbolic link
		err = honeyant.E("volume.Create", honeyant.Stale, n.Name, nil)
	}
	if err != nil {
		return honeyant.Attr{}, nil, err
	}
	v.client.names.note(&r.Attr, n.Parent, n.Name)
	in := v.inodes.hold(r.Attr.Ino)
	file := v.newFile(in, f)
	if r.Existed && n.Unchecked && !ownerMayOpen(&r.Attr, n.UID, f) {
		file.giveBack(ctx)
		return honeyant.Attr{}, nil, honeyant.E("volume.Create", honeyant.Stale, n.Name, nil)
	}
	if r.Existed {
		return file.created(ctx, r.Attr)
	}
	file.made = true
	local := v.state.MadeHere(r.Attr.Ino)
	in.mu.Lock()
	in.learn(r.Attr, sent)
	in.parent, in.name, in.temporary = n.Parent, n.Name, n.Unnamed
	if !local {
		in.registeredBy(s)
		in.flushEarly = true
	}
	in.mu.Unlock()
	if local && !in.openLeased() || !local && !v.link.IsCurrent(s) {
		err = in.register(ctx) // the lease or the session has ended meanwhile; see sendOpen
	}
	if err == nil {
		err = file.admit(ctx)
	}
	if err != nil {
		file.giveBack(ctx)
		return honeyant.Attr{}, nil, err
	}
	return r.Attr, file, nil
}

// ownerMayOpen reports whether uid owns a file and may open it. No ACL or group can change that.
func ownerMayOpen(a *honeyant.Attr, uid uint32, f OpenFlags) bool {
	var need uint32
	if f.Read {
		need |= 0o400
	}
	if f.Write || f.Truncate {
		need |= 0o200
	}
	return a.UID == uid && a.Mode&need == need
}

// created completes a Create that found an existing file.
func (f *File) created(ctx context.Context, a honeyant.Attr) (honeyant.Attr, *File, error) {
	err := f.in.register(ctx)
	if err == nil {
		err = f.admit(ctx)
	}
	if err == nil && f.f.Truncate {
		a, err = f.v.SetAttr(ctx, &meta.SetAttr{Ino: f.in.ino, Valid: meta.SetSize})
	}
	if err != nil {
		f.giveBack(ctx)
		return honeyant.Attr{}, nil, err
	}
	f.in.mu.Lock()
	defer f.in.mu.Unlock()
	return f.in.merged(f.in.newest(a)), f, nil
}

// newFile returns a File, which takes over the caller's reference to the inode.
func (v *Volume) newFile(in *inode, f OpenFlags) *File {
	v.inodes.mu.Lock()
	in.opens++
	v.inodes.mappings.noteOpen(in)
	v.inodes.mu.Unlock()
	v.openings.Add(1)
	in.mu.Lock()
	in.orphaned = false
	in.mu.Unlock()
	file := &File{v: v, in: in, f: f, guard: new(fence.Descriptor), shuts: in.shuts.Load()}
	if f.Write {
		in.writers.Add(1)
	}
	v.losses.Now(&file.told)
	return file
}

// Flush is close(2) of one descriptor. It commits the file's dirty bytes (but see mayDeferCommit),
// releases lockOwner's POSIX locks (0: none), and returns any loss that this File has not reported
// yet. It sends no request if there is nothing to do.
func (f *File) Flush(ctx context.Context, lockOwner uint64) error {
	err := f.v.writer.flush(ctx, f.in, f.v.writer.atClose(ctx, f.in, f.f.Write, byFlush))
	if err != nil {
		err = fault(ctx, "volume.Flush", f.object(), err)
	}
	if lockOwner != 0 && f.in.locked() {
		if e := f.v.unlock(ctx, "volume.Flush", f.in, wholeFile(filelock.Posix, lockOwner)); err == nil {
			err = e
		}
		f.v.fences.Closing(f.guard, lockOwner)
	}
	if told := f.report(); told != nil {
		return told
	}
	return err
}

// Fsync commits or logs the file's dirty bytes. On return, data and attributes are on stable
// storage. dataOnly (fdatasync) makes no difference.
func (f *File) Fsync(ctx context.Context, dataOnly bool) error {
	if err := f.v.writer.flush(ctx, f.in, durable); err != nil {
		return fault(ctx, "volume.Fsync", f.object(), err)
	}
	if err := f.checkRead(ctx); err != nil {
		return err
	}
	return f.v.losses.TellSync(f.in.ino, &f.told)
}

// Release closes the File, after its last Flush. It commits dirty bytes as Flush does, and then
// releases flockOwner's flock locks (0: none). The File is closed even if Release returns an error.
func (f *File) Release(ctx context.Context, flockOwner uint64) error {
	f.mu.Lock()
	closed := f.closed
	f.closed = true
	f.mu.Unlock()
	if closed {
		return honeyant.E("volume.Release", honeyant.BadHandle, f.object(), nil)
	}
	f.v.fences.Remove(f.guard)
	deadline, bounded := ctx.Deadline()
	ctx = context.WithoutCancel(ctx)
	storing := ctx
	if bounded { // an unmount in an outage must not wait anew for each of its files
		var cancel context.CancelFunc
		storing, cancel = session.Within(ctx, min(time.Until(deadline), f.v.o.Deadline))
		defer cancel()
	}
	err := f.v.writer.flush(storing, f.in, f.v.writer.atClose(storing, f.in, f.f.Write, byRelease))
	if err != nil {
		err = fault(ctx, "volume.Release", f.object(), err)
	}
	if flockOwner != 0 && f.in.locked() {
		if e := f.v.unlock(ctx, "volume.Release", f.in, wholeFile(filelock.Flock, flockOwner)); err == nil {
			err = e
		}
	}
	if missed := f.v.losses.Miss(f.in.ino, &f.told); missed != nil {
		err = missed
	}
	if e := f.giveBack(ctx); err == nil {
		err = e
	}
	return err
}

// giveBack drops the File's reference to the inode. For the last File, it also deregisters the
// open.
func (f *File) giveBack(ctx context.Context) error {
	in, v := f.in, f.v
	v.openings.Add(-1)
	if f.f.Write {
		in.writers.Add(-1)
	}
	defer in.release()
	v.inodes.mu.Lock()
	in.opens--
	last := in.opens == 0
	v.inodes.mu.Unlock()
	if !last {
		return nil
	}
	v.inodes.mappings.noteClose(in)
	ctx, cancel := v.o.within(context.WithoutCancel(ctx))
	defer cancel()
	if err := in.reg.Take(ctx); err != nil {
		return fault(ctx, "volume.Release", in.object(), err)
	}
	defer in.reg.Give()
	in.mu.Lock()
	v.inodes.mu.Lock() // check again under both locks: a Create may be about to count an open
	last = in.opens == 0
	v.inodes.mu.Unlock()
	s, counted := in.registered, in.counted
	if last {
		in.registered = nil
	}
	in.mu.Unlock()
	if last {
		v.state.Closed(in.ino)
	}
	if !last || s == nil || s != v.link.Current() {
		return nil
	}
	if s.Leases != nil {
		for range counted {
			s.Leases.CloseLeased(lease.OpenFile{Volume: v.o.Volume, Ino: in.ino})
		}
		return nil
	}
	for range counted { // the session merges these into one request to the leader
		if _, err := ask(ctx, v.client, "volume.Release", &meta.Release{Volume: v.o.Volume, Ino: in.ino}); err != nil {
			return err
		}
	}
	return nil
}
