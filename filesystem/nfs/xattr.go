package nfs

import (
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	stored "github.com/honeyant/honeyant/meta/record"
)

// userPrefix is the only namespace that NFS carries. Names travel without it.
const userPrefix = "user."

const (
	xattrCreate  = 1
	xattrReplace = 2
)

// mayXattr applies the rules of xattr(7) to the current file.
func (c *compound) mayXattr(name string, want uint16) (honeyant.Attr, error) {
	a, err := c.attr(c.cur)
	switch {
	case err != nil:
		return a, err
	case c.cur.export == nil:
		return a, errNoXattr
	case len(name) > honeyant.MaxName:
		return a, errNameTooLong
	case strings.Contains(name, "\x00"):
		return a, errInval
	case want == mayWrite && !a.IsFile() && (!a.IsDir() || a.Mode&honeyant.ModeSticky != 0 && !c.userOf(c.cur).owns(&a)):
		return a, errPerm
	}
	return a, c.permit(c.cur, &a, want)
}

func (c *compound) getXattr() error {
	name := userPrefix + c.in.string()
	if _, err := c.mayXattr(name, mayRead); err != nil {
		return err
	}
	value, err := c.v.GetXattr(c.ctx, c.cur.ino, name)
	if err != nil {
		return byHandle(err)
	}
	return c.appendOpaque(value)
}

func (c *compound) setXattr() error {
	how, name, value := c.in.upTo(xattrReplace), userPrefix+c.in.string(), c.in.opaque()
	a, err := c.mayXattr(name, mayWrite)
	if err != nil {
		return err
	}
	if len(value) > honeyant.MaxXattr {
		return errXattrTooBig
	}
	// The journal keeps the value for longer than the request lives.
	op := &meta.SetXattr{Ino: a.Ino, Name: name, Value: append([]byte{}, value...), Create: how == xattrCreate, Replace: how == xattrReplace}
	return c.changeEntries(&a, func() error {
		if stored.IgnoredXattr(name, op.Replace) {
			return nil
		}
		return c.v.SetXattr(c.ctx, op)
	})
}

func (c *compound) removeXattr() error {
	name := userPrefix + c.in.string()
	a, err := c.mayXattr(name, mayWrite)
	if err != nil {
		return err
	}
	if stored.OwnXattr(name) {
		return errPerm
	}
	return c.changeEntries(&a, func() error { return c.v.RemoveXattr(c.ctx, a.Ino, name) })
}

func (c *compound) listXattrs() (err error) {
	cookie, size := c.in.uint64(), min(int(min(c.in.uint32(), maxListing)), c.room())
	var names []string
	if c.cur.export != nil {
		if names, err = c.v.ListXattr(c.ctx, c.cur.ino); err != nil {
			return byHandle(err)
		}
	}
	var listed []string
	used := 16 // cookie, count and eof
	for ; cookie < uint64(len(names)); cookie++ {
		if name, ok := strings.CutPrefix(names[cookie], userPrefix); ok && stored.ListedXattr(names[cookie]) {
			if used+4+padded(len(name)) > size {
				break
			}
			listed, used = append(listed, name), used+4+padded(len(name))
		}
	}
	eof := cookie >= uint64(len(names))
	if !eof && len(listed) == 0 {
		return errTooSmall
	}
	if err := c.reserve(used); err != nil {
		return err
	}
	c.out.uint64(cookie)
	c.out.uint32(uint32(len(listed)))
	for _, name := range listed {
		c.out.string(name)
	}
	c.out.bool(eof)
	return nil
}
