package vfs

import (
	"context"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// WriteAt writes p at off, or at the end of the file in append mode. It returns once the bytes are
// buffered, and does not retain p. With OpenFlags.Sync, or for an append to a file that others use,
// it waits for the commit. If an earlier write to the file was lost, it returns that error, once
// per File.
func (f *File) WriteAt(ctx context.Context, p []byte, off int64, w WriteFlags) (int, error) {
	era := f.v.fences.Era()
	if err := f.beginWrite(ctx, off, int64(len(p)), w); err != nil || len(p) == 0 {
		f.noteRefused(err, len(p))
		return 0, err
	}
	in := f.in
	admitted, err := f.v.admission.admitWrite(ctx, in, off, int64(len(p)))
	if err != nil {
		return 0, err
	}
	defer admitted()
	if err := in.lockWriter(ctx); err != nil {
		return 0, fault(ctx, "volume.Write", f.object(), err)
	}
	defer in.write.Give()
	paid, err := f.payWrite(ctx, off, int64(len(p)), w)
	if err != nil {
		return 0, err
	}
	defer paid()
	if (f.f.Append || w.Append) && !w.Cached && !w.At {
		end, ok := in.ownEnd(ctx)
		if !ok {
			return f.appendAtLeader(ctx, p, w)
		}
		off = end
		w.atEnd = true
		f.v.state.Appending(ctx, off)
	}
	n, err := f.v.writer.buffer(ctx, in, p, off, w, func() error { return f.recheckWrite(ctx, w, &era) })
	f.v.state.InvalidateWritten(ctx, in.ino, w.Cached)
	if w.Cached && w.By != nil && n > 0 { // a restore has no front end
		f.noteMapped(off, int64(n))
	}
	if err != nil && n == 0 {
		f.noteRefused(err, len(p))
		return 0, fault(ctx, "volume.Write", f.object(), err)
	}
	if f.made && !w.Cached {
		f.v.writer.logs.inherit(in)
	}
	if f.eager.Load() {
		f.v.writer.marks.noteClose(in)
		f.v.writer.closer.close(ctx, in, byWrite) // a marker may come before its Release
	}
	if want := f.atWrite(); want != buffered {
		if err := f.settle(ctx, "volume.Write", want); err != nil {
			return 0, err
		}
	}
	return n, nil
}

// beginWrite refuses a write that must not be made, and delays one that comes too fast.
func (f *File) beginWrite(ctx context.Context, off, n int64, w WriteFlags) error {
	switch {
	case !f.f.Write && !w.Cached:
		return honeyant.E("volume.Write", honeyant.BadHandle, f.object(), nil)
	case off < 0:
		return honeyant.E("volume.Write", honeyant.Invalid, f.object(), fmt.Errorf("negative offset"))
	case off > honeyant.MaxFileSize-n:
		return honeyant.E("volume.Write", honeyant.TooLarge, f.object(), nil)
	}
	if err := f.checkWrite(ctx, w); err != nil || w.Cached {
		return err
	}
	if !f.f.Sync {
		if err := f.v.writer.waitForBacklog(ctx, f.in, off, n); err != nil {
			return err
		}
	}
	return f.report()
}

// appendAtLeader appends to a file whose end only the leader knows. in.write is held.
func (f *File) appendAtLeader(ctx context.Context, p []byte, w WriteFlags) (int, error) {
	if err := f.settle(ctx, "volume.Append", committed); err != nil {
		return 0, err
	}
	if err := f.v.writer.append(f.Through(ctx), f.in, p, w.KillPriv); err != nil {
		return 0, err
	}
	return len(p), nil
}

// atWrite returns what a write needs. Ask after buffering, because a recall commits only what was
// dirty when it began.
func (f *File) atWrite() durability {
	switch {
	case f.f.Sync:
		return durable
	case f.eager.Load() && !f.v.writer.private(f.in): // no Flush will come; see WithoutFlush
		return committed
	}
	return buffered
}

// settle is writer.flush, but returns an error if bytes were lost.
func (f *File) settle(ctx context.Context, op string, want durability) error {
	if err := f.v.writer.flush(ctx, f.in, want); err != nil {
		return fault(ctx, op, f.object(), err)
	}
	return f.report()
}

// payWrite pays for the bytes that a write adds to the file's size. The caller calls done
// once they are buffered. in.write is held.
func (f *File) payWrite(ctx context.Context, off, n int64, w WriteFlags) (done func(), err error) {
	in, v, nothing := f.in, f.v, func() {}
	in.mu.Lock()
	id := in.attr.Quota
	in.mu.Unlock()
	if id == 0 || w.Cached { // mapped pages lie within the size
		return nothing, nil
	}
	if !f.f.Append && !w.Append || w.At {
		a, err := v.inodes.getAttr(ctx, in.ino) // another machine may have changed the size
		if err != nil {
			return nil, err
		}
		if id, n = a.Quota, min(off+n-max(int64(a.Size), in.staged.Load()), record.MaxCharge); id == 0 || n <= 0 {
			return nothing, nil
		}
	}
	ctx, cancel := v.o.within(ctx)
	defer cancel()
	done, err = v.quota.pay(ctx, id, n)
	if err != nil {
		return nil, fault(ctx, "volume.Write", f.object(), err)
	}
	return done, nil
}
