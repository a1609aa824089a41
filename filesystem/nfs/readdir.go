package nfs

import (
	"cmp"
	"path"
	"slices"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant/meta"
)

const (
	maxListing   = 128 << 10 // bytes of one reply
	typicalEntry = 128       // bytes, to guess how many entries fit
)

// namesOnly are the attributes of entries that need no permission to search the directory.
var namesOnly = bitmapOf(nfsv4.FATTR4_TYPE, nfsv4.FATTR4_RDATTR_ERROR, nfsv4.FATTR4_FILEID, nfsv4.FATTR4_MOUNTED_ON_FILEID)

// readDir needs no cookie verifier: a cookie is the hash of a name, and outlives all changes.
func (c *compound) readDir() error {
	cookie, _, _, size, want := c.in.uint64(), c.in.uint64(), c.in.uint32(), int(min(c.in.uint32(), maxListing)), c.in.bitmap()
	dir, err := c.enter(c.cur, mayRead)
	if err != nil {
		return err
	}
	if cookie == 1 || cookie == 2 || cookie >= 1<<63 {
		return errBadCookie
	}
	if c.permit(c.cur, &dir, mayExecute) != nil {
		want = want.and(namesOnly)
	}
	size = min(size, c.room())
	if err := c.reserve(size); err != nil {
		return err
	}
	entries, eof, err := c.entries(cookie, size/typicalEntry+4)
	if err != nil {
		return err
	}
	end := len(c.out.b) + size - 8
	c.out.uint64(0)
	start := len(c.out.b)
	whole := start // names with one cookie go into one reply: the next begins behind all of them
	for i := range entries {
		if err := c.encodeEntry(&entries[i], want); err != nil {
			return err
		}
		if len(c.out.b) > end {
			eof = false
			break
		}
		if last := i == len(entries)-1; last && (eof || whole == start) || !last && entries[i+1].Cookie != entries[i].Cookie {
			whole = len(c.out.b)
		}
	}
	if start > end || whole == start && !eof {
		return errTooSmall
	}
	c.out.b = c.out.b[:whole]
	c.out.bool(false)
	c.out.bool(eof)
	return nil
}

func (c *compound) encodeEntry(e *meta.DirEntry, want bitmap) error {
	o := c.below(c.cur, &e.Attr)
	if c.cur.export == nil {
		o, _ = c.conn.atPath(path.Join(c.cur.pseudo, e.Name))
	}
	c.out.bool(true)
	c.out.uint64(e.Cookie)
	c.out.string(e.Name)
	return c.encodeAttrs(o, &e.Attr, want)
}

func (c *compound) entries(cookie uint64, limit int) (list []meta.DirEntry, eof bool, err error) {
	if c.cur.export != nil {
		return c.v.List(c.ctx, c.cur.ino, cookie, limit)
	}
	for _, name := range c.conn.pseudoNames(c.cur.pseudo) {
		_, a, err := c.child(c.cur, name)
		if err != nil && err != errNoEnt {
			return nil, false, err
		}
		if at := meta.NameCookie(name); err == nil && at > cookie {
			list = append(list, meta.DirEntry{Name: name, Cookie: at, Attr: a})
		}
	}
	slices.SortFunc(list, func(a, b meta.DirEntry) int { return cmp.Compare(a.Cookie, b.Cookie) })
	return list, true, nil
}
