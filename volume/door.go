package volume

import (
	"context"
	"os"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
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
	case name != record.XattrConfigured:
		return nil, false, nil
	}
	if ok, err = v.configured(ctx, ino); err == nil && !ok {
		err = honeyant.E("volume.GetXattr", honeyant.NoAttr, name, nil)
	}
	return []byte("1"), true, err
}

// configured reports whether a directory has a policy, a quota or a trash time of its own. It uses
// only calls that older leaders know too.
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
	if honeyant.KindOf(err) == honeyant.Unsupported { // the first release has no trash
		return false, nil
	} else if err != nil {
		return false, err
	}
	above, err := ask(ctx, v.client, name, &meta.GetRetention{Volume: v.o.Volume, Ino: up.Ino})
	return err == nil && above.Seconds != own.Seconds, err
}
