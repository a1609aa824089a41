package mounts

import (
	"context"
	"errors"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
)

// Cover prepares a mount of a version 0.1.0 daemon in dir for its upgrade: from now on, calls
// by path wait for the next daemon (fuse.Cover). hold is Options.Hold.
func Cover(ctx context.Context, dir, path string, hold func(context.Context, string) error) error {
	sealed := fuse.Seal(path) // first: the cover would block it
	client, _, err := holder.Connect(dir)
	if err != nil {
		if client, err = holder.Start(ctx, dir, func(ctx context.Context) error { return hold(ctx, dir) }); err != nil {
			return errors.Join(sealed, err)
		}
	}
	defer client.Close()
	if err := client.Leave(); err != nil {
		return errors.Join(sealed, err)
	}
	connection, device, err := fuse.Cover(path)
	if err != nil {
		return errors.Join(sealed, err)
	}
	defer device.Close()
	if err := client.Hold(coverOf+path, connection, device); err != nil {
		return errors.Join(sealed, err, unix.Unmount(path, unix.MNT_DETACH))
	}
	return nil // with the cover, the seal matters only after a reboot
}

// Release ends all mounts that wait for a daemon in dir. Version 0.1.0 cannot resume them.
func Release(dir string) error {
	client, _, err := holder.Connect(dir)
	if err != nil {
		return nil // there is no holder
	}
	return client.End()
}
