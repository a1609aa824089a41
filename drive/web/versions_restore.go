// This file restores a version by copying it, and renames the copy once it is whole and durable.
// The present file goes to the trash or stays beside it. A restored folder never replaces the
// present one, which may have its own quotas, links and users.

package web

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"math"
	"net/http"
	"os"
	"path"
	"slices"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/webdav"
)

// leastRetention is how long the colony's trash must keep a file that a restore replaces.
const leastRetention = 24 * time.Hour

// restored answers a restore. Its names are escaped as in a URL.
type restored struct {
	Path    string `json:"path"`
	Beside  string `json:"beside,omitempty"`  // the replaced file, if no trash has taken it
	Skipped int    `json:"skipped,omitempty"` // symlinks, special files, and hard links in the trash
}

// beforeRestoreStep is called between the changes of a restore. Tests crash there.
var beforeRestoreStep = func() {}

func (h *history) restore(v version) error {
	restore := h.restoreFile
	if v.mode.IsDir() {
		restore = h.restoreFolder
	}
	r, err := restore(v)
	if err != nil {
		return err
	}
	return h.reply(r)
}

// makeParent makes the folders above a name. Nobody knows any more who could enter them.
func (h *history) makeParent(name string) error {
	if err := h.root.MayRemove(name); err != nil {
		return err
	}
	return h.root.MkdirAll(path.Dir(name), closeDir)
}

// A versionStore is where a replaced file goes.
type versionStore int

const (
	keptBeside versionStore = iota
	keptByColony
	keptByPage
)

// storeFor chooses a trash only if that is certain to take the present file and to show it.
func (h *history) storeFor(present fs.FileInfo) versionStore {
	if h.past.Folder == "" {
		return keptByPage
	}
	trash, err := h.openTrash()
	if err != nil || present.Sys().(*syscall.Stat_t).Nlink > 1 { // the trash would keep only the name
		return keptBeside
	}
	h.Pause()
	defer h.Resume()
	if keep, err := trash.Retention(h.r.Context(), h.past.Below(h.name)); err != nil || keep < leastRetention {
		return keptBeside
	}
	return keptByColony
}

