// Package record defines how metadata is stored: the keys of all tables, and the records of inodes,
// directory entries, extents and chunks. doc/format/meta.md gives the byte layout.
package record

import (
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Raw is a record of the metadata as it is stored; see doc/format/meta.md.
type Raw struct {
	Key, Value []byte
}

// Version writes or checks the version that a record begins with.
func Version(c *wire.Codec, record string) {
	v := uint8(1)
	wire.Uint(c, &v)
	if v != 1 {
		c.Failf("%s record version %d", record, v)
	}
}
