package sim

// A disk that rots changes stored bytes and reports nothing. Tests damage the bytes of a file that
// they know, so that they also know what the colony has to find.

import (
	"bytes"
	"errors"
	"io"
	"strings"

	"github.com/honeyant/honeyant/storage/disk"
)

// rotNeedle is how many bytes of a file are looked for. They must be unique, and not compressed.
const rotNeedle = 32

// Rot flips a bit in the middle of each of the contents, wherever the store has them. It returns
// how many it has flipped. A second call does not undo the first.
func (d *Disk) Rot(contents ...[]byte) (flipped int, err error) {
	fs := d.Chunks()
	names, err := fs.List()
	for _, name := range names {
		if !strings.HasSuffix(name, ".seg") {
			continue
		}
		f, openErr := fs.Open(name)
		if openErr != nil {
			continue // it was deleted meanwhile
		}
		n, rotErr := rotFile(f, contents)
		flipped, err = flipped+n, errors.Join(err, rotErr, f.Close())
	}
	return flipped, err
}

func rotFile(f disk.File, contents [][]byte) (flipped int, err error) {
	size, err := f.Size()
	if err != nil {
		return 0, err
	}
	stored := make([]byte, size)
	if _, err := f.ReadAt(stored, 0); err != nil && err != io.EOF {
		return 0, err
	}
	for _, content := range contents {
		if len(content) < 2*rotNeedle {
			continue
		}
		at := bytes.Index(stored, content[len(content)/2:][:rotNeedle])
		if at < 0 {
			continue
		}
		if _, err := f.WriteAt([]byte{stored[at] ^ 1}, int64(at)); err != nil {
			return flipped, err
		}
		flipped++
	}
	return flipped, f.Sync()
}
