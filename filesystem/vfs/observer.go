package vfs

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// Observer is a volume with the calls that a front end needs to report changes made elsewhere.
type Observer struct{ *Volume }

// List calls each with the entries of a directory and their type bits, until it returns false.
func (o Observer) List(ctx context.Context, dir honeyant.Ino, each func(name string, ino honeyant.Ino, kind uint32) bool) error {
	d, err := o.OpenDir(ctx, dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Read(ctx, 0, false, func(e meta.DirEntry) bool { return each(e.Name, e.Ino, e.Type) })
}

// Leased reports whether the inode has these attributes, and cannot change without an invalidation.
func (o Observer) Leased(a *honeyant.Attr) bool { return o.AttrLease(a) > 0 }

// EraEnds returns a channel that is closed when the session may have lost its leases. A new session
// invalidates everything instead.
func (o Observer) EraEnds() <-chan struct{} {
	if s, ok := o.link.Current().Meta.(interface{ EraEnds() <-chan struct{} }); ok {
		return s.EraEnds()
	}
	return nil
}

// Alone reports whether no other machine has a file open. It is false in doubt.
func (o Observer) Alone(ctx context.Context, ino honeyant.Ino) bool {
	ctx, cancel := o.o.within(ctx)
	defer cancel()
	return o.state.TakePrivate(ctx, o.link.Current(), ino)
}

// The leader hears of a close a little late, and a request for a lease fails while an earlier one
// is being returned. So UsedElsewhere asks again after each closePause.
const (
	closePause = 250 * time.Millisecond
	closeTries = 4
)

// UsedElsewhere reports whether another machine that answers keeps a file open. It is false if the
// leader tells at none of the tries.
func (o Observer) UsedElsewhere(ctx context.Context, ino honeyant.Ino) bool {
	if !o.link.Current().Exclusive {
		return false // only a grant tells
	}
	ctx, cancel := o.o.within(ctx)
	defer cancel()
	everUsed := false
	for try := 0; ; try++ {
		used, known := o.state.TakeShared(ctx, o.link.Current(), ino)
		if known && !used {
			return false
		}
		everUsed = everUsed || used
		if try == closeTries || wait.For(ctx, closePause) != nil {
			return everUsed
		}
	}
}

// Path returns a directory's path from the volume's root.
func (o Observer) Path(ctx context.Context, dir honeyant.Ino) (string, error) {
	if err := o.Publish(ctx, dir); err != nil { // only the leader knows paths
		return "", err
	}
	r, err := ask(ctx, o.client, "volume.Path", &meta.Path{Volume: o.o.Volume, Ino: dir})
	if err != nil {
		return "", err
	}
	if r.Orphan {
		return "", honeyant.E("volume.Path", honeyant.Stale, "", nil)
	}
	return r.Path, nil
}
