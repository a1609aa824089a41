// This file marks a private directory with its use. Unlike a definition, the mark follows a rename,
// a snapshot and `cp -a`. A mark only hides files, and only a person removes it.

package spec

import (
	"errors"
	"io/fs"
	"path"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// MarkAttribute is the extended attribute that has the mark.
const MarkAttribute = "user.honeyant.private"

const (
	phpMark     = "php"
	driveMark   = "drive"
	serviceMark = "service"
)

func markOf(u Use) string {
	switch {
	case u.IsService():
		return serviceMark
	case u.HasLogins(): // one without a login may have users' folders too
		return driveMark
	}
	return phpMark
}

// ReadMark returns what a directory is or was used for. Without a mark, that is ForPages.
func ReadMark(dir string) (Use, error) {
	var value [64]byte
	for {
		n, err := unix.Getxattr(dir, MarkAttribute, value[:])
		switch {
		case err == unix.EINTR:
			continue
		case err == unix.ENODATA, err == unix.ENOTSUP, err == unix.EACCES:
			return ForPages, nil
		case err != nil && err != unix.ERANGE:
			return ForPages, &fs.PathError{Op: "getxattr", Path: dir, Err: err}
		case err == nil && string(value[:n]) == phpMark:
			return ForPHP, nil
		case err == nil && string(value[:n]) == serviceMark:
			return ForJob, nil
		}
		return ForDrive, nil // also for a later version's
	}
}

// Mark keeps sites out of the claim's directory, whose path must be this machine's.
func (c Claim) Mark() error {
	if c.Use == ForPages {
		return nil
	}
	was, err := ReadMark(c.Dir)
	if err != nil || was != ForPages && markOf(was) == markOf(c.Use) {
		return err
	}
	for err = unix.EINTR; errors.Is(err, unix.EINTR); {
		err = unix.Setxattr(c.Dir, MarkAttribute, []byte(markOf(c.Use)), 0)
	}
	if err != nil {
		return &fs.PathError{Op: "setxattr", Path: c.Dir, Err: err}
	}
	return nil
}

// CheckMark refuses static files whose directory is or was a drive's or a service's. The site has
// this machine's paths.
func (s Site) CheckMark() error {
	if s.Root == "" {
		return nil
	}
	use, _ := ReadMark(s.Root) // the gateway looks at each request
	if own := s.Claims()[0]; own.GivesAway(use) {
		return errors.New(path.Clean(s.Root) + " has the files of " + use.String() +
			". Serve a subdirectory, or publish them all with --expose others")
	}
	return nil
}

// RenewMark is for a claim that is about to end, whose directory may have been replaced since a
// gateway marked it. It follows no symlink below mount, and leaves a mark that is there.
func (c Claim) RenewMark(mount string) error {
	top, err := filepath.EvalSymlinks(mount)
	if err != nil {
		return err
	}
	c.Dir = filepath.Join(top, c.Dir)
	actual, err := filepath.EvalSymlinks(c.Dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && actual != c.Dir {
		return nil
	}
	if was, err := ReadMark(c.Dir); err != nil || was != ForPages {
		return err
	}
	return c.Mark()
}
