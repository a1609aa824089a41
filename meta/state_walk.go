package meta

import (
	"cmp"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Walk goes through the files below a directory, a part at a time. It recalls no lease and needs
// memory only for the depth of the tree. What moves meanwhile may be missed or seen twice.
type Walk struct {
	Volume honeyant.VolumeID
	Top    honeyant.Ino
	// Skip tells which inodes to leave out, with all below them.
	Skip func(*record.Inode) bool
	// File gets each name of a file that has extents. It returns false to end this part.
	File func(*WalkedFile) bool

	tx    *Tx
	stack []walkLevel
}

// walkLevel is a directory, and the last name done in it.
type walkLevel struct {
	dir  honeyant.Ino
	last string
}

// WalkedFile is one name of a file. It is valid only during Walk.File.
type WalkedFile struct {
	Parent honeyant.Ino
	Name   string
	Attr   honeyant.Attr

	w *Walk
	i *record.Inode
}

// Path returns the file's path below Top, with a slash in front.
func (f *WalkedFile) Path() string {
	var b strings.Builder
	for _, l := range f.w.stack {
		b.WriteString("/" + l.last)
	}
	return b.String()
}

// Extents calls fn with the chunk and the length of each extent that lies in one.
func (f *WalkedFile) Extents(fn func(c *ChunkInfo, length uint32)) {
	tx, v := f.w.tx, f.w.Volume
	var c ChunkInfo
	tx.scanVisible(v, f.i, 0, f.Attr.Size, func(p record.PlacedExtent) bool {
		if p.Inline != nil {
			return true
		}
		if c.ID != p.Chunk {
			var r record.Chunk
			if !tx.load(record.ChunkKey(record.TabChunk, v, p.Chunk), r.Fields) {
				return tx.err == nil
			}
			c = tx.chunks(v).info(p.Chunk, &r)
		}
		fn(&c, p.Length)
		return true
	})
}

// Run looks at up to limit names after a cursor, which is empty at first. next is empty at the end.
func (w *Walk) Run(db kv.Reader, after []byte, limit int) (next []byte, err error) {
	w.tx, w.stack = newTx(db, Env{}), []walkLevel{{dir: w.Top}}
	if len(after) > 0 {
		if err := wire.Unmarshal(after, w.fields); err != nil {
			return nil, honeyant.E("meta.Walk", honeyant.Invalid, "cursor", err)
		}
	}
	for ; limit > 0 && len(w.stack) > 0 && w.tx.err == nil && w.step(); limit-- {
	}
	if len(w.stack) > 0 {
		next = wire.Marshal(w.fields)
	}
	return next, w.tx.err
}

func (w *Walk) fields(c *wire.Codec) {
	wire.Slice(c, &w.stack, 1<<16, func(c *wire.Codec, l *walkLevel) {
		wire.Uint(c, &l.dir)
		c.String(&l.last, honeyant.MaxName)
	})
}

// step takes the next name of the deepest directory.
func (w *Walk) step() (more bool) {
	level, v := &w.stack[len(w.stack)-1], w.Volume
	from := record.DentryFrom(v, level.dir, 0)
	if level.last != "" {
		from = append(record.DentryKey(v, level.dir, level.last), 0)
	}
	var d record.Dentry
	var damaged error
	w.tx.scan(from, record.InoKey(record.TabDentry, v, level.dir+1), func(k, value []byte) bool {
		_, level.last = record.SplitDentry(k)
		damaged = wire.Unmarshal(value, d.Fields)
		return false
	})
	w.tx.err = cmp.Or(w.tx.err, damaged)
	var i record.Inode
	switch {
	case d.Ino == 0:
		w.stack = w.stack[:len(w.stack)-1]
	case d.Type != honeyant.ModeDir && d.Type != honeyant.ModeFile, !w.tx.loadInode(v, d.Ino, &i), w.Skip(&i):
	case i.Attr.IsDir():
		w.stack = append(w.stack, walkLevel{dir: d.Ino})
	case i.Covered > 0:
		return w.File(&WalkedFile{Parent: level.dir, Name: level.last, Attr: i.Attr, w: w, i: &i})
	}
	return true
}