// presentFile returns the regular file that has the name, or nil. It makes that file durable, since
// the trash does not keep what was never stored.
func (h *history) presentFile() (fs.FileInfo, error) {
	info, err := h.root.Lstat(h.name)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	f, err := h.root.OpenFile(h.name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if f.Name() != path.Join(h.root.Name(), h.name) { // a symlink has taken a folder's name since
		return nil, nil
	}
	return info, f.Sync()
}

func (h *history) restoreFile(v version) (r restored, err error) {
	if err := h.makeParent(h.name); err != nil {
		return r, err
	}
	release, err := h.dir.Hold(h.r.Context(), h.name)
	if err != nil {
		return r, err
	}
	defer release()
	present, err := h.presentFile()
	if err != nil {
		return r, err
	}
	store, freed := keptBeside, fs.FileInfo(nil)
	if present != nil {
		store = h.storeFor(present)
	}
	if store == keptByColony {
		freed = present
	}
	f, err := served.CreateStaged(h.root, served.Beside(h.name, access.TempPrefix), 0o600)
	if err != nil {
		return r, err
	}
	defer f.Close()
	err = h.copyFile(v, f, freed, func(to, from *os.File) error {
		if present == nil {
			return access.CopyPermissions(to, from)
		}
		return h.staging.Inherit(to, f.Temp, h.name, present)
	})
	if err != nil {
		return r, err
	}
	err = f.Publish(func(whole served.StoreWhole) (err error) {
		if err := h.Step(); err != nil {
			return err
		}
		if present == nil {
			r.Path, err = h.addAs(h.name, whole.Add)
		} else {
			r, err = h.replace(whole, present, store)
		}
		return err
	})
	return r, err
}

// copyFile fills a file with a version. freed is the file whose room in a quota it will get.
func (h *history) copyFile(v version, to *served.StagedFile, freed fs.FileInfo, permit func(to, from *os.File) error) error {
	from, err := v.source.open(v)
	if err != nil {
		return err
	}
	defer from.Close()
	beforeRestoreStep()
	if freed != nil {
		if err := door.Stage(to.File, min(v.size, freed.Size())); err != nil {
			return err
		}
	}
	copied, err := h.Copy(to.File, from, math.MaxInt64)
	if err != nil {
		return err
	}
	if copied != v.size { // a program still writes a file in the page's own trash
		return &webdav.Failure{Status: http.StatusServiceUnavailable, Err: served.ErrChanged}
	}
	beforeRestoreStep()
	if err := permit(to.File, from); err != nil {
		return err
	}
	return h.staging.Chtimes(to.Temp, time.Time{}, v.modified)
}

// copyIntoTree makes a durable copy of a file in a folder that is still hidden.
func (h *history) copyIntoTree(v version, name string) error {
	f, err := served.CreateStaged(h.root, name, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := h.copyFile(v, f, nil, access.CopyPermissions); err != nil {
		return err
	}
	return cmp.Or(f.Keep(), h.Step())
}

// addAs gives a copy its name, with a number if that is taken. It returns the name, escaped.
func (h *history) addAs(name string, add func(name string) error) (string, error) {
	beforeRestoreStep()
	taken := ""
	err := h.freeName(name, func(free string) error {
		taken = free
		return add(free)
	})
	if err != nil {
		return "", err
	}
	beforeRestoreStep()
	return escapeName(taken), nil
}

// replace renames a copy over the present file, which gets a second name first unless the colony
// keeps it. So the name is never missing, and links to the file stay.
func (h *history) replace(whole served.StoreWhole, present fs.FileInfo, store versionStore) (r restored, err error) {
	beforeRestoreStep()
	if now, err := h.root.Lstat(h.name); err != nil || !os.SameFile(present, now) {
		return r, refuse(http.StatusServiceUnavailable, "somebody has just saved or deleted the file; try again")
	}
	switch store {
	case keptByPage:
		_, err = h.toTrash(h.staging.Link)
	case keptBeside:
		err = h.freeName(h.name, func(free string) error {
			r.Beside = escapeName(free)
			return h.root.Link(h.name, free)
		})
		if err == nil {
			err = h.root.SyncDir(path.Dir(h.name))
		}
	}
	if err != nil {
		return r, err
	}
	beforeRestoreStep()
	if err := whole.Replace(h.name); err != nil {
		return r, err
	}
	beforeRestoreStep()
	r.Path = escapeName(h.name)
	return r, nil
}

func (h *history) restoreFolder(folder version) (r restored, err error) {
	var memory access.Share
	defer memory.Release()
	all, skipped, err := h.gather(folder, &memory)
	if err != nil {
		return r, err
	}
	name := h.name
	if !h.root.Owns(name) { // the drive or a user's own folder has no place beside it
		name = path.Join(name, h.topName())
	}
	if err := h.makeParent(name); err != nil {
		return r, err
	}
	work, release, err := h.claimWorkDir(name)
	if err != nil {
		return r, err
	}
	defer release()
	if err := h.copyFolder(folder, all, work+copyName); err != nil {
		return r, err
	}
	r.Skipped = skipped
	r.Path, err = h.addAs(name, func(free string) error { return h.staging.RenameNew(work+copyName, free) })
	if err != nil {
		return r, err
	}
	return r, h.root.SyncDir(path.Dir(name))
}

// The names in the directory in which a folder is copied.
const (
	lockName = "/lock"
	copyName = "/copy"
)

// claimWorkDir returns the hidden directory for a restore to name. It is always the same one, so
// that the next try frees what a crash has left in the quota.
func (h *history) claimWorkDir(name string) (work string, release func(), err error) {
	sum := sha256.Sum256([]byte(path.Base(name)))
	work = path.Join(path.Dir(name), access.TreePrefix+hex.EncodeToString(sum[:16]))
	if err := h.staging.Mkdir(work, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", nil, err
	}
	lock, err := h.staging.OpenFile(work+lockName, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		h.staging.Rmdir(work)
		return "", nil, err
	}
	unlock, lockErr := served.TryLock(lock)
	held, heldErr := lock.Stat()
	named, namedErr := h.staging.Lstat(work + lockName)
	if cmp.Or(lockErr, heldErr, namedErr) != nil || !os.SameFile(held, named) {
		lock.Close()
		return "", nil, refuse(http.StatusLocked, "this folder is being restored already")
	}
	release = func() { // whatever stays, a listing removes after a day
		h.staging.RemoveAll(work+copyName, h.Step)
		h.staging.Remove(work + lockName)
		unlock()
		lock.Close()
		h.staging.Rmdir(work)
		h.root.SyncDir(path.Dir(name))
	}
	// Setting the time tells listings that the directory is in use again.
	err = cmp.Or(h.staging.Chtimes(work, time.Time{}, time.Now()), h.staging.RemoveAll(work+copyName, h.Step))
	if err != nil {
		release()
		return "", nil, err
	}
	return work, release, nil
}

// copyFolder makes a durable copy of a folder, whose contents are all.
func (h *history) copyFolder(folder version, all []version, top string) error {
	if err := h.staging.Mkdir(top, 0o700); err != nil {
		return err
	}
	for _, v := range all {
		var err error
		if name := path.Join(top, h.inside(v.name)); v.mode.IsDir() {
			err = cmp.Or(h.staging.Mkdir(name, 0o700), h.Step())
		} else {
			err = h.copyIntoTree(v, name)
		}
		if err != nil {
			return err
		}
	}
	for _, v := range slices.Backward(all) { // a folder's mode may forbid changes in it
		if v.mode.IsDir() {
			if err := h.finishFolder(v, path.Join(top, h.inside(v.name))); err != nil {
				return err
			}
		}
	}
	return h.finishFolder(folder, top)
}

// finishFolder gives the copy of a folder its permissions and time, and makes its names durable.
func (h *history) finishFolder(v version, name string) error {
	to, err := h.staging.OpenDir(name)
	if err != nil {
		return err
	}
	defer to.Close()
	from, err := v.source.open(v)
	if err != nil {
		return err
	}
	if from != nil {
		defer from.Close()
		err = access.CopyPermissions(to, from)
	} else if err = to.Chown(v.owner, -1); errors.Is(err, fs.ErrPermission) {
		err = nil // either way it stays closed to others: its ACL is not known
	}
	return cmp.Or(err, h.staging.Chtimes(name, time.Time{}, v.modified), h.staging.SyncDir(name), h.Step())
}
