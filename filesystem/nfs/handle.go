package nfs

import (
	"context"

	"github.com/dchest/siphash"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// object is what a file handle stands for. The zero object is no file handle.
type object struct {
	export *Export // nil in the pseudo file system
	pseudo string  // the path there
	ino    honeyant.Ino
	closed bool // see objectAt
}

func (o object) root() honeyant.Ino {
	if o.export == nil {
		return 0
	}
	return o.export.Root
}

func (o object) readOnly() bool {
	return o.export == nil || o.closed || o.export.ReadOnly || o.ino.InSnapshot() || meta.IsLinked(o.ino)
}

// A file handle is signed because inode numbers are easy to guess, and a file does not know which
// export it lies in. See doc/format/nfs.md.
const (
	handleVersion = 1
	handleSigned  = 28
	handleSize    = handleSigned + 8
	keySetting    = "nfs.key"
)

// loadKey reads the colony's key. The first server makes it.
func (s *Server) loadKey(ctx context.Context) (err error) {
	defer catchMalformed(&err)
	return s.updateSetting(ctx, keySetting, func(value []byte) []byte {
		e := encoder{value}
		if len(value) == 0 {
			e.uint64(random())
			e.uint64(random())
		}
		d := decoder(e)
		s.key = [2]uint64{d.uint64(), d.uint64()}
		return e.b
	})
}

// hash returns the same on all nodes. Each use has a domain of its own, so that a client cannot
// have a handle signed by passing it off as something else.
func (s *Server) hash(domain byte, p []byte) uint64 {
	return siphash.Hash(s.key[0]^uint64(domain), s.key[1], p)
}

func (s *Server) encodeHandle(e *encoder, root, ino honeyant.Ino) {
	e.words(handleSize, handleVersion, uint32(honeyant.MainVolume), s.v.Incarnation())
	e.uint64(uint64(root))
	e.uint64(uint64(ino))
	e.uint64(s.hash('h', e.b[len(e.b)-handleSigned:]))
}

func (c *conn) resolve(handle []byte) (object, error) {
	d := decoder{handle}
	if len(handle) != handleSize || d.uint32() != handleVersion {
		return object{}, errBadHandle
	}
	vol, incarnation, root, ino := honeyant.VolumeID(d.uint32()), d.uint32(), honeyant.Ino(d.uint64()), honeyant.Ino(d.uint64())
	if d.uint64() != c.s.hash('h', handle[:handleSigned]) || vol != honeyant.MainVolume || incarnation != c.s.v.Incarnation() {
		return object{}, errStale
	}
	if root == 0 {
		return c.pseudoByIno(ino)
	}
	if e := c.exportAt(root); e != nil {
		if o := c.objectAt(e, ino); o.export == e { // else it has become an export itself
			return o, nil
		}
	}
	return object{}, errStale
}

// moveTo sets the current file handle.
func (c *compound) moveTo(o object) { c.cur, c.curID = o, invalidID }

func (c *compound) putFH() error {
	o, err := c.conn.resolve(c.in.opaque())
	c.moveTo(o)
	return err
}

func (c *compound) putRootFH() error {
	o, ok := c.conn.atPath("/")
	if !ok {
		return errAccess
	}
	c.moveTo(o)
	return nil
}

func (c *compound) getFH() error {
	c.s.encodeHandle(&c.out, c.cur.root(), c.cur.ino)
	return nil
}

func (c *compound) saveFH() error {
	c.saved, c.savedID = c.cur, c.curID
	return nil
}

func (c *compound) restoreFH() error {
	c.cur, c.curID = c.saved, c.savedID
	return nil
}
