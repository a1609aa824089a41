package vfs

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/posix"
	"github.com/honeyant/honeyant/meta"
)

const (
	shareFrom  = 256<<10 + 1 // bytes from which it is quicker to commit that extents are shared than to copy what is known
	copyStep   = 128 << 10   // bytes
	copyAtOnce = 64 << 20    // bytes that one call copies if they cannot be shared
	maxCopies  = 4           // at a time, with a buffer of copyStep each
)

// CopyRange copies as copy_file_range(2) and tells how many bytes, which may be fewer than length:
// at the end of f, or because one step was long enough. Fewer than shareFrom bytes are written as
// by WriteAt; more are shared extents, committed on return, unless the policy of dst asks for other
// copies. Overlapping ranges of one file are Invalid.
func (f *File) CopyRange(ctx context.Context, off int64, dst *File, dstOff, length int64) (int64, error) {
	const name = "volume.CopyRange"
	v, to := f.v, dst.in
	switch {
	case !f.f.Read || !dst.f.Write: // the kernel refuses O_APPEND, which fcntl may have cleared
		return 0, honeyant.E(name, honeyant.BadHandle, f.object(), nil)
	case dst.v != v:
		return 0, honeyant.E(name, honeyant.CrossDevice, f.object(), nil)
	case off < 0 || dstOff < 0 || length < 0 || f.in == to && off < dstOff+length && dstOff < off+length:
		return 0, honeyant.E(name, honeyant.Invalid, f.object(), nil)
	case dstOff > honeyant.MaxFileSize-length || off > honeyant.MaxFileSize-length:
		return 0, honeyant.E(name, honeyant.TooLarge, f.object(), nil)
	}
	if length < shareFrom || meta.IsLinked(f.in.ino) {
		return f.copyBytes(ctx, off, dst, dstOff, min(length, honeyant.ChunkSize))
	}
	n, err := f.share(ctx, off, dst, dstOff, length)
	if errors.Is(err, honeyant.CrossDevice) { // shared data would lack copies that dst needs
		return f.copyBytes(ctx, off, dst, dstOff, min(length, copyAtOnce))
	}
	return n, err
}

// share is CopyRange by sharing extents.
func (f *File) share(ctx context.Context, off int64, dst *File, dstOff, length int64) (int64, error) {
	const name = "volume.CopyRange"
	v, to := f.v, dst.in
	if err := to.lockWriter(ctx); err != nil {
		return 0, fault(ctx, name, dst.object(), err)
	}
	defer to.write.Give()
	if err := v.writer.flush(ctx, f.in, committed); err != nil {
		return 0, fault(ctx, name, f.object(), err)
	}
	if err := dst.settle(ctx, name, committed); err != nil {
		return 0, err
	}
	if err := f.checkRead(ctx); err != nil {
		return 0, err
	}
	sent := time.Now()
	r, err := ask(dst.Through(ctx), v.client, name, &meta.Clone{
		Volume: v.o.Volume, Src: f.in.ino, SrcOffset: uint64(off), Dst: to.ino, DstOffset: uint64(dstOff), Length: uint64(length),
		KeepSetID: posix.Kept(ctx),
	})
	if err != nil {
		return 0, err
	}
	to.mu.Lock()
	defer to.mu.Unlock()
	to.learn(r.Attr, sent)
	return int64(r.Copied), nil
}

// copyBytes is CopyRange by reading and writing.
func (f *File) copyBytes(ctx context.Context, off int64, dst *File, dstOff, length int64) (done int64, err error) {
	b, err := f.v.copies.Take(ctx)
	if err != nil {
		return 0, fault(ctx, "volume.CopyRange", f.object(), err)
	}
	defer f.v.copies.Give(b)
	for done < length {
		n, err := f.ReadAt(ctx, b[:min(length-done, copyStep)], off+done)
		if err == nil && n > 0 {
			n, err = dst.WriteAt(ctx, b[:n], dstOff+done, WriteFlags{At: true, KillPriv: !posix.Kept(ctx)})
		}
		if err != nil && done == 0 {
			return 0, err
		}
		done += int64(n)
		if err != nil || n == 0 {
			break // return the partial count; the next call gets the error
		}
	}
	return done, nil
}
