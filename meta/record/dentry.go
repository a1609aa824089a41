package record

import (
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Dentry is the stored value of a directory entry.
type Dentry struct {
	Ino  honeyant.Ino
	Type uint32 // type bits of the mode
	Tag  Tags   // the policy of its directory; empty: the inode's PolicyAt

	rest string // see wire.Codec.Keep
}

// Fields encodes or decodes.
func (d *Dentry) Fields(c *wire.Codec) {
	wire.Uint(c, &d.Ino)
	wire.Uint(c, &d.Type)
	d.Tag.last(c, d.rest)
	c.Keep(&d.rest)
}

// CheckName returns an error if name is not valid for a directory entry.
func CheckName(op, name string) error {
	if len(name) > honeyant.MaxName {
		return honeyant.E(op, honeyant.NameTooLong, name[:32]+"...", nil)
	}
	if name == "" || name == "." || name == ".." || strings.ContainsAny(name, "/\x00") {
		return honeyant.E(op, honeyant.Invalid, name, fmt.Errorf("not a name"))
	}
	return nil
}

// AllNames is a cookie greater than that of any name.
const AllNames = 1<<64 - 1
