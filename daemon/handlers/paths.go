package handlers

import (
	"context"
	"errors"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta"
)

// paths translates between this machine's paths and the volume's.
type paths struct {
	mounts Mounts
}

// find resolves a path from the volume's root, and makes sure that the leader knows it.
func (ps *paths) find(ctx context.Context, at api.PathRequest) (*vfs.Volume, honeyant.Attr, error) {
	rel := at.Path
	if !at.InVolume {
		var err error
		if rel, err = ps.mounts.Locate(path.Clean(at.Path)); err != nil {
			return nil, honeyant.Attr{}, err
		}
	}
	v, err := ps.mounts.Use(ctx)
	if err != nil {
		return nil, honeyant.Attr{}, err
	}
	attr, err := walk(ctx, v, parse.UnescapePath(rel))
	if errors.Is(err, honeyant.NotExist) { // else it names only one part of the path
		err = honeyant.E("", honeyant.NotExist, at.Path, nil)
	}
	if err == nil && meta.ShowsBucket(attr.Ino) {
		err = errLinked(at.Path)
	}
	if err == nil {
		err = v.Publish(ctx, attr.Ino)
	}
	return v, attr, err
}

func errLinked(path string) error {
	return honeyant.E("node.Find", honeyant.Unsupported, path, errors.New("it is in a linked bucket, which the colony does not store; see `honeyant volume links`"))
}

// walk looks a relative path up, name by name; symlinks are not followed.
func walk(ctx context.Context, v *vfs.Volume, rel string) (honeyant.Attr, error) {
	attr, err := v.GetAttr(ctx, honeyant.RootIno)
	for _, name := range strings.Split(rel, "/") {
		if err != nil {
			return attr, err
		}
		if name != "" {
			attr, err = v.Lookup(ctx, attr.Ino, name)
		}
	}
	return attr, err
}

// within splits a path into its mount and the rest. The path need not exist.
func (ps *paths) within(abs string) (root, rel string, err error) {
	abs = path.Clean(abs)
	rel, err = ps.mounts.Locate(abs)
	if err != nil {
		return "", "", err
	}
	return strings.TrimSuffix(strings.TrimSuffix(abs, rel), "/"), rel, nil
}

// anyMount returns a local mount point for showing paths, or "".
func (ps *paths) anyMount() string {
	for _, m := range ps.mounts.Status() {
		if root, rel, err := ps.within(m.Path); err == nil && rel == "" {
			return root
		}
	}
	return ""
}

// flushLocal sends this machine's changes to the leader, so that a command sees them.
func (ps *paths) flushLocal(ctx context.Context) error {
	if v := ps.mounts.Current(); v != nil {
		return v.Drain(ctx)
	}
	return nil
}
