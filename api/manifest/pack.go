// This file has the format of a pack, which holds many small contents of a store in one file. Its
// name is the sum of its index, and the index has the sum of each content.

package manifest

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"slices"
)

const (
	// PacksDir is in an application's store.
	PacksDir = "packs"
	// maxPack bounds what a reader takes for a pack.
	maxPack = 64 << 20

	numberSize = 4
	lineSize   = sha256.Size + numberSize
)

// ErrNoPack means that a file's index does not fit its name or its size.
var ErrNoPack = errors.New("the pack is damaged")

// Pack gathers contents in memory. The zero value is empty.
type Pack struct{ contents, index []byte }

// Add appends a content, and returns its sum.
func (p *Pack) Add(content []byte) string {
	sum := sha256.Sum256(content)
	p.contents = append(p.contents, content...)
	p.index = binary.BigEndian.AppendUint32(append(p.index, sum[:]...), uint32(len(content)))
	return hex.EncodeToString(sum[:])
}

// Size returns how many bytes it has gathered.
func (p *Pack) Size() int { return len(p.contents) + len(p.index) }

// Take returns the pack as a file, and empties it. The text is valid until the next Add.
func (p *Pack) Take() (name string, text []byte) {
	name = fmt.Sprintf("%x", sha256.Sum256(p.index))
	text = binary.BigEndian.AppendUint32(append(p.contents, p.index...), uint32(len(p.index)/lineSize))
	p.contents, p.index = text[:0], p.index[:0]
	return name, text
}

// Packed is the place of a content in a pack.
type Packed struct {
	sum          [sha256.Size]byte
	offset, size uint32
	pack         uint32 // its place among those of a Contents
}

// Sum returns that of the content.
func (p Packed) Sum() string { return hex.EncodeToString(p.sum[:]) }

// Size returns that of the content.
func (p Packed) Size() int64 { return int64(p.size) }

// Read returns the content from its pack, if it has the right sum.
func (p Packed) Read(pack *os.File) ([]byte, error) {
	content := make([]byte, p.size)
	if _, err := pack.ReadAt(content, int64(p.offset)); err != nil {
		return nil, err
	}
	if sha256.Sum256(content) != p.sum {
		return nil, fmt.Errorf("%s: %w", pack.Name(), ErrNoPack)
	}
	return content, nil
}

// ReadIndex lists the pack with a name.
func ReadIndex(pack *os.File, name string) ([]Packed, error) {
	info, err := pack.Stat()
	if err != nil {
		return nil, err
	}
	end := info.Size() - numberSize
	if end < 0 || end > maxPack {
		return nil, ErrNoPack
	}
	var count [numberSize]byte
	if _, err := pack.ReadAt(count[:], end); err != nil {
		return nil, err
	}
	start := end - int64(binary.BigEndian.Uint32(count[:]))*lineSize
	if start < 0 {
		return nil, ErrNoPack
	}
	index := make([]byte, end-start)
	if _, err := pack.ReadAt(index, start); err != nil {
		return nil, err
	}
	all := make([]Packed, 0, len(index)/lineSize)
	var offset int64
	for line := range slices.Chunk(index, lineSize) {
		p := Packed{sum: [sha256.Size]byte(line), offset: uint32(offset), size: binary.BigEndian.Uint32(line[sha256.Size:])}
		all, offset = append(all, p), offset+p.Size()
	}
	if offset != start || fmt.Sprintf("%x", sha256.Sum256(index)) != name {
		return nil, ErrNoPack
	}
	return all, nil
}
