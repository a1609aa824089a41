// This file stores many small contents in packs. As files, each would cost a create now, a round
// trip when another machine stages it, and a removal later. A pack gets its name only when it is
// durable, and loses it only when what is still needed of it is durable in another.

package release

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/hosting/source"
)

const (
	// worthPacking is the number of small contents from which they are packed.
	worthPacking = 256
	// packSize is the size at which a pack is stored. Each costs a sync.
	packSize = 8 << 20
)

// Opener returns a stream that goes on with an entry's content.
type Opener func(manifest.Entry) (io.ReadCloser, error)

// fitsPack leaves a .env out, since its text must leave the store when it is pruned.
func fitsPack(e entry) bool { return e.Size <= largeFile && e.Path != source.EnvFile }

// PutAll is Put for each entry, in order. With mayPack, many small ones go into packs.
func (s Store) PutAll(entries []manifest.Entry, open Opener, mayPack bool) error {
	var small int
	for _, e := range entries {
		if fitsPack(e) {
			small++
		}
	}
	var loose []string // one that a deploy has left torn would hide the packed content
	mayPack = mayPack && small >= worthPacking
	if mayPack {
		var err error
		if loose, err = s.fileNames(); err != nil {
			return err
		}
		slices.Sort(loose)
	}
	p := &packer{store: s, made: map[string]bool{}}
	for _, e := range entries {
		put := s.Put
		if _, isLoose := slices.BinarySearch(loose, e.Sum); mayPack && fitsPack(e) && !isLoose {
			put = p.put
		}
		from, err := open(e)
		if err != nil {
			return err
		}
		if err := errors.Join(put(e, from), from.Close()); err != nil {
			return err
		}
	}
	return p.flush()
}

// packer fills one pack after another.
type packer struct {
	store   Store
	pack    manifest.Pack
	content []byte          // is used again for each
	made    map[string]bool // the names of the packs
}

func (p *packer) put(e entry, from io.Reader) error {
	p.content = slices.Grow(p.content[:0], int(e.Size))[:e.Size]
	n, err := io.ReadFull(from, p.content)
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
		return err
	}
	if p.pack.Add(p.content[:n]) != e.Sum {
		return notWhole(e)
	}
	return p.flushIfFull()
}

func (p *packer) flushIfFull() error {
	if p.pack.Size() < packSize {
		return nil
	}
	return p.flush()
}

// flush returns when the pack is durable under its name.
func (p *packer) flush() error {
	if p.pack.Size() == 0 {
		return nil
	}
	if err := p.store.Mkdir(manifest.PacksDir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	dir, err := p.store.Root.Open(manifest.PacksDir)
	if err != nil {
		return err
	}
	defer dir.Close()
	name, text := p.pack.Take()
	p.made[name] = true
	err = p.store.putWhole(path.Join(manifest.PacksDir, name), func(f io.Writer) error {
		_, err := f.Write(text)
		return err
	})
	if err != nil {
		return err
	}
	return dir.Sync()
}

// prunePacks deletes the packs of which less than half is needed, once that is in a new one. So the
// packs take at most twice the room of what is needed, and a small deploy seldom rewrites one.
func (s Store) prunePacks(keep map[string]bool) error {
	names, err := manifest.ListPacks(s.Root)
	if err != nil {
		return err
	}
	p := &packer{store: s, made: map[string]bool{}}
	var unneeded, rescued []string
	var failure error
	for _, name := range names {
		switch isSpent, needed, err := p.rescue(name, keep); {
		case errors.Is(err, manifest.ErrNoPack): // it stays, since some of it may be right
		case err != nil:
			failure = cmp.Or(failure, err)
		case isSpent && needed == 0:
			unneeded = append(unneeded, name)
		case isSpent:
			rescued = append(rescued, name)
		}
	}
	if failure = cmp.Or(failure, p.flush()); failure != nil { // in a full colony, the others still make room
		rescued = nil
	}
	if len(unneeded)+len(rescued) == 0 {
		return failure
	}
	return errors.Join(failure, Durably(s.Root, func() (err error) {
		for _, name := range slices.Concat(unneeded, rescued) {
			if !p.made[name] { // a new pack may be the same as an old one
				err = errors.Join(err, s.Remove(path.Join(manifest.PacksDir, name)))
			}
		}
		return err
	}))
}

// rescue reports whether a pack is to go, and then takes over what is needed of it.
func (p *packer) rescue(name string, keep map[string]bool) (isSpent bool, taken int, _ error) {
	f, err := p.store.Root.Open(path.Join(manifest.PacksDir, name))
	if err != nil {
		return false, 0, err
	}
	defer f.Close()
	index, err := manifest.ReadIndex(f, name)
	if err != nil {
		return false, 0, err
	}
	var needed []manifest.Packed
	var surplus int64
	for _, content := range index {
		if keep[content.Sum()] {
			needed, surplus = append(needed, content), surplus-content.Size()-1
		} else {
			surplus += content.Size() + 1 // an empty one counts too
		}
	}
	if surplus <= 0 {
		return false, 0, nil
	}
	for _, content := range needed {
		text, err := content.Read(f)
		if err != nil {
			return false, 0, err
		}
		p.pack.Add(text)
		if err := p.flushIfFull(); err != nil {
			return false, 0, err
		}
	}
	return true, len(needed), nil
}

// Outline is source.Outline with links into a store. It copies the packed contents, which a project
// has only from the time when its application was of another kind.
func Outline(dir *os.Root, storeDir string, entries []manifest.Entry) error {
	root, err := os.OpenRoot(storeDir)
	if err != nil {
		return err
	}
	store := storeAt(root)
	defer store.Close()
	sums, err := store.contents.Sums()
	if err != nil {
		return err
	}
	return source.Outline(dir, entries, func(e entry) error {
		if _, isPacked := slices.BinarySearch(sums, e.Sum); !isPacked {
			return dir.Symlink(path.Join(storeDir, e.Sum), e.Path)
		}
		content, err := store.ReadFile(e.Sum)
		if err != nil {
			return err
		}
		return dir.WriteFile(e.Path, content, 0o600)
	})
}
