package meta

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

// The kernel checks permissions for programs. Restores and commands work beside it, with these.

// GateOf reads the permissions of an inode.
func GateOf(ctx context.Context, d Doer, v honeyant.VolumeID, ino honeyant.Ino) (acl.Gate, error) {
	r, err := Do(ctx, d, &GetAttr{Volume: v, Ino: ino})
	if err != nil {
		return acl.Gate{}, err
	}
	g := acl.Gate{UID: r.Attr.UID, GID: r.Attr.GID, Mode: r.Attr.Mode & 0o7777}
	x, err := Do(ctx, d, &GetXattr{Volume: v, Ino: ino, Name: record.XattrAccess})
	if err == nil {
		g.ACL = string(x.Value)
	} else if errors.Is(err, honeyant.NoAttr) {
		err = nil
	}
	return g, err
}

// Guard makes a restored directory private if it now lies behind gates that admit more users than
// the old ones did. It goes to the actor if its owner is one of those users.
func Guard(ctx context.Context, d Doer, v honeyant.VolumeID, dir honeyant.Ino, now, old acl.Gates, actor uint32) (closed bool, err error) {
	g, err := GateOf(ctx, d, v, dir)
	if err != nil || now.With(g).Keep(old, actor) {
		return false, err
	}
	if g.Mode &^= 0o077; !now.With(g).Keep(old, actor) {
		g.UID = actor
	}
	_, err = d.Do(ctx, &SetAttr{Volume: v, Ino: dir, Valid: SetMode | SetUID, Mode: g.Mode, UID: g.UID})
	return err == nil, err
}
