package handlers

import (
	"context"
	"errors"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
)

// callerKey keeps an ordinary user in the context of a command.
type callerKey struct{}

// caller returns the ordinary user who runs a command, or nil for the daemon's user.
func caller(ctx context.Context) *acl.Caller {
	who, _ := ctx.Value(callerKey{}).(*acl.Caller)
	return who
}

// access keeps ordinary users from learning of paths that are closed to them.
type access struct {
	meta  meta.Doer // wherever the leader is
	paths *paths
}

// reach refuses a path of the volume that the caller could not stat for lack of permission.
func (ac *access) reach(ctx context.Context, rel string) error { return ac.pass(ctx, rel, acl.Search) }

// pass refuses a path unless each existing directory above it gives the caller these permissions.
func (ac *access) pass(ctx context.Context, rel string, want uint16) error {
	who, dir := caller(ctx), honeyant.RootIno
	if who == nil {
		return nil
	}
	for name := range strings.FieldsFuncSeq(path.Clean("/"+parse.UnescapePath(rel)), func(r rune) bool { return r == '/' }) {
		g, err := meta.GateOf(ctx, ac.meta, honeyant.MainVolume, dir)
		if err != nil {
			return err
		}
		if !g.Allows(*who, want) {
			return honeyant.E("", honeyant.Permission, "", errors.New("a directory on its path is closed to you; run it with sudo"))
		}
		e, err := meta.Do(ctx, ac.meta, &meta.Lookup{Volume: honeyant.MainVolume, Parent: dir, Name: name})
		if errors.Is(err, honeyant.NotExist) || err == nil && (!e.Attr.IsDir() || meta.ShowsBucket(e.Attr.Ino)) {
			return nil // no command looks below these
		} else if err != nil {
			return err
		}
		dir = e.Attr.Ino
	}
	return nil
}

// reachLocal is reach for a path of this machine.
func (ac *access) reachLocal(ctx context.Context, at string) error {
	_, rel, err := ac.paths.within(at)
	if err != nil {
		return err
	}
	return ac.reach(ctx, rel)
}
