package handlers

// The record of losses says what happened then. People act on it now, so it must not name a copy
// that is no longer there, nor call a change without bytes lost data.

import (
	"context"
	"errors"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// conflictCopies looks up the copies that conflicts have left. It remembers their directories.
type conflictCopies struct {
	meta meta.Doer
	dirs map[string]honeyant.Ino
}

func newConflictCopies(d meta.Doer) *conflictCopies {
	return &conflictCopies{meta: d, dirs: map[string]honeyant.Ino{"/": honeyant.RootIno}}
}

// detail returns the Detail of a loss as it stands now. In doubt a copy is still there.
func (cc *conflictCopies) detail(ctx context.Context, l *record.Loss) string {
	what, place, named := strings.Cut(l.Detail, " in /")
	if l.Kind != record.LossConflict || l.Rest || !named {
		return l.Detail
	}
	if _, err := cc.find(ctx, path.Clean("/"+place)); !errors.Is(err, honeyant.NotExist) {
		return l.Detail
	}
	cause, _, _ := strings.Cut(what, ";")
	return cause + "; the late version has since been moved or deleted"
}

func (cc *conflictCopies) find(ctx context.Context, name string) (honeyant.Ino, error) {
	if ino, known := cc.dirs[name]; known {
		return ino, nil
	}
	dir, err := cc.find(ctx, path.Dir(name))
	if err != nil {
		return 0, err
	}
	cc.dirs[path.Dir(name)] = dir
	r, err := meta.Do(ctx, cc.meta, &meta.Lookup{Volume: honeyant.MainVolume, Parent: dir, Name: path.Base(name)})
	if err != nil {
		return 0, err
	}
	return r.Attr.Ino, nil
}

// leftOut reports whether a loss is a late change of a name or an attribute, which had no bytes.
func leftOut(l *record.Loss) bool {
	return l.Bytes == 0 && strings.HasSuffix(l.Detail, " was left out")
}

// leftOutPages bounds what onlyLeftOut reads at each look of the alerts.
const leftOutPages = 8

// onlyLeftOut reports whether all lost writes on record are known to be left out changes. They come
// first in the record.
func onlyLeftOut(ctx context.Context, d meta.Doer) bool {
	var after []byte
	for range leftOutPages {
		page, err := meta.Do(ctx, d, &meta.ListLosses{After: after})
		if err != nil {
			return false
		}
		for i := range page.Losses {
			if l := &page.Losses[i]; l.Kind != record.LossWrite {
				return true
			} else if l.Rest || !leftOut(l) {
				return false
			}
		}
		if len(page.Next) == 0 {
			return true
		}
		after = page.Next
	}
	return false
}

// summarize turns the sum of one kind of losses into what the alerts judge.
func summarize(ctx context.Context, d meta.Doer, sum *record.Loss) alerts.Recorded {
	return alerts.Recorded{Kind: sum.Kind, Count: sum.Count, Last: sum.At.Std(), Newest: knownPath(sum),
		Detail:  newConflictCopies(d).detail(ctx, sum),
		LeftOut: sum.Kind == record.LossWrite && leftOut(sum) && onlyLeftOut(ctx, d)}
}
