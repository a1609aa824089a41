package nfs

import (
	"path"
	"strings"

	"github.com/honeyant/honeyant"
)

func checkName(name string) error {
	switch {
	case name == "":
		return errInval
	case len(name) > honeyant.MaxName:
		return errNameTooLong
	case name == "." || name == ".." || strings.ContainsAny(name, "/\x00"):
		return errBadName
	}
	return nil
}

// enter returns the attributes of a directory in which the caller has these rights.
func (c *compound) enter(o object, want uint16) (honeyant.Attr, error) {
	a, err := c.attr(o)
	switch {
	case err != nil:
		return a, err
	case a.IsSymlink():
		return a, errSymlink
	case !a.IsDir():
		return a, errNotDir
	}
	if err := c.permit(o, &a, want); err != nil {
		return a, err
	}
	return a, c.notShutIn(o)
}

// directory is enter for an operation on a name.
func (c *compound) directory(o object, name string, want uint16) (honeyant.Attr, error) {
	if err := checkName(name); err != nil {
		return honeyant.Attr{}, err
	}
	return c.enter(o, want)
}

// below returns the object for an entry of dir.
func (c *compound) below(dir object, a *honeyant.Attr) object {
	if a.IsDir() && dir.export != nil {
		return c.conn.objectAt(dir.export, a.Ino)
	}
	return object{export: dir.export, ino: a.Ino}
}

func (c *compound) child(dir object, name string) (object, honeyant.Attr, error) {
	if dir.export != nil {
		a, err := c.v.Lookup(c.ctx, dir.ino, name)
		return c.below(dir, &a), a, err
	}
	o, ok := c.conn.atPath(path.Join(dir.pseudo, name))
	a, err := c.attr(o)
	if !ok || statusOf(err) == errStale {
		err = errNoEnt
	}
	return o, a, err
}

func (c *compound) lookup() error {
	name := c.in.string()
	if _, err := c.directory(c.cur, name, mayExecute); err != nil {
		return err
	}
	o, _, err := c.child(c.cur, name)
	c.moveTo(o)
	return err
}

func (c *compound) lookupParent() error {
	if _, err := c.enter(c.cur, mayExecute); err != nil {
		return err
	}
	at := c.cur.pseudo
	if e := c.cur.export; e != nil {
		if o, err := c.exportedParent(); err != errNoEnt || c.cur.ino != e.Root {
			c.moveTo(o)
			return err
		}
		at = e.Path
	}
	o, ok := c.conn.atPath(path.Dir(at))
	if !ok || at == "/" {
		return errNoEnt
	}
	c.moveTo(o)
	return nil
}

// exportedParent returns the parent of the current directory if it lies in an export. A directory
// that was moved out of its export must not lead to the rest of the volume.
func (c *compound) exportedParent() (parent object, err error) {
	for ino := c.cur.ino; ino != honeyant.RootIno; {
		a, err := c.v.Lookup(c.ctx, ino, "..")
		if err != nil {
			return object{}, err
		}
		if ino = a.Ino; parent.ino == 0 {
			parent.ino = ino
		}
		if parent.export = c.conn.exportAt(ino); parent.export != nil {
			return parent, nil
		}
		if c.conn.objectAt(c.cur.export, ino).closed {
			break
		}
	}
	return object{}, errNoEnt
}

func (c *compound) secInfo() error {
	if c.minor == 0 { // which keeps the current file handle
		defer c.moveTo(c.cur)
	}
	return c.flavors(c.lookup())
}

func (c *compound) secInfoNoName() error {
	if parent := c.in.bool(); parent {
		return c.flavors(c.lookupParent())
	}
	return c.flavors(nil)
}

// flavors ends SECINFO, which consumes the current file handle.
func (c *compound) flavors(err error) error {
	c.moveTo(object{})
	c.out.words(1, authSys)
	return err
}

func (c *compound) readLink() error {
	if c.cur.export == nil {
		return errInval
	}
	target, err := c.v.ReadLink(c.ctx, c.cur.ino)
	if err != nil {
		return byHandle(err)
	}
	return c.appendOpaque([]byte(target))
}
