package web

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/meta/record"
)

// The page's own trash is for directories outside a colony, and has what version 0.2.0 deleted. See
// record.PageTrashDir.
const (
	itemName   = "/" + record.PageTrashItem
	originName = "/" + record.PageTrashOrigin
)

// CarryTrash has the colony take over what it can of the page's own trash in dir. It returns how
// many deletions are left there.
func CarryTrash(ctx context.Context, dir *served.Dir) (left int, err error) {
	for more := true; ; {
		// No view is open during the daemon's work, since it would prevent an unmount.
		view, err := dir.View(ctx, access.Visitor{})
		if err != nil {
			return 0, err
		}
		ids, err := view.Staging().Names(access.OldTrash)
		view.Close()
		if served.Missing(err) {
			return 0, nil
		} else if err != nil || len(ids) == 0 || !more {
			return len(ids), err
		}
		trash, err := door.OpenTrash(view.Name())
		if err == nil {
			more, err = trash.Carry(ctx)
		}
		if err != nil {
			return len(ids), err
		}
	}
}

func isOwn(id string) bool {
	_, ok := record.PageTrashTime(id)
	return ok
}

func slot(id string) string { return access.OldTrash + "/" + id }

// toTrash moves or links the call's name into the trash.
func (c *call) toTrash(move func(from, to string) error) (id string, err error) {
	id = record.NewPageTrashID(time.Now())
	// Private, since the item leaves the directories that protected it.
	for _, dir := range []string{access.OldTrash, slot(id)} {
		if err := c.staging.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return "", err
		}
	}
	if err = c.staging.Symlink(c.name, slot(id)+originName); err == nil {
		err = move(c.name, slot(id)+itemName)
	}
	if err != nil {
		// Not RemoveAll: a move that timed out may still have happened.
		if _, statErr := c.staging.Lstat(slot(id) + itemName); errors.Is(statErr, fs.ErrNotExist) {
			c.dropSlot(id)
		}
		return "", err
	}
	return id, cmp.Or(c.staging.SyncDir(slot(id)), c.staging.SyncDir(access.OldTrash), c.staging.SyncDir("."))
}

func closeDir(dir *os.File) error { return dir.Chmod(0o700) }

// dropSlot removes what is left without the item. If that fails, it expires.
func (c *call) dropSlot(id string) {
	c.staging.Remove(slot(id) + originName)
	c.staging.Remove(slot(id))
}

// expire removes old deletions and returns the others, oldest first.
func (c *call) expire() ([]string, error) {
	ids, err := c.staging.Names(access.OldTrash)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return slices.DeleteFunc(ids, func(id string) bool {
		deleted, ok := record.PageTrashTime(id)
		return !ok || time.Since(deleted) > record.PageTrashLife && c.staging.RemoveAll(slot(id), c.Step) == nil
	}), err
}

func (c *call) listOwn(filter string) ([]entry, error) {
	ids, err := c.expire()
	if err != nil {
		return nil, err
	}
	entries := []entry{}
	for _, id := range slices.Backward(ids) {
		origin, err := c.staging.Readlink(slot(id) + originName)
		info, statErr := c.staging.Lstat(slot(id) + itemName)
		if err = cmp.Or(err, statErr, c.Step()); err != nil && !served.Missing(err) {
			return nil, err
		}
		if err != nil || !c.ownsSlot(id, origin) || !strings.Contains(strings.ToLower(origin), filter) {
			continue
		}
		deleted, _ := record.PageTrashTime(id)
		entries = append(entries, entry{Name: origin, Folder: info.IsDir(), Size: info.Size(), Time: deleted.UnixMilli(), Expires: deleted.Add(record.PageTrashLife).UnixMilli(), ID: id})
		if len(entries) == maxTrash {
			break
		}
	}
	return entries, nil
}

func (c *call) ownsSlot(id, origin string) bool {
	deleted, _ := record.PageTrashTime(id)
	return c.root.Owns(origin) && c.root.WasOwn(origin, deleted)
}

// origin returns where an item was, if the visitor may write there.
func (c *call) origin(id string) (string, error) {
	origin, err := c.staging.Readlink(slot(id) + originName)
	if err == nil && !c.ownsSlot(id, origin) {
		return "", fs.ErrNotExist
	}
	return origin, err
}

func (c *call) restoreOwn(id string) error {
	origin, err := c.origin(id)
	if err != nil {
		return err
	}
	// Nobody knows any more who could enter the folders that are gone.
	if err := c.root.MkdirAll(path.Dir(origin), closeDir); err != nil {
		return err
	}
	var restored string
	err = c.freeName(origin, func(name string) error {
		restored = name
		return c.staging.RenameNew(slot(id)+itemName, name)
	})
	if err != nil {
		return c.root.MoveError(access.OldTrash, origin, err)
	}
	c.dropSlot(id)
	if err := c.staging.SyncDir(path.Dir(origin)); err != nil {
		return err
	}
	return c.reply(map[string]string{"name": restored})
}

func (c *call) purgeOwn(id string) error {
	if _, err := c.origin(id); err != nil {
		return err
	}
	if err := c.staging.RemoveAll(slot(id), c.Step); err != nil {
		return err
	}
	return c.done()
}
