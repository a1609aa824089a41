// Earlier states lie in three places: snapshots, the colony's trash, and the page's own trash. A
// version's ID comes from the client, so it only chooses among the states of the call's name, and
// each request judges that state anew.

package web

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	snapshotsAbreast = 8    // each takes several round trips to the leader
	maxOwnVersions   = 1000 // from the page's own trash
)

// snapshotsAtOnce are searched for one page of versions. Tests set fewer.
var snapshotsAtOnce = 100

// findVersion takes "snapshot:NUMBER:NAME", "trash:NUMBER", or an ID of the page's own trash.
func (h *history) findVersion(id string) (version, error) {
	if isOwn(id) {
		dir, err := h.openOwnTrash()
		if err != nil {
			return version{}, err
		}
		return h.inSlot(dir, id)
	}
	parts := append(strings.SplitN(id, ":", 3), "", "")
	number, err := strconv.ParseUint(parts[1], 10, 64)
	switch {
	case err != nil, number == 0:
	case parts[0] == "snapshot":
		v, dir, err := h.inSnapshot(access.Snapshot{Name: parts[2], Number: number})
		h.keepOpen(dir)
		return v, err
	case parts[0] == "trash":
		return h.findDeleted(number)
	}
	return version{}, fs.ErrNotExist
}

func (h *history) keepOpen(f *os.File) {
	if f != nil {
		h.opened = append(h.opened, f)
	}
}

func describe(name string, info fs.FileInfo) version {
	s := info.Sys().(*syscall.Stat_t)
	return version{name: name, mode: info.Mode(), size: info.Size(), modified: info.ModTime(), ino: s.Ino, changed: s.Ctim.Nano()}
}

// keptTree is a tree that lies whole in a snapshot or in the page's own trash.
type keptTree struct {
	dir      *os.File
	path     func(name string) string // from dir
	describe func(name string, info fs.FileInfo) version
}

