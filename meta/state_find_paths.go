package meta

import (
	"bytes"
	"encoding/binary"
	"path"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// FindPaths fills in the empty paths of inodes of the main volume. No record leads from a file to
// its names, so it reads all names: up to limit of them from a cursor, which is empty at first.
// next is empty when there is nothing left to read or to find.
func FindPaths(db kv.Reader, paths map[honeyant.Ino]string, from []byte, limit int) (next []byte, err error) {
	tx, prefix := newTx(db, Env{}), record.VolumeKey(record.TabDentry, honeyant.MainVolume, 0)
	if len(from) == 0 {
		from = prefix
	}
	found := map[honeyant.Ino][]byte{}
	tx.scan(from, kv.PrefixEnd(prefix), func(k, raw []byte) bool {
		if limit--; limit < 0 {
			next = bytes.Clone(k)
			return false
		}
		var d record.Dentry
		tx.fail(wire.Unmarshal(raw, d.Fields))
		if at, wanted := paths[d.Ino]; wanted && at == "" {
			found[d.Ino] = bytes.Clone(k)
		}
		return tx.err == nil
	})
	for ino, k := range found {
		_, name := record.SplitDentry(k)
		paths[ino] = path.Join(pathOfDir(tx, honeyant.Ino(binary.BigEndian.Uint64(k[len(prefix):]))), name)
	}
	for _, at := range paths {
		if at == "" {
			return next, tx.err
		}
	}
	return nil, tx.err
}
