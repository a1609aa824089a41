package lossbook

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// fileName is the book's file in the node's directory (doc/format/meta.md). An empty book has none.
const fileName = "losses"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func fileFields(all *[]record.Loss) func(*wire.Codec) {
	return func(c *wire.Codec) {
		record.Version(c, "losses")
		wire.Slice(c, all, 256*(limit.MaxHeldLosses+1), func(c *wire.Codec, l *record.Loss) { l.Listed(c) })
	}
}

func readFile(fs vfs.FS, dir string) (all []record.Loss, err error) {
	name := fs.PathJoin(dir, fileName)
	f, err := fs.Open(name)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	raw, err := io.ReadAll(f)
	if err != nil {
		return nil, err
	}
	end := len(raw) - crc32.Size
	if end < 0 || crc32.Checksum(raw[:end], castagnoli) != binary.BigEndian.Uint32(raw[end:]) {
		return nil, honeyant.E("lossbook.Open", honeyant.Corrupt, name, nil)
	}
	if err := wire.Unmarshal(raw[:end], fileFields(&all)); err != nil {
		return nil, err
	}
	return all, nil
}

// writeFile replaces the file atomically and durably.
func writeFile(fs vfs.FS, dir string, all []record.Loss) error {
	name := fs.PathJoin(dir, fileName)
	if len(all) == 0 {
		if err := fs.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		return fsutil.Sync(fs.OpenDir(dir))
	}
	raw, err := wire.Encode(fileFields(&all))
	if err != nil {
		return err
	}
	f, err := fs.Create(name+".new", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(binary.BigEndian.AppendUint32(raw, crc32.Checksum(raw, castagnoli)))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := fs.Rename(name+".new", name); err != nil {
		return err
	}
	return fsutil.Sync(fs.OpenDir(dir))
}
