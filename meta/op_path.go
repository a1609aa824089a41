package meta

import (
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Path returns a directory's path, or reports that an inode is an orphan. For other inodes it
// returns Unsupported: finding their names would need a search of all directories.
type Path struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
}

// Code implements Op.
func (*Path) Code() Code { return CodePath }

func (*Path) newReply() *PathReply { return new(PathReply) }

// Fields implements Op.
func (o *Path) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
}

func (o *Path) eval(tx *Tx) (Reply, error) {
	const op = "meta.Path"
	i, err := tx.inode(op, o.Volume, o.Ino)
	if err != nil {
		return nil, err
	}
	if i.Attr.Nlink == 0 {
		return &PathReply{Orphan: true}, nil
	}
	if !i.Attr.IsDir() {
		return nil, honeyant.E(op, honeyant.Unsupported, record.InoString(o.Ino), fmt.Errorf("only directories know their path"))
	}
	var names []string
	size := 0
	for i.Attr.Ino != honeyant.RootIno {
		names = append(names, i.Name)
		if size += len(i.Name) + 1; size > maxPath {
			return nil, honeyant.E(op, honeyant.NameTooLong, record.InoString(o.Ino), nil)
		}
		if i, err = tx.directory(op, o.Volume, i.Parent); err != nil {
			return nil, err
		}
	}
	slices.Reverse(names)
	return &PathReply{Path: "/" + strings.Join(names, "/")}, nil
}

// maxPath bounds the result of Path, in bytes.
const maxPath = 1 << 16

// PathReply is a path from the root of the volume, and whether the inode is an orphan.
type PathReply struct {
	Path   string
	Orphan bool
}

// Fields implements Reply.
func (r *PathReply) Fields(c *wire.Codec) {
	c.String(&r.Path, 1<<16)
	c.Bool(&r.Orphan)
}
