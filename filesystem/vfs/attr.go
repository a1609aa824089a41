package vfs

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
)

// GetAttr returns the committed attributes, with size and mtime adjusted for this volume's
// uncommitted writes.
func (v *Volume) GetAttr(ctx context.Context, ino honeyant.Ino) (honeyant.Attr, error) {
	return v.inodes.askSettled(func() (honeyant.Attr, error) { return v.inodes.getAttr(ctx, ino) })
}

// SetAttr changes attributes; see meta.SetAttr. It fills in op's Volume. It first drops dirty bytes
// beyond a new size and commits the rest (but see keepDirty), so that a later flush cannot undo the
// change.
func (v *Volume) SetAttr(ctx context.Context, op *meta.SetAttr) (honeyant.Attr, error) {
	const name = "volume.SetAttr"
	with := *op
	with.Volume = v.o.Volume
	if with.Valid&meta.SetSize != 0 && with.Size > honeyant.MaxFileSize {
		return honeyant.Attr{}, honeyant.E(name, honeyant.TooLarge, fmt.Sprintf("inode %d", op.Ino), nil)
	}
	if err := v.client.checkCaller(ctx); err != nil { // before dirty bytes are dropped
		return honeyant.Attr{}, err
	}
	in := v.inodes.hold(op.Ino)
	defer in.release()
	if err := in.lockWriter(ctx); err != nil {
		return honeyant.Attr{}, fault(ctx, name, in.object(), err)
	}
	defer in.write.Give()
	in.markSettingAttr(true)
	defer in.markSettingAttr(false)
	var cut int64
	if with.Valid&meta.SetSize != 0 {
		in.mu.Lock()
		if !in.logged() {
			cut = v.writer.trim(in, int64(with.Size))
		}
		in.mu.Unlock()
	}
	var err error
	if !in.keepDirty(&with) {
		err = v.writer.flush(ctx, in, committed)
	}
	sent := time.Now()
	var r *meta.AttrReply
	if err == nil {
		r, sent, err = askFreed(ctx, v.client, name, &with)
	} else {
		err = fault(ctx, name, in.object(), err)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if err != nil {
		if cut > 0 { // the file may keep its size, but the trimmed bytes are gone
			in.recordLoss(session.Loss{Bytes: cut, Err: err})
		}
		return honeyant.Attr{}, err
	}
	in.learn(r.Attr, sent)
	if with.Valid&(meta.SetMtime|meta.SetMtimeNow) != 0 {
		in.expected.Mtime = r.Attr.Mtime // keepDirty has left it open
	}
	return in.merged(in.newest(r.Attr)), nil
}