func (t *keptTree) find(name string) (version, error) {
	f, err := access.OpenBeneath(t.dir, t.path(name), unix.O_PATH)
	if err != nil {
		return version{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return version{}, err
	}
	return t.describe(name, info), nil
}

func (t *keptTree) open(v version) (*os.File, error) {
	return access.OpenBeneath(t.dir, t.path(v.name), os.O_RDONLY|unix.O_NONBLOCK)
}

func (t *keptTree) contents(folder version, do func(version) error) error {
	dir, err := t.open(folder)
	if err != nil {
		return err
	}
	defer dir.Close()
	for {
		names, err := dir.Readdirnames(100)
		if err == io.EOF {
			return nil
		}
		for i := 0; i < len(names) && err == nil; i++ {
			var v version
			if v, err = t.find(path.Join(folder.name, names[i])); err == nil {
				err = do(v)
			}
		}
		if err != nil {
			return err
		}
	}
}

// inSnapshot returns the name's version in a snapshot, and a directory that must stay open for it.
func (h *history) inSnapshot(s access.Snapshot) (version, *os.File, error) {
	frozen, err := h.past.OpenSnapshot(s, h.name)
	if err != nil {
		return version{}, nil, err
	}
	id := fmt.Sprintf("snapshot:%d:%s", s.Number, s.Name)
	t := &keptTree{dir: frozen.Dir, path: h.past.Below}
	t.describe = func(name string, info fs.FileInfo) version {
		v := describe(name, info)
		v.id, v.ino, v.kept, v.snapshot, v.source = id, frozen.Original(info), frozen.Began, s.Name, t
		return v
	}
	v, err := t.find(h.name)
	return v, frozen.Dir, err
}

// inSnapshots searches the newest snapshots with a number below before, if that is not 0. next is
// the value of before for the following ones, or "".
func (h *history) inSnapshots(before uint64) (found []version, next string, err error) {
	all, err := h.past.Snapshots()
	if err != nil {
		return nil, "", err
	}
	all = slices.DeleteFunc(all, func(s access.Snapshot) bool { return before != 0 && s.Number >= before })
	if len(all) > snapshotsAtOnce {
		all = all[:snapshotsAtOnce]
		next = strconv.FormatUint(all[len(all)-1].Number, 10)
	}
	found, dirs := make([]version, len(all)), make([]*os.File, len(all))
	var group errgroup.Group
	group.SetLimit(snapshotsAbreast)
	for i := 0; i < len(all) && err == nil; i++ {
		group.Go(func() (err error) {
			found[i], dirs[i], err = h.inSnapshot(all[i])
			if served.Missing(err) || errors.Is(err, unix.ESTALE) || errors.Is(err, fs.ErrPermission) {
				return nil // it was not there, the snapshot is being removed, or a mode forbids it
			}
			return err
		})
		err = h.Step()
	}
	err = errors.Join(err, group.Wait())
	for _, dir := range dirs {
		h.keepOpen(dir)
	}
	return slices.DeleteFunc(found, func(v version) bool { return v.id == "" }), next, err
}

func (h *history) openOwnTrash() (*os.File, error) {
	dir, err := h.staging.OpenDir(access.OldTrash)
	h.keepOpen(dir)
	return dir, err
}

// inOwnTrash returns the name's versions in the page's own trash, the newest first.
func (h *history) inOwnTrash() (found []version, _ error) {
	dir, err := h.openOwnTrash()
	if served.Missing(err) || errors.Is(err, fs.ErrPermission) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	ids, err := dir.Readdirnames(-1)
	slices.Sort(ids)
	for i := len(ids) - 1; i >= 0 && err == nil && len(found) < maxOwnVersions; i-- {
		switch v, slotErr := h.inSlot(dir, ids[i]); {
		case slotErr == nil:
			found = append(found, v)
		case !served.Missing(slotErr) && !errors.Is(slotErr, fs.ErrPermission):
			return nil, slotErr
		}
		err = h.Step()
	}
	return found, err
}

// inSlot returns the name's version in one deletion: of the name itself, or of a folder above it.
func (h *history) inSlot(trash *os.File, id string) (version, error) {
	deleted, ok := record.PageTrashTime(id)
	if !ok || time.Since(deleted) > record.PageTrashLife {
		return version{}, fs.ErrNotExist
	}
	origin, err := h.origin(id)
	if err != nil {
		return version{}, err
	}
	if !strings.HasPrefix(h.name+"/", origin+"/") {
		return version{}, fs.ErrNotExist
	}
	t := &keptTree{dir: trash, path: func(name string) string { return id + itemName + strings.TrimPrefix(name, origin) }}
	t.describe = func(name string, info fs.FileInfo) version {
		v := describe(name, info)
		v.id, v.kept, v.source = id, deleted, t
		return v
	}
	return t.find(h.name)
}

// openTrash returns the colony's trash of the visitor's folder.
func (h *history) openTrash() (*door.Trash, error) {
	if !h.past.HasVolume() {
		return nil, door.ErrNoTrash
	}
	return door.OpenTrash(h.past.Folder)
}

func (h *history) askTrash(name string, q record.TrashQuery) (record.TrashPage, error) {
	trash, err := h.openTrash()
	if err != nil {
		return record.TrashPage{}, err
	}
	q.Name = h.past.Below(name)
	h.Pause() // the daemon's calls have deadlines of their own
	defer h.Resume()
	page, err := trash.History(h.r.Context(), q)
	if errors.Is(err, fs.ErrPermission) && !q.Contents { // the gateway is not the daemon's user
		err = door.ErrNoTrash
	}
	page.Entries = slices.DeleteFunc(page.Entries, func(e record.TrashedVersion) bool { return !h.root.WasOwn(name, time.UnixMilli(e.Deleted)) })
	return page, err
}

// inTrash returns the name's newest versions in the colony's trash. whole is false if the trash
// does not answer, or is still sorting them in.
func (h *history) inTrash() (found []version, whole bool) {
	page, err := h.askTrash(h.name, record.TrashQuery{})
	for _, e := range page.Entries {
		found = append(found, h.deletedVersion(h.name, e))
	}
	return found, err == nil && !page.Behind || errors.Is(err, door.ErrNoTrash)
}

func (h *history) findDeleted(id uint64) (version, error) {
	page, err := h.askTrash(h.name, record.TrashQuery{ID: id})
	switch {
	case errors.Is(err, door.ErrNoTrash), err == nil && len(page.Entries) == 0:
		return version{}, fs.ErrNotExist
	case err != nil:
		return version{}, err
	}
	return h.deletedVersion(h.name, page.Entries[0]), nil
}

// trashEntry is an entry of the colony's trash.
type trashEntry struct {
	history *history
	id      uint64
	place   string
}

func (h *history) deletedVersion(name string, e record.TrashedVersion) version {
	mode := fs.FileMode(0o644) // for a ZIP file; a copy gets the mode of the file itself
	if e.Dir {
		mode = fs.ModeDir | 0o755
	} else if e.Place == "" {
		mode = fs.ModeIrregular
	}
	return version{
		id: fmt.Sprint("trash:", e.ID), name: name, mode: mode, size: e.Size, modified: time.Unix(e.Seconds, e.Nanoseconds), ino: e.Ino,
		owner: int(e.UID), kept: time.UnixMilli(e.Deleted), source: &trashEntry{h, e.ID, e.Place},
	}
}

func (t *trashEntry) open(v version) (*os.File, error) {
	if v.mode.IsDir() {
		return nil, nil
	}
	return t.history.past.OpenDeleted(t.place, v.ino)
}

func (t *trashEntry) contents(folder version, do func(version) error) error {
	for q := (record.TrashQuery{ID: t.id, Contents: true}); ; {
		page, err := t.history.askTrash(folder.name, q)
		if page.Behind {
			return refuse(http.StatusServiceUnavailable, "the trash is still sorting this deletion in; try again in a minute")
		}
		for i := 0; i < len(page.Entries) && err == nil; i++ {
			e := page.Entries[i]
			err = do(t.history.deletedVersion(path.Join(folder.name, e.Name), e))
		}
		if err != nil || page.Next == 0 {
			return err
		}
		q.Before = page.Next
	}
}
