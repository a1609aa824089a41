// This file stores an upload under a hidden name, and renames it when it is complete. WebDAV, the
// page, S3, collecting links and restores all use it. No crash leaves a partial file under a
// visible name, or undoes a Publish or Checkpoint that has returned nil.

package served

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// ErrBusy means that another request writes the file, or has just ended it.
var ErrBusy = errors.New("another request is at work on this upload; try again")

// StagedFile is a file under its hidden name.
type StagedFile struct {
	*os.File
	Temp string // that name, in the view

	// SyncDir makes a directory's names durable. A door that prunes directories sets its own.
	SyncDir func(name string) error

	view   *access.View
	unlock func() // nil unless it can be resumed
	stays  bool   // Close leaves Temp alone
	change Change
}

func open(view *access.View, temp string, flags int, perm fs.FileMode) (*StagedFile, error) {
	view = view.Staging()
	f, err := view.OpenFile(temp, flags, perm)
	if err != nil {
		return nil, err
	}
	door.Yield(f)
	return &StagedFile{File: f, Temp: temp, SyncDir: view.SyncDir, view: view}, nil
}

// CreateStaged begins a file that one request writes. Close removes it, unless it was published or
// kept.
func CreateStaged(view *access.View, temp string, perm fs.FileMode) (*StagedFile, error) {
	var change Change
	if renamesLazily(temp) {
		change = BeginChange()
	}
	f, err := open(view, temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm) // so it bypasses a mount's page cache
	if err != nil {
		change.End()
		return nil, err
	}
	f.change = change
	return f, nil
}

// ResumeStaged opens and locks a file that outlives its requests. flags are those of os.OpenFile.
func ResumeStaged(view *access.View, temp string, flags int, perm fs.FileMode) (*StagedFile, error) {
	f, err := open(view, temp, flags, perm)
	if err != nil {
		return nil, err
	}
	f.stays = true
	f.unlock, err = TryLock(f.File)
	if err == nil {
		return f, nil
	}
	f.File.Close()
	if errors.Is(err, syscall.EWOULDBLOCK) { // a request whose connection broke may still wait
		return nil, ErrBusy
	}
	return nil, err
}

// CheckName fails with ErrBusy if the hidden name no longer leads to this file.
func (f *StagedFile) CheckName() error {
	written, err := f.Stat()
	if err != nil {
		return err
	}
	named, err := f.view.Lstat(f.Temp)
	if err != nil || !os.SameFile(written, named) {
		return ErrBusy
	}
	return nil
}

// SetModTime sets the file's mtime. It needs no lookup of the hidden name.
func (f *StagedFile) SetModTime(mtime time.Time) error {
	times := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, unix.NsecToTimespec(mtime.UnixNano())}
	return Call("chtimes", f.Temp, func() error { return unix.UtimesNano(proc.Self.FD(int(f.Fd())), times) })
}

// Keep makes the bytes durable, and leaves the file where it is. The caller syncs its directory.
func (f *StagedFile) Keep() error {
	f.stays = true
	return f.Sync()
}

// Checkpoint makes the bytes so far and their hidden name durable, for a later Resume.
func (f *StagedFile) Checkpoint() error {
	if err := f.Keep(); err != nil {
		return err
	}
	return f.SyncDir(path.Dir(f.Temp))
}

// Publish makes the file durable, lets name give it a name in its directory, and makes that
// durable. The first step can take long, so name is the place for a door's last checks.
func (f *StagedFile) Publish(name func(StoreWhole) error) error {
	ordered, err := f.storeBytes()
	if err != nil {
		return err
	}
	if f.unlock != nil { // after a cancel, another upload may have the same hidden name
		if err := f.CheckName(); err != nil {
			return err
		}
	}
	if err := name(StoreWhole{f}); err != nil {
		return err
	}
	if ordered {
		f.change.Gather()
	}
	if renamesLazily(f.Temp) {
		err = f.Sync() // fails if the colony has refused the rename
		f.stays = err == nil
	}
	if err != nil || ordered {
		return err
	}
	return f.SyncDir(path.Dir(f.Temp))
}

func renamesLazily(temp string) bool { return strings.HasPrefix(path.Base(temp), door.PutPrefix) }

// storeBytes reports whether a colony will commit the bytes together with the rename.
func (f *StagedFile) storeBytes() (ordered bool, err error) {
	if renamesLazily(f.Temp) {
		ordered, err = door.Upload(f.File)
	}
	if ordered || err != nil {
		return ordered, err
	}
	f.change.End()
	return false, f.Sync()
}

// Close ends the request's use of the file.
func (f *StagedFile) Close() error {
	f.change.End()
	if f.unlock != nil {
		f.unlock()
	}
	if !f.stays {
		f.view.Remove(f.Temp) // if it stays, a listing removes it later
	}
	return f.File.Close()
}

// StoreWhole is a file whose bytes no name can overtake. Only Publish makes one.
type StoreWhole struct{ file *StagedFile }

// Replace gives it a name, whether or not that is taken.
func (w StoreWhole) Replace(name string) error { return w.move(w.file.view.Rename, name) }

// Add gives it a name that is free, or fails with fs.ErrExist.
func (w StoreWhole) Add(name string) error { return w.move(w.file.view.RenameNew, name) }

// Link is Add by a hard link, which also works on NFS.
func (w StoreWhole) Link(name string) error { return w.file.view.Link(w.file.Temp, name) }

func (w StoreWhole) move(rename func(from, to string) error, name string) error {
	if err := rename(w.file.Temp, name); err != nil {
		return err
	}
	w.file.stays = true
	return nil
}
