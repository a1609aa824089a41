// This file tells nightly snapshots how much space is free, by the same map as the trash. They must
// give way before the trash does, and before any write is refused.

package daemon

import "github.com/honeyant/honeyant/filesystem/snapshot"

// nightlyRoom is snapshot.Options.Room.
func (n *Node) nightlyRoom() (r snapshot.Space, err error) {
	r.Total, r.Free, err = n.commands.Trash().Room(n.reserved.Hide(n.tracker.Map()))
	_, r.MetadataTight = n.disk.room()
	return r, err
}
