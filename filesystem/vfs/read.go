package vfs

import (
	"context"
	"fmt"

	"github.com/honeyant/honeyant"
)

// ReadAt reads len(p) bytes at off, or fewer at the end of the file. At the end it returns 0 and no
// error, not io.EOF.
func (f *File) ReadAt(ctx context.Context, p []byte, off int64) (int, error) {
	const op = "volume.Read"
	switch {
	case !f.f.Read:
		return 0, honeyant.E(op, honeyant.BadHandle, f.object(), nil)
	case off < 0:
		return 0, honeyant.E(op, honeyant.Invalid, f.object(), fmt.Errorf("negative offset"))
	case len(p) == 0 || off >= honeyant.MaxFileSize:
		return 0, nil
	}
	if err := f.checkRead(ctx); err != nil {
		return 0, err
	}
	ctx, cancel := f.v.o.within(ctx)
	defer cancel()
	ahead := &f.ahead
	if f.f.Direct {
		ahead = nil
	}
	n, err := f.v.reader.read(ctx, f.in, ahead, p, off)
	if err == nil {
		err = f.checkRead(ctx) // the read may have waited for the next session
	}
	if err != nil {
		return 0, fault(ctx, op, f.object(), err)
	}
	f.v.bytesRead.Add(uint64(n))
	return n, nil
}

// ReadAround is ReadAt, but also returns the rest of the frame, if the read is at the file's start
// or near an earlier miss. It puts more bytes into wide, starting at file offset at. more is also 0
// if the bytes are already in memory, are not within one frame of a chunk, or the file is being
// read sequentially.
func (f *File) ReadAround(ctx context.Context, p []byte, off int64, wide []byte) (n int, at int64, more int, err error) {
	s := f.v.reader.around(f.in, &f.ahead, off, len(p))
	if s.from >= s.to || s.to-s.from > int64(len(wide)) {
		n, err = f.ReadAt(ctx, p, off)
		return n, 0, 0, err
	}
	more, err = f.ReadAt(ctx, wide[:s.to-s.from], s.from)
	if err != nil {
		return 0, 0, 0, err
	}
	n = copy(p, wide[min(int(off-s.from), more):more])
	f.v.bytesRead.Add(uint64(n) - uint64(more)) // count only the requested bytes
	return n, s.from, more, nil
}
