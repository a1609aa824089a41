// This file keeps a version in the trash before a client overwrites or truncates a file in place.
// Appending and resuming keep none, and patches.go has one more exception.

package sftp

import (
	"errors"
	"fmt"
	"os"
	"path"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// oldVersion is the content of an open file that the trash does not have yet.
type oldVersion struct {
	size   int64
	folder *access.View // it follows a rename
	name   string
}

// noteVersion prepares a file that was just opened for writing. Only a colony has a trash.
func (f *file) noteVersion(root *access.View, name string) error {
	if f.opened.Size() == 0 {
		return nil
	}
	inColony, err := door.InColony(f.f)
	if errors.Is(err, os.ErrPermission) { // an unreadable file can still be appended to
		inColony, err = true, nil
	}
	if err != nil || !inColony {
		return err
	}
	name, err = root.Resolve(name)
	if err != nil {
		return err
	}
	folder, err := root.Sub(served.Parent(name))
	if err != nil {
		return err
	}
	f.old = &oldVersion{size: f.opened.Size(), folder: folder, name: path.Base(name)}
	return nil
}

// keepVersion must precede each change of the bytes from an offset on.
func (f *file) keepVersion(from int64) error {
	if f.old == nil || from >= f.old.size {
		return nil
	}
	if err := copyToTrash(f.old.folder, f.f, f.old.name); err != nil {
		return fmt.Errorf("the file was not overwritten, since its content cannot be kept in the trash: %v; delete the file first", f.explain(err))
	}
	for _, other := range f.s.files {
		if os.SameFile(other.opened, f.opened) {
			other.forgetVersion()
		}
	}
	f.forgetVersion()
	return nil
}

func (f *file) forgetVersion() {
	if f.old != nil {
		f.old.folder.Close()
		f.old = nil
	}
}

// truncate is the only way in which a session changes a file's size, besides writing.
func (f *file) truncate(size int64) error {
	if size < 0 {
		return os.ErrInvalid
	}
	if err := f.keepVersion(size); err != nil {
		return err
	}
	return f.f.Truncate(size)
}
