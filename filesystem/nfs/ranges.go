package nfs

import (
	"context"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/posix"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// maxCopy bounds one COPY. The client asks for the rest.
const maxCopy = 1 << 30

func (c *compound) seek() error {
	id, off, hole := c.in.stateID(), min(c.in.uint64(), honeyant.MaxFileSize), c.in.bool()
	f, err := c.fileFor(c.cur, id, shareRead)
	if err != nil {
		return err
	}
	defer f.put()
	a, err := c.attr(c.cur)
	if err != nil {
		return err
	}
	at, err := posix.SeekSparse(c.ctx, f, int64(a.Size), int64(off), hole)
	if err != nil {
		return err
	}
	c.out.bool(uint64(at) >= a.Size)
	c.out.uint64(uint64(at))
	return nil
}

// changeRange changes a range of the current file and makes that stable.
func (c *compound) changeRange(id stateID, off, length uint64, change func(context.Context, *openFile) error) error {
	if length > honeyant.MaxFileSize || off > honeyant.MaxFileSize-length {
		return errFBig
	}
	f, err := c.fileFor(c.cur, id, shareWrite)
	if err != nil {
		return err
	}
	defer f.put()
	verifier := c.s.verifier()
	ctx := c.ctx
	if c.userOf(c.cur).isRoot() {
		ctx = posix.Keep(ctx)
	} else if err := c.clearSetID(f); err != nil {
		return err
	}
	if err := change(ctx, f); err != nil {
		return err
	}
	return c.stabilize(f, verifier)
}

func (c *compound) allocate() error { return c.fallocate(0) }
func (c *compound) deallocate() error {
	return c.fallocate(vfs.FallocPunchHole | vfs.FallocKeepSize)
}

func (c *compound) fallocate(mode uint32) error {
	id, off, length := c.in.stateID(), c.in.uint64(), c.in.uint64()
	return c.changeRange(id, off, length, func(ctx context.Context, f *openFile) error {
		return f.Allocate(ctx, mode, int64(off), int64(length))
	})
}

func (c *compound) clone() error {
	var args nfsv4.Clone4args
	c.in.value(&args)
	_, err := c.copyRange(args, honeyant.MaxFileSize)
	return err
}

func (c *compound) copy() error {
	var args nfsv4.Copy4args
	c.in.value(&args)
	if len(args.CaSourceServer) > 0 {
		return errNotSupp
	}
	n, err := c.copyRange(nfsv4.Clone4args{
		ClSrcStateid: args.CaSrcStateid, ClDstStateid: args.CaDstStateid,
		ClSrcOffset: args.CaSrcOffset, ClDstOffset: args.CaDstOffset, ClCount: args.CaCount,
	}, maxCopy)
	c.out.uint32(0) // no callback follows
	c.out.uint64(n)
	c.out.uint32(uint32(nfsv4.FILE_SYNC4))
	c.out.uint64(c.s.verifier())
	c.out.words(1, 1) // consecutive and synchronous
	return err
}

// copyRange copies up to limit bytes from the saved file to the current one.
func (c *compound) copyRange(args nfsv4.Clone4args, limit uint64) (done uint64, err error) {
	src, err := c.fileFor(c.saved, args.ClSrcStateid, shareRead)
	if err != nil {
		return 0, err
	}
	defer src.put()
	a, err := c.attr(c.saved)
	if err != nil {
		return 0, err
	}
	from, to, count := args.ClSrcOffset, args.ClDstOffset, args.ClCount
	if from > a.Size || count > a.Size-from {
		return 0, errInval
	}
	if count == 0 {
		count = a.Size - from
	}
	count = min(count, limit)
	err = c.changeRange(args.ClDstStateid, to, count, func(ctx context.Context, dst *openFile) error {
		for done < count {
			n, err := src.CopyRange(ctx, int64(from+done), dst.File, int64(to+done), int64(count-done))
			if err != nil || n == 0 {
				return err
			}
			done += uint64(n)
		}
		return nil
	})
	return done, err
}
