package release

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/manifest"
)

// largeFile is the size above which a file passes through no memory, and is worth a rename.
const largeFile = 1 << 20

// part is the name of a file that is not whole yet.
const part = "part"

// Store has each content once, named by its sum. Manifests are such files too. A small file is
// known to be whole only if a release names it. Many small contents share a pack (packs.go).
type Store struct {
	*os.Root
	// Decoded may be shared with other Stores. It may be nil.
	Decoded *Decoded

	contents *manifest.Contents
}

func storeAt(root *os.Root) Store { return Store{Root: root, contents: manifest.ContentsOf(root)} }

// Open returns a content or another file. It is an *os.File unless the content is packed.
func (s Store) Open(name string) (fs.File, error) { return s.contents.Open(name) }

// ReadFile reads what Open returns.
func (s Store) ReadFile(name string) ([]byte, error) { return fs.ReadFile(s.contents, name) }

// Close closes its directory and its packs.
func (s Store) Close() error {
	s.contents.Close()
	return s.Root.Close()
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
	return s.putWhole(e.Sum, func(f io.Writer) error { return verify(e, io.TeeReader(from, f)) })
}

// putWhole gives a file its name only when its bytes are durable.
func (s Store) putWhole(name string, fill func(io.Writer) error) error {
	f, err := s.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(fill(f), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, s.Remove(part))
	}
	return s.Rename(part, name)
}

func verify(e manifest.Entry, content io.Reader) error {
	sum, _, err := manifest.Digest(content)
	if err == nil && sum != e.Sum {
		return notWhole(e)
	}
	return err
}

func notWhole(e manifest.Entry) error {
	return fmt.Errorf("%s has changed during the deploy, or has not arrived whole; deploy again", e.Path)
}

// Names lists the store, with the sums of the packed contents.
func (s Store) Names() ([]string, error) {
	names, err := s.fileNames()
	packed, unread := s.contents.Sums()
	return append(names, packed...), errors.Join(err, unread)
}

// fileNames uses no ReadDir, which in an os.Root would ask the mount for each entry's attributes.
func (s Store) fileNames() ([]string, error) {
	dir, err := s.Root.Open(".")
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return dir.Readdirnames(0)
}

// Prune deletes the contents that are not named. Those in a pack stay while half of it is needed.
func (s Store) Prune(keep map[string]bool) error {
	names, err := s.fileNames()
	dir, unopened := s.Root.Open(".")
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
	return errors.Join(err, dir.Sync(), s.prunePacks(keep))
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
