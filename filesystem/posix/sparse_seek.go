// This file finds data and holes in whole blocks, as a local disk does. The volume knows them
// to the byte. POSIX allows that, but qemu-img then drops data that begins inside a sector.

package posix

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
)

const block = 4096

// SparseFile finds data and holes to the byte. At or beyond its end, it returns NoDevice.
type SparseFile interface {
	Seek(ctx context.Context, off int64, hole bool) (int64, error)
}

// SeekSparse is lseek(2) with SEEK_DATA or SEEK_HOLE in a file of the given size. A block with any
// data counts as data.
func SeekSparse(ctx context.Context, f SparseFile, size, off int64, hole bool) (int64, error) {
	if off < 0 || off >= size {
		return 0, honeyant.E("sparse.Seek", honeyant.NoDevice, "", nil)
	}
	if hole {
		at, err := emptyBlock(ctx, f, size, roundDown(off))
		return max(at, off), err
	}
	at, err := f.Seek(ctx, roundDown(off), false)
	return max(roundDown(at), off), err
}

// emptyBlock returns the first block without data from the block at on, or the size.
func emptyBlock(ctx context.Context, f SparseFile, size, at int64) (int64, error) {
	for at < size {
		data, err := f.Seek(ctx, at, false)
		if errors.Is(err, honeyant.NoDevice) {
			return at, nil
		}
		if err != nil || data >= at+block {
			return at, err
		}
		end, err := f.Seek(ctx, data, true)
		if err != nil {
			return 0, err
		}
		at = max(roundDown(end+block-1), at+block) // the data may be gone by now
	}
	return size, nil
}

func roundDown(off int64) int64 { return off - off%block }
