// The page offers only what will succeed, so each list says what its visitor may do there.

package web

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/drive/served"
)

// place is the folder of a list.
type place struct {
	Writable bool    `json:"writable"`
	Room     *uint64 `json:"room,omitempty"`     // bytes left in its quota or on the disks
	Snapshot bool    `json:"snapshot,omitempty"` // it lies in one
}

func (c *call) placeOf(dir *os.File) place {
	p := place{Snapshot: liesIn(c.name, honeyant.SnapshotDir)}
	if !c.Writable || p.Snapshot || c.root.MayChange(dir) != nil {
		return p
	}
	refusal := unix.Faccessat2(int(dir.Fd()), ".", unix.W_OK, unix.AT_EACCESS)
	p.Writable = refusal != unix.EACCES && refusal != unix.EROFS
	var s unix.Statfs_t
	if p.Writable && served.Call("statfs", c.name, func() error { return unix.Fstatfs(int(dir.Fd()), &s) }) == nil {
		p.Room = new(s.Bavail * uint64(s.Frsize))
	}
	return p
}

// withRights marks an entry of dir. A link's visitor learns nothing of its maker's rights.
func (c *call) withRights(dir *os.File, e entry) entry {
	if c.Writable {
		changes, removes := c.root.Rights(dir, e.Name)
		e.ReadOnly, e.Fixed = !changes, !removes
	}
	return e
}
