// Package clones keeps a second copy of a machine out of the colony.
//
// An image of a member's disk has that member's key, so certificates cannot tell the two apart.
// Each daemon therefore shows an instance number in its handshakes. It names the boot and the
// directory: a daemon that starts again keeps it, and an image gets another.
//
// Invariants:
//
//	I1  A node has connections with one instance of each other node at a time.
//	I2  Of two instances, the one that answers at the node's address in the map counts. If neither
//	    does, the earlier one counts until it has been silent for Grace.
//	I3  An instance is told that it is a clone only on proof that the other one lives.
//
// The rules need no leader, so they cover Raft too.
//
// # Instances
//
// The instance number is a hash of the boot ID, and of the lock file's device and inode. The
// directory's lock keeps two daemons of one instance apart, so a daemon that restarts waits for no
// answer.
//
// Each node applies I2 by itself, because Raft needs the answer while nobody leads. The nodes
// agree, since the address is committed. A node that has just started takes the first instance that
// it meets, until a second one appears. Checking each would delay a new leader by 2 s for every
// machine that it cannot dial.
//
// # The start of a new instance
//
// A new instance first dials its own address, and starts if it finds itself there. Otherwise it
// asks the members, before it opens a store, the metadata or a mount. If nobody answers, it starts,
// and asks again while it hears no leader. A colony's only voter can lead without the others, so
// after a boot it asks in any case, for 2 s at most. self.go has what a daemon does if its identity
// is taken.
//
// # What is not covered
//
//   - A copy of a running machine with its memory has the same boot ID.
//   - Older programs show no number and refuse nobody. A newer image still finds an older original
//     at its address.
//   - An image may be admitted while its original is only cut off. So a node has its stores
//     compared with the metadata after each absence (daemon/absence.go).
//   - A voter's image has an old log. If it is admitted, it counts as a restored disk.
package clones
