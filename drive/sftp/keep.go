// This file puts a file's version into the trash by making a copy and deleting it. The copy shares
// its data, and the file keeps its inode, hard links and open descriptors. An incomplete copy never
// enters the trash.

package sftp

import (
	"errors"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// afterStep lets tests crash the machine.
var afterStep = func() {}

// copyToTrash puts the present content of f into the trash, under a name in the view's directory.
func copyToTrash(v *access.View, f *os.File, name string) error {
	old, err := os.Open(proc.Self.FD(int(f.Fd()))) // f may be open for writing only
	if err != nil {
		return err
	}
	defer old.Close()
	v = v.Staging()
	prefix := access.KeptPrefix()
	top, aside := prefix+name, prefix+name
	if len(aside) > unix.NAME_MAX {
		top, aside = prefix, prefix+"/"+name
		if err := v.Mkdir(top, 0o700); err != nil {
			return err
		}
		defer v.Rmdir(top)
	}
	if err := copyAside(v, old, aside); err != nil {
		return errors.Join(err, v.DiscardKept(top))
	}
	afterStep()
	if err := v.Remove(aside); err != nil {
		return err
	}
	afterStep()
	return v.SyncDir(".")
}

// copyAside makes a durable copy that needs no room in the quota, as far as door.Stage can help.
func copyAside(v *access.View, old *os.File, name string) error {
	info, err := old.Stat()
	if err != nil {
		return err
	}
	f, err := v.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := door.Stage(f, info.Size()); err != nil {
		return err
	}
	afterStep()
	if _, err := io.Copy(f, io.LimitReader(old, info.Size())); err != nil {
		return err
	}
	if err := access.CopyPermissions(f, old); err != nil {
		return err
	}
	if err := v.Chtimes(name, time.Time{}, info.ModTime()); err != nil {
		return err
	}
	return f.Sync()
}
