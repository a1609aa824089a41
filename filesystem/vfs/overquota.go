package vfs

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
)

// overQuota handles an operation that failed with the kind Quota. It reserves credit, or waits for
// other machines to return theirs, and retries.
func (v *Volume) overQuota(ctx context.Context, s *session.Session, op meta.Op, err error) (r meta.Reply, _ error) {
	var short *meta.NeedCredit
	for insisted := false; honeyant.KindOf(err) == honeyant.Quota; {
		if errors.As(err, &short) {
			if err := v.quota.reserveQuota(ctx, short.Quota, short.Need); err != nil {
				return nil, err
			}
			r, err = v.state.Do(ctx, s, op)
			continue
		}
		ino := chargedBy(op)
		if ino == 0 || insisted {
			break
		}
		a, e := v.inodes.getAttr(ctx, ino)
		if e != nil || a.Quota == 0 {
			break
		}
		insisted = true
		err = v.quota.insist(ctx, a.Quota, nil, func() (err error) {
			r, err = v.state.Do(ctx, s, op)
			return err
		})
	}
	return r, err
}

// chargedBy returns an inode whose quota the operation is charged to, or 0.
func chargedBy(op meta.Op) honeyant.Ino {
	switch op := op.(type) {
	case *meta.Rename:
		return op.NewParent
	case *meta.Link:
		return op.Parent
	case *meta.Clone:
		return op.Dst
	}
	return metacache.InodeOf(op)
}
