package access

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// QuotaError is EDQUOT with the quota that refused.
type QuotaError struct {
	Dir string // below the served directory; "/" also for a quota further up
}

func (e *QuotaError) Error() string { return "the quota of " + e.Dir + " has no room for this" }

// Unwrap returns EDQUOT.
func (e *QuotaError) Unwrap() error { return unix.EDQUOT }

// QuotaError turns the EDQUOT of a write to name into a *QuotaError. Other errors pass.
func (v *View) QuotaError(name string, err error) error {
	if !errors.Is(err, unix.EDQUOT) {
		return err
	}
	dir, _ := v.Quota(name)
	return &QuotaError{dir}
}

// Quota finds the directory above name whose quota has the least room. statfs shows that quota's
// limits, so it is where they begin. Without one below the served directory it returns "/", false.
func (v *View) Quota(name string) (dir string, ok bool) {
	w := &walk{View: v, need: pass}
	w.run("statfs", name, func(place) error { return nil }) // as far as the path exists
	here, err := statfs(w.reached)
	for dir := w.reached; err == nil && dir != v.top && within(dir, v.top); dir = path.Dir(dir) {
		var above unix.Statfs_t
		above, err = statfs(path.Dir(dir))
		if noFiles := here.Ffree == 0; err == nil && above.Fsid == here.Fsid && (noFiles && above.Files != here.Files || !noFiles && above.Blocks != here.Blocks) {
			rest, _ := below(dir, v.top)
			return "/" + rest, true
		}
	}
	return "/", false
}

func statfs(dir string) (s unix.Statfs_t, err error) {
	err = fsutil.RetryEINTR(func() error { return unix.Statfs(dir, &s) })
	return s, err
}

// worthAsking is the least size for which CheckRoom asks.
const worthAsking = 1 << 20

// CheckRoom fails with EDQUOT or ENOSPC if size bytes will not fit into the empty file f, so that
// nobody uploads for an hour to learn it. staged is what door.Stage was told. A crash in it may
// leave f as a hole of size bytes, so whoever resumes f must ask Received for its length.
func (v *View) CheckRoom(f *os.File, size, staged int64) error {
	var s unix.Statfs_t
	if size < worthAsking || unix.Fstatfs(int(f.Fd()), &s) != nil || uint64(size) <= s.Bavail*uint64(s.Frsize) {
		return nil
	}
	// statfs does not tell a quota from the disks. A hole needs room only in the quota.
	if err := f.Truncate(size); errors.Is(err, unix.EDQUOT) {
		return err
	}
	// The sync keeps a crash from leaving the hole behind the first bytes.
	if err := cmp.Or(f.Truncate(0), f.Sync()); err != nil {
		return err
	}
	if top, err := statfs(v.top); err == nil && top.Fsid == s.Fsid && top.Blocks != s.Blocks {
		s, staged = top, 0
	}
	if size > staged && uint64(size-staged) > s.Bavail*uint64(s.Frsize) {
		return &fs.PathError{Op: "write", Path: f.Name(), Err: unix.ENOSPC}
	}
	return nil
}

// Received returns how many of an upload's size bytes f has, and seeks there. It empties a file
// that may be CheckRoom's hole: one of the full size that begins with worthAsking zeros. It reads
// them, since not every file system reports holes.
func Received(f *os.File, size int64) (int64, error) {
	length, err := f.Seek(0, io.SeekEnd)
	if err != nil || length != size || size < worthAsking {
		return length, err
	}
	head := make([]byte, worthAsking)
	if _, err := f.ReadAt(head, 0); err != nil {
		return 0, err
	}
	if bytes.Count(head, []byte{0}) < len(head) {
		return length, nil
	}
	if err := cmp.Or(f.Truncate(0), f.Sync()); err != nil {
		return 0, err
	}
	return f.Seek(0, io.SeekStart)
}

// giveQuota gives a private folder the default quota of the directory above it, if there is one.
func (v *View) giveQuota(name string) error {
	above, err := v.OpenFile(path.Dir(name), unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer above.Close()
	limits, err := door.DefaultQuota(above)
	if err != nil || limits.Bytes == 0 && limits.Files == 0 {
		return err
	}
	folder, err := v.OpenDir(name)
	if err != nil {
		return err
	}
	defer folder.Close()
	if folder.Name() != path.Join(above.Name(), path.Base(name)) || folder.Name() == above.Name() {
		return nil // a symlink must not lead the quota to another directory
	}
	return door.GiveQuota(folder, limits)
}
