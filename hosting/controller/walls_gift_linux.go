// This file gives a tree to a new user while a hacked page may still be changing it. It follows no
// symlink and skips files with a hard link elsewhere, so nothing outside the tree changes its
// owner.

package controller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/fsutil"
)

type owner struct{ UID, GID uint32 }

// Gift is a tree that goes to a user.
type Gift struct {
	top    *os.File
	id     uint32
	device uint64
	was    former
	linked map[uint64]uint64
}

// former is what Undo brings back.
type former struct {
	Top    owner            `json:"top"`
	Mode   uint32           `json:"mode"`
	Owners map[uint64]owner `json:"owners"` // by inode
}

// NewGift changes nothing yet.
func NewGift(top *os.File, id uint32) (*Gift, error) {
	var st unix.Stat_t
	err := fsutil.RetryEINTR(func() error { return unix.Fstat(int(top.Fd()), &st) })
	was := former{Top: owner{st.Uid, st.Gid}, Mode: st.Mode & 0o7777, Owners: map[uint64]owner{}}
	return &Gift{top: top, id: id, device: uint64(st.Dev), was: was}, err
}

// Note writes the present owners to a file, durably, so that any machine can undo the gift.
func (g *Gift) Note(ctx context.Context, file string) error {
	err := g.walk(ctx, g.top, ".", func(st *unix.Stat_t) owner {
		now := owner{st.Uid, st.Gid}
		if now != (owner{g.id, g.id}) {
			g.was.Owners[st.Ino] = now
		}
		return now
	})
	if err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_TRUNC|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := json.NewEncoder(f).Encode(g.was); err != nil {
		return err
	}
	return errors.Join(f.Sync(), config.SyncDir(filepath.Dir(file)))
}

// Recall reads what Note has written.
func (g *Gift) Recall(file string) error {
	f, err := os.OpenFile(file, os.O_RDONLY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return json.NewDecoder(f).Decode(&g.was)
}

// Give changes the owners and closes the tree, durably. It may be repeated.
func (g *Gift) Give(ctx context.Context) error {
	g.linked = map[uint64]uint64{}
	to := owner{g.id, g.id}
	err := g.walk(ctx, g.top, ".", func(st *unix.Stat_t) owner {
		now := owner{st.Uid, st.Gid}
		if st.Mode&unix.S_IFMT != unix.S_IFDIR && now != to {
			g.linked[st.Ino]++
			if g.linked[st.Ino] < uint64(st.Nlink) {
				return now
			}
			delete(g.linked, st.Ino)
		}
		return to
	})
	if err != nil {
		return err
	}
	return g.setMode(WallMode)
}

// Left counts the files that kept their owner, because they have a name outside the tree.
func (g *Gift) Left() int { return len(g.linked) }

// Undo brings the noted owners and mode back. What is new goes to the former owner of the top.
func (g *Gift) Undo(ctx context.Context) error {
	err := g.walk(ctx, g.top, ".", func(st *unix.Stat_t) owner {
		then, known := g.was.Owners[st.Ino]
		switch {
		case known:
			return then
		case st.Uid == g.id && g.was.Top.UID != g.id:
			return g.was.Top
		}
		return owner{st.Uid, st.Gid}
	})
	return errors.Join(err, g.setMode(g.was.Mode))
}

func (g *Gift) setMode(mode uint32) error {
	var now unix.Stat_t
	err := fsutil.RetryEINTR(func() error { return unix.Fstat(int(g.top.Fd()), &now) })
	if err == nil && now.Mode&0o7777 != mode {
		err = fsutil.RetryEINTR(func() error { return unix.Fchmod(int(g.top.Fd()), mode) })
	}
	return errors.Join(err, g.top.Sync())
}

// walk gives a directory away after its contents, so the old user keeps the way in for longest.
func (g *Gift) walk(ctx context.Context, parent *os.File, name string, choose func(*unix.Stat_t) owner) error {
	if name == "volumes" && filepath.Base(parent.Name()) == ".service" { // containers have their own users
		return nil
	}
	f, err := openAt(parent, name, unix.O_PATH)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	var st unix.Stat_t
	err = fsutil.RetryEINTR(func() error { return unix.Fstat(int(f.Fd()), &st) })
	if err != nil || uint64(st.Dev) != g.device {
		return unlessGone(f, err)
	}
	if st.Mode&unix.S_IFMT == unix.S_IFDIR {
		names, err := namesIn(f)
		for i := 0; i < len(names) && err == nil; i++ {
			err = g.walk(ctx, f, names[i], choose)
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	to := choose(&st)
	if to == (owner{st.Uid, st.Gid}) || ctx.Err() != nil {
		return ctx.Err()
	}
	return unlessGone(f, fsutil.RetryEINTR(func() error { return unix.Fchownat(int(f.Fd()), "", int(to.UID), int(to.GID), unix.AT_EMPTY_PATH) }))
}

func unlessGone(f *os.File, err error) error {
	if err == nil || err == unix.ENOENT || err == unix.ESTALE {
		return nil
	}
	return fmt.Errorf("cannot change the owner of %s: %w", f.Name(), err)
}

func namesIn(dir *os.File) ([]string, error) {
	f, err := openAt(dir, ".", unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Readdirnames(0)
}

func openAt(parent *os.File, name string, flags int) (*os.File, error) {
	var fd int
	err := fsutil.RetryEINTR(func() (err error) {
		fd, err = unix.Openat(int(parent.Fd()), name, flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		return err
	})
	path := filepath.Join(parent.Name(), name)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(fd), path), nil
}
