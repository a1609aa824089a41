package nfs

import (
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
)

// An export inside another one has its own rules. To a connection that it does not admit, its root
// is closed: a directory that can be seen, but neither entered nor changed.

// objectAt returns the object for an inode that was reached through an export.
func (c *conn) objectAt(through *Export, ino honeyant.Ino) object {
	o := object{export: through, ino: ino}
	// Snapshots and the trash hold copies of all exports, under other numbers.
	copied := ino.InSnapshot() && !through.Root.InSnapshot()
	for _, e := range *c.s.exports.Load() {
		if e.Root != ino && !copied {
			continue
		}
		if !c.admits(e) {
			o.closed = true
		} else if e.Root == ino {
			return object{export: e, ino: ino}
		}
	}
	return o
}

// notShutIn returns errAccess for a directory below a closed one. A client can have its handle from
// the time before the inner export was made.
func (c *compound) notShutIn(dir object) error {
	version := c.s.exportsVersion.Load()
	if dir.export == nil || dir.ino.InSnapshot() || !slices.ContainsFunc(*c.s.exports.Load(), func(e *Export) bool {
		return strings.HasPrefix(e.Path, strings.TrimSuffix(dir.export.Path, "/")+"/") && !c.conn.admits(e)
	}) {
		return nil
	}
	checked := &c.conn.checked // since only the leader knows a directory's parent
	slot := func(ino honeyant.Ino) uint64 { return uint64(ino) % uint64(len(checked)) }
	for ino := dir.ino; ino != dir.export.Root && ino != honeyant.RootIno && checked[slot(ino)].Load() != version+uint64(ino); {
		if c.conn.objectAt(dir.export, ino).closed {
			return errAccess
		}
		parent, err := c.v.Lookup(c.ctx, ino, "..")
		if err != nil {
			return byHandle(err)
		}
		ino = parent.Ino
	}
	checked[slot(dir.ino)].Store(version + uint64(dir.ino))
	return nil
}
