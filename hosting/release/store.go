package release

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/manifest"
)

// largeFile is the size above which a file passes through no memory, and is worth a rename.
const largeFile = 1 << 20

// Store has each content once, named by its sum. Manifests are such files too. A small file is
// known to be whole only if a release names it.
type Store struct {
	*os.Root
	// Decoded may be shared with other Stores. It may be nil.
	Decoded *Decoded
}

// HasLarge reports whether an earlier deploy has left a large file, even one that was cut off.
func (s Store) HasLarge(e manifest.Entry) bool {
	if e.Size <= largeFile {
		return false
	}
	info, err := s.Lstat(e.Sum)
	return err == nil && info.Size() == e.Size
}

// Put stores the next bytes of a stream, if they are the entry's.
func (s Store) Put(e manifest.Entry, from io.Reader) error {
	from = io.LimitReader(from, e.Size)
	if e.Size <= largeFile {
		var content bytes.Buffer
		if err := verify(e, io.TeeReader(from, &content)); err != nil {
			return err
		}
		return s.WriteFile(e.Sum, content.Bytes(), 0o600)
	}
	const part = "part"
	f, err := s.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	err = verify(e, io.TeeReader(from, f))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, s.Remove(part))
	}
	return s.Rename(part, e.Sum)
}

func verify(e manifest.Entry, content io.Reader) error {
	sum, _, err := manifest.Digest(content)
	if err == nil && sum != e.Sum {
		return fmt.Errorf("%s has changed during the deploy, or has not arrived whole; deploy again", e.Path)
	}
	return err
}

// Names lists the store. ReadDir would also ask the mount for each entry's attributes, as it does
// in any os.Root.
func (s Store) Names() ([]string, error) {
	dir, err := s.Open(".")
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return dir.Readdirnames(0)
}

// Prune deletes all contents but those that are named.
func (s Store) Prune(keep map[string]bool) error {
	names, err := s.Names()
	dir, unopened := s.Open(".")
	if unopened != nil {
		return unopened
	}
	defer dir.Close()
	door.Batch(dir, func() {
		for _, name := range names {
			if isContent := len(name) == 2*sha256.Size; isContent && !keep[name] {
				err = errors.Join(err, s.Remove(name))
			}
		}
	})
	return errors.Join(err, dir.Sync())
}

// Durably returns once all that work has written below a directory would outlive this machine.
func Durably(root *os.Root, work func() error) error {
	dir, err := root.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	mark, err := door.Mark(dir)
	if err != nil {
		return err
	}
	if err := work(); err != nil {
		return err
	}
	if err := door.SyncSince(dir, mark); err != nil {
		return err
	}
	return dir.Sync()
}
