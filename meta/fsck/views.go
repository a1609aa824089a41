package fsck

import (
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/history"
	"github.com/honeyant/honeyant/meta/record"
)

// checkViews checks the copy-on-write snapshots. Each census builds on the one before, so it walks
// only the newest view of each tree.
func (c *checker) checkViews() {
	var head record.Views
	c.db.load(record.ViewsKey(c.v), head.Fields)
	newest := map[honeyant.Ino]uint64{}
	c.table(record.TabView, 8, func(_, value []byte) {
		var w record.View
		var d record.Dentry
		switch {
		case !c.decode("a snapshot", value, w.Fields):
		case w.Base > head.Base || w.Span > head.Span || (w.Home == 0) != (head.Open && head.Base == w.Base):
			c.fault("snapshot "+w.Name, "is not protected from changes")
		case w.Home == 0:
		case !c.db.load(record.DentryKey(c.v, w.Home, w.Name), d.Fields) || d.Ino != w.Root():
			c.fault("snapshot "+w.Name, "its name does not lead to it")
		default:
			newest[w.Top] = w.Base
		}
	})
	for _, base := range newest {
		w, err := history.Find(c.db, c.v, base)
		if err == nil {
			err = c.compareMembers(w)
		}
		if err != nil && !errors.Is(err, history.ErrLinkLost) {
			c.fault("snapshot "+w.Name, "%v", err)
		}
	}
	c.table(record.TabSaved, history.MinKey-5, func(rest, value []byte) {
		key, base := history.Split(append(record.VolumeKey(record.TabSaved, c.v, 0), rest...))
		if base > head.Base {
			c.fault(record.KeyString(key), "is saved for a snapshot that was never made")
		}
		if key[0] == record.TabExtent {
			if _, kept := c.db.get(history.ExtentKey(key, base)); kept != (len(value) > 0) {
				c.fault(record.KeyString(key), "its saved extent is missing, or should be")
			} else if kept {
				c.savedExtents--
			}
		}
	})
	if c.savedExtents != 0 {
		c.fault("snapshots", "%d saved extents belong to nothing", c.savedExtents)
	}
}

func (c *checker) compareMembers(w *history.View) error {
	found, err := w.TallyAll(c.ctx, nil)
	if err != nil {
		return err
	}
	same, err := w.Has(found)
	if err == nil && (!same || w.Files != found.Files || w.Bytes != found.Bytes || w.Outside != 0 && w.Outside != found.Outside) {
		err = fmt.Errorf("its members differ from its tree: says %d files, %d bytes; counted %d, %d", w.Files, w.Bytes, found.Files, found.Bytes)
	}
	return err
}

// isViewRoot reports whether an inode number is the top directory of a view.
func (c *checker) isViewRoot(ino honeyant.Ino) bool {
	return record.InView(ino) && c.db.load(record.ViewKey(c.v, uint64(ino-honeyant.RootIno)), new(record.View).Fields)
}
