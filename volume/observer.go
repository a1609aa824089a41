package volume

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/wait"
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

// UsedElsewhere reports whether another machine that answers keeps a file open. It is false in
// doubt. It asks twice, because the leader hears of a close a little late.
func (o Observer) UsedElsewhere(ctx context.Context, ino honeyant.Ino) bool {
	ctx, cancel := o.o.within(ctx)
	defer cancel()
	o.state.AskAgainIfShared(ino)
	if !o.state.TakeShared(ctx, o.link.Current(), ino) || wait.For(ctx, o.o.FlushInterval) != nil {
		return false
	}
	o.state.AskAgainIfShared(ino)
	return o.state.TakeShared(ctx, o.link.Current(), ino)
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
