// This file reads a store's contents by their sums, whether each is a file or lies in a pack. A
// content only moves to a pack that is there before the old one goes. So a reader that misses a
// pack lists them again.

package manifest

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"sync"
)

const (
	// mostOpen bounds the packs that stay open. Readers take the contents of one in a row.
	mostOpen = 16
	// mostListings is how often one call lists the packs while they keep vanishing.
	mostListings = 3
)

// Contents is an fs.FS of what a store has. It is safe for concurrent use.
type Contents struct {
	store *os.Root

	mu    sync.Mutex
	packs []string
	index []Packed // by sum
	open  map[uint32]openPack
}

type openPack struct {
	file *os.File
	info fs.FileInfo
}

// ContentsOf reads nothing yet. Close leaves the store open.
func ContentsOf(store *os.Root) *Contents { return &Contents{store: store} }

// Close frees the index and the packs. Open files stay readable, and c stays usable.
func (c *Contents) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forget()
}

func (c *Contents) forget() {
	c.closePacks()
	c.packs, c.index = nil, nil
}

func (c *Contents) closePacks() {
	for _, pack := range c.open {
		_ = pack.file.Close() // it was only read
	}
	c.open = map[uint32]openPack{}
}

// Open returns a content, or any other file of the store. The result can seek. It is an *os.File
// unless the content is packed.
func (c *Contents) Open(name string) (fs.File, error) {
	if f, err := c.openPacked(name, 0); err == nil {
		return f, nil
	}
	f, missing := c.store.Open(name)
	if missing == nil {
		return f, nil
	}
	if !errors.Is(missing, fs.ErrNotExist) {
		return nil, missing
	}
	packed, err := c.OpenPacked(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, missing
	}
	return packed, err
}

// OpenPacked looks only in the packs. It reads the content at once, and checks its sum.
func (c *Contents) OpenPacked(sum string) (fs.File, error) { return c.openPacked(sum, mostListings) }

// Sums lists the packed contents.
func (c *Contents) Sums() (sums []string, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, err := c.list()
	for _, p := range c.index {
		sums = append(sums, p.Sum())
	}
	return slices.Compact(sums), err
}

// openPacked lists the packs up to so many times, if its index lacks the content.
func (c *Contents) openPacked(name string, listings int) (fs.File, error) {
	if !isSum(name) {
		return nil, fs.ErrNotExist
	}
	var wanted Packed
	_, _ = hex.Decode(wanted.sum[:], []byte(name)) // it is a sum
	c.mu.Lock()
	defer c.mu.Unlock()
	f, err := c.read(wanted)
	for ; listings > 0 && errors.Is(err, fs.ErrNotExist); listings-- {
		hasChanged, unlisted := c.list()
		if unlisted != nil {
			return nil, unlisted
		}
		if !hasChanged {
			break
		}
		f, err = c.read(wanted)
	}
	return f, err
}

func bySum(a, b Packed) int { return bytes.Compare(a.sum[:], b.sum[:]) }

// read tries each pack that has the content.
func (c *Contents) read(wanted Packed) (_ fs.File, err error) {
	err = fs.ErrNotExist
	i, _ := slices.BinarySearchFunc(c.index, wanted, bySum)
	for ; i < len(c.index) && c.index[i].sum == wanted.sum; i++ {
		var f fs.File
		if f, err = c.readAt(c.index[i]); err == nil {
			return f, nil
		}
	}
	return nil, err
}

func (c *Contents) readAt(p Packed) (fs.File, error) {
	pack, err := c.openPack(p.pack)
	if err != nil {
		return nil, err
	}
	content, err := p.Read(pack.file)
	if err != nil {
		return nil, err
	}
	return packedFile{bytes.NewReader(content), packedInfo{pack.info, p}}, nil
}

func (c *Contents) openPack(i uint32) (pack openPack, err error) {
	if pack, isOpen := c.open[i]; isOpen {
		return pack, nil
	}
	if len(c.open) >= mostOpen {
		c.closePacks()
	}
	if pack.file, err = c.store.Open(path.Join(PacksDir, c.packs[i])); err != nil {
		return pack, err
	}
	if pack.info, err = pack.file.Stat(); err != nil {
		return pack, errors.Join(err, pack.file.Close())
	}
	c.open[i] = pack
	return pack, nil
}

// list reads the indexes again, if the store has other packs now. A damaged pack counts as empty,
// so the next deploy sends its contents again.
func (c *Contents) list() (hasChanged bool, _ error) {
	names, err := ListPacks(c.store)
	if err != nil || slices.Equal(names, c.packs) {
		return false, err
	}
	c.forget()
	var indexes [][]Packed
	for i, name := range names {
		index, err := c.readIndex(name)
		if err != nil && !errors.Is(err, ErrNoPack) && !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		for j := range index {
			index[j].pack = uint32(i)
		}
		indexes = append(indexes, index)
	}
	c.packs, c.index = names, slices.Concat(indexes...)
	slices.SortFunc(c.index, bySum)
	return true, nil
}

func (c *Contents) readIndex(name string) ([]Packed, error) {
	f, err := c.store.Open(path.Join(PacksDir, name))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadIndex(f, name)
}

// ListPacks returns the names of a store's packs, in order.
func ListPacks(store *os.Root) ([]string, error) {
	dir, err := store.Open(PacksDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(0)
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return !isSum(name) }), err
}

// packedFile is a content in memory.
type packedFile struct {
	*bytes.Reader
	info packedInfo
}

func (f packedFile) Stat() (fs.FileInfo, error) { return f.info, nil }
func (packedFile) Close() error                 { return nil }

// packedInfo has the time and the rights of the pack.
type packedInfo struct {
	fs.FileInfo
	content Packed
}

func (i packedInfo) Name() string { return i.content.Sum() }
func (i packedInfo) Size() int64  { return i.content.Size() }
