package vfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/posix"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// Allocate is fallocate(2), with the Falloc mode bits. It reserves no space. Collapse, insert and
// unshare return Unsupported.
func (f *File) Allocate(ctx context.Context, mode uint32, off, length int64) error {
	const name = "volume.Allocate"
	in, v := f.in, f.v
	plain, keep, setID := mode&^FallocKeepSize == 0, mode&FallocKeepSize != 0, posix.Kept(ctx)
	var op func(off, length uint64) meta.Request[*meta.AttrReply]
	switch {
	case !f.f.Write:
		return honeyant.E(name, honeyant.BadHandle, f.object(), nil)
	case off < 0 || length <= 0:
		return honeyant.E(name, honeyant.Invalid, f.object(), fmt.Errorf("range %d+%d", off, length))
	case off > honeyant.MaxFileSize-length:
		return honeyant.E(name, honeyant.TooLarge, f.object(), nil)
	case plain:
		op = func(off, length uint64) meta.Request[*meta.AttrReply] {
			return &meta.Allocate{Volume: v.o.Volume, Ino: in.ino, Offset: off, Length: length, KeepSize: keep, KeepSetID: setID}
		}
	case mode == FallocPunchHole|FallocKeepSize, mode&^FallocKeepSize == FallocZeroRange:
		op = func(off, length uint64) meta.Request[*meta.AttrReply] {
			return &meta.Punch{Volume: v.o.Volume, Ino: in.ino, Offset: off, Length: length, KeepSize: keep, KeepSetID: setID}
		}
	default:
		return honeyant.E(name, honeyant.Unsupported, f.object(), fmt.Errorf("mode %#x", mode))
	}
	if plain && !v.admission.fits(ctx, in, length) {
		return honeyant.E(name, honeyant.NoSpace, f.object(), nil)
	}
	if err := in.lockWriter(ctx); err != nil {
		return fault(ctx, name, f.object(), err)
	}
	defer in.write.Give()
	if plain && f.atWrite() == buffered {
		done, err := f.allocateBuffered(ctx, off, length, keep)
		if done || err != nil {
			return err
		}
	}
	if err := f.settle(ctx, name, committed); err != nil {
		return err
	}
	ctx, cancel := v.o.within(f.Through(ctx))
	defer cancel()
	if err := in.inParts(ctx, name, uint64(off), uint64(length), op); err != nil {
		return err
	}
	return f.settle(ctx, name, f.atWrite())
}

// maxZeros is how far allocateBuffered extends a file.
const maxZeros = 128 << 10

var (
	zeros         [maxZeros]byte
	errNotPrivate = errors.New("the file is no longer private")
)

// allocateBuffered makes an allocation part of a private file's dirty bytes, and reports whether it
// could. Any other way commits them first, which costs an upload for each write of a program that
// allocates before it writes. in.write is held.
func (f *File) allocateBuffered(ctx context.Context, off, length int64, keepSize bool) (done bool, err error) {
	in, v := f.in, f.v
	if in.unstored() == 0 || !v.writer.private(in) || v.admission.metadataFull(in.ino) != nil {
		return false, nil
	}
	size, own := in.ownEnd(ctx)
	if !own || f.mayBePrivileged(ctx) {
		return false, nil
	}
	era, w := v.fences.Era(), WriteFlags{At: true, atEnd: true}
	if err := cmp.Or(f.checkWrite(ctx, w), f.report()); err != nil {
		return false, err
	}
	defer v.state.InvalidateWritten(ctx, in.ino, false)
	growth := off + length - size
	if keepSize || growth <= 0 {
		return in.restamp(), nil
	}
	if off > size || growth > maxZeros {
		return false, nil
	}
	admitted, err := v.admission.admitWrite(ctx, in, size, growth)
	if err != nil {
		return false, err
	}
	defer admitted()
	paid, err := f.payWrite(ctx, size, growth, w)
	if err != nil {
		return false, err
	}
	defer paid()
	// The waits may have outlasted the lease. Zeros without one would replace what others write.
	recheck := func() error {
		err := f.recheckWrite(ctx, w, &era)
		if err == nil && !v.state.Private(in.ino) {
			return errNotPrivate
		}
		return err
	}
	_, err = v.writer.buffer(ctx, in, zeros[:growth], size, w, recheck)
	if errors.Is(err, errNotPrivate) {
		return false, nil
	}
	if err != nil {
		return false, fault(ctx, "volume.Allocate", f.object(), err)
	}
	return true, nil
}

// mayBePrivileged reports whether a change of the file may have to clear setuid, setgid or
// capabilities.
func (f *File) mayBePrivileged(ctx context.Context) bool {
	_, err := f.v.GetXattr(ctx, f.in.ino, record.XattrCaps)
	return f.Mode()&posix.Bits != 0 || !errors.Is(err, honeyant.NoAttr)
}

// restamp lets the commit of the dirty bytes set the present time, and reports whether it will.
func (in *inode) restamp() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.dirty) == 0 || in.timesSet || in.logged() {
		return false
	}
	in.stampWrite()
	return true
}
