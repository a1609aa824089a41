package s3

import (
	"errors"
	"os"

	"github.com/rclone/gofakes3"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	smallAttributes = 3900 // ext4 has 4 KiB for all attributes of a file
	maxAttribute    = 64 << 10
)

// attribute returns an extended attribute of f, or of the entry name if f is its directory. It is
// nil if there is none.
func attribute(f *os.File, name, key string) ([]byte, error) {
	for size := smallAttributes; ; size = maxAttribute {
		buf, n := make([]byte, size), 0
		err := served.Call("getxattr", f.Name(), func() (err error) {
			if name == "" {
				n, err = unix.Fgetxattr(int(f.Fd()), key, buf)
			} else { // lists need not open each file
				n, err = unix.Lgetxattr(proc.Self.FD(int(f.Fd()))+"/"+name, key, buf)
			}
			return err
		})
		switch {
		case err == nil:
			return buf[:n], nil
		case errors.Is(err, unix.ENODATA), errors.Is(err, unix.ENOTSUP):
			return nil, nil
		case !errors.Is(err, unix.ERANGE) || size == maxAttribute:
			return nil, err
		}
	}
}

// setAttribute removes the attribute if value is nil.
func setAttribute(f *os.File, key string, value []byte) error {
	err := served.Call("setxattr", f.Name(), func() error {
		if value == nil {
			return unix.Fremovexattr(int(f.Fd()), key)
		}
		return unix.Fsetxattr(int(f.Fd()), key, value, 0)
	})
	switch {
	case errors.Is(err, unix.ENODATA):
		return nil
	case errors.Is(err, unix.E2BIG), errors.Is(err, unix.ENOSPC) && len(value) > maxHeaders:
		return refuse(gofakes3.ErrMetadataTooLarge, "The file system has no room for an attribute of %d bytes.", len(value))
	}
	return err
}
