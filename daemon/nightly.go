// Nightly snapshots must give way before the trash does, and before any write is refused.
//
// Invariant: they judge the space by the same map as the trash.

package daemon

import "github.com/honeyant/honeyant/filesystem/snapshot"

// nightlyRoom is snapshot.Options.Room.
func (n *Node) nightlyRoom() (r snapshot.Room, err error) {
	r.Total, r.Free, err = n.commands.Trash().Room(n.reserved.Hide(n.tracker.Map()))
	_, r.MetadataTight = n.disk.room()
	return r, err
}
