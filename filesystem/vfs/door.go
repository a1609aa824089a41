package vfs

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/placement"
)

// The gateway reaches files through a mount. It makes its few requests as extended attributes.

// stage answers record.XattrStage. It refuses the files of ordinary users, who could otherwise
// exceed their quotas.
func (v *Volume) stage(ctx context.Context, op *meta.SetXattr) error {
	const name = "volume.SetXattr"
	a, err := v.GetAttr(ctx, op.Ino)
	if err != nil {
		return err
	}
	in := v.inodes.peek(op.Ino)
	if in != nil {
		defer in.release()
	}
	if in == nil || a.Quota == 0 || a.UID != 0 && int(a.UID) != os.Geteuid() {
		return honeyant.E(name, honeyant.NoAttr, op.Name, nil)
	}
	r, err := ask(ctx, v.client, name, op)
	if honeyant.KindOf(err) == honeyant.Quota {
		return honeyant.E(name, honeyant.NoAttr, op.Name, nil)
	} else if err != nil {
		return err
	}
	v.inodes.seen(r.Attr)
	n, err := strconv.ParseInt(string(op.Value), 10, 64)
	in.staged.Store(n)
	return err
}

// mostHeld bounds the names of one record.XattrHold. Each brings its neighbours along.
const mostHeld = 4

// hold answers record.XattrHold. The kernel lets only those ask who may change the directory.
func (v *Volume) hold(ctx context.Context, op *meta.SetXattr) error {
	const name = "volume.SetXattr"
	names := strings.Split(string(op.Value), "/")
	if len(names) > mostHeld || slices.ContainsFunc(names, func(n string) bool { return record.CheckName(name, n) != nil }) {
		return honeyant.E(name, honeyant.Invalid, op.Name, nil)
	}
	if a, err := v.GetAttr(ctx, op.Ino); err != nil || !a.IsDir() || meta.IsLinked(op.Ino) {
		return err
	}
	for _, n := range names {
		v.state.TakeName(ctx, v.link.Current(), op.Ino, n)
	}
	return nil
}

var batchKinds = map[string]metacache.BatchKind{
	record.XattrBatch:      metacache.BatchOfRemovals,
	record.XattrBatchNames: metacache.BatchOfNames,
	record.XattrBatchEnd:   metacache.NoBatch,
}

// answerDoor answers the attributes that are questions; ok false: the name is none of them.
func (v *Volume) answerDoor(ctx context.Context, ino honeyant.Ino, name string) (value []byte, ok bool, err error) {
	switch {
	case name == record.XattrSocket && v.o.Socket != "":
		return []byte(v.o.Socket), true, nil
	case name == record.XattrUpload:
		if err := v.writer.commitData(ctx, ino); err != nil {
			return nil, true, fault(ctx, "volume.GetXattr", name, err)
		}
		return []byte("1"), true, nil
	case name == record.XattrBatch || name == record.XattrBatchNames || name == record.XattrBatchEnd:
		v.state.SetBatch(metacache.ThreadOf(ctx), batchKinds[name])
		return []byte("1"), true, nil
	case name == record.XattrServer:
		v.fences.Serves(metacache.ThreadOf(ctx))
		return []byte("1"), true, nil
	case name == placement.XattrYield:
		v.inodes.markUpload(ino)
		return []byte("1"), true, nil
	case name == record.XattrSyncMark:
		return v.writer.mark(), true, nil
	case strings.HasPrefix(name, record.XattrSyncSince):
		return []byte("1"), true, v.writer.syncSince(ctx, strings.TrimPrefix(name, record.XattrSyncSince))
	case name == record.XattrVersion || name == record.XattrGrown:
		value, err = v.version(ctx, ino, name)
		return value, true, err
	case name != record.XattrConfigured:
		return nil, false, nil
	}
	if ok, err = v.configured(ctx, ino); err == nil && !ok {
		err = honeyant.E("volume.GetXattr", honeyant.NoAttr, name, nil)
	}
	return []byte("1"), true, err
}

// markUpload answers placement.XattrYield. Any reader can ask, so it skips owned directories.
func (t *inodeTable) markUpload(ino honeyant.Ino) {
	in, done := t.peekLocked(ino)
	defer done()
	if in != nil && in.attr.Tree == 0 {
		in.yields.Store(true)
	}
}

// version answers record.XattrVersion and record.XattrGrown.
func (v *Volume) version(ctx context.Context, ino honeyant.Ino, name string) ([]byte, error) {
	const op = "volume.GetXattr"
	in := v.inodes.peek(ino)
	if in != nil {
		defer in.release()
	}
	if in == nil || meta.IsLinked(ino) {
		return nil, honeyant.E(op, honeyant.NoAttr, name, nil)
	}
	if name == record.XattrVersion {
		a, err := v.GetAttr(ctx, ino)
		return fmt.Appendf(nil, "%x %d", in.growthMark(), a.Version), err
	}
	r, err := ask(ctx, v.client, op, &meta.GetXattr{Volume: v.o.Volume, Ino: ino, Name: name})
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "%x %s", in.growthMark(), r.Value), nil
}

// growthMark returns a number that lasts while this volume only adds bytes at the end of the file.
// It is random, so that the next daemon has another.
func (in *inode) growthMark() uint64 {
	in.mu.Lock()
	defer in.mu.Unlock()
	for in.changes.growth == 0 {
		in.changes.growth = rand.Uint64()
	}
	return in.changes.growth
}

// configured reports whether a directory has a policy, a quota or a trash time of its own.
func (v *Volume) configured(ctx context.Context, ino honeyant.Ino) (bool, error) {
	const name = "volume.GetXattr"
	a, err := v.GetAttr(ctx, ino)
	if err != nil || !a.IsDir() {
		return false, err
	}
	if v.state.Unconfigured(ino) {
		return false, nil
	}
	if err := v.Publish(ctx, ino); err != nil {
		return false, err
	}
	if p, err := ask(ctx, v.client, name, &meta.GetPolicy{Volume: v.o.Volume, Ino: ino}); err != nil || p.At == ino {
		return err == nil, err
	}
	up, err := v.Lookup(ctx, ino, "..")
	if err != nil || up.Quota != a.Quota {
		return err == nil, err
	}
	own, err := ask(ctx, v.client, name, &meta.GetRetention{Volume: v.o.Volume, Ino: ino})
	if err != nil {
		return false, err
	}
	above, err := ask(ctx, v.client, name, &meta.GetRetention{Volume: v.o.Volume, Ino: up.Ino})
	return err == nil && above.Seconds != own.Seconds, err
}
