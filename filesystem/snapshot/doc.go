// Package snapshot creates, expires and restores snapshots of directory trees. It runs on the
// metadata leader. A snapshot is a copy-on-write view (see package history). Where no view is
// possible, it is a tree of clones, which share their data with the originals and cost one inode
// each.
//
// Snapshots live in honeyant.SnapshotDir in the volume's root, where NAME/photos/2026 holds what
// /photos/2026 was. They are read like ordinary directories, but only this package can change them
// (honeyant.Ino.InSnapshot). Listings of the root omit SnapshotDir, so programs that walk the
// volume do not enter it.
//
// A snapshot's record (its path and times) is an extended attribute of its directory, and the
// schedules are settings. There is no other persistent state, so a new leader can take over.
//
// Invariants:
//
//	S1  A directory whose name does not begin with a dot is a complete snapshot. It is built under
//	    another name and then renamed.
//	S2  Each file in it is as it was at one moment between Began and Ended, except those in Mixed,
//	    which changed too fast. It includes everything closed or synced before Began.
//	S3  A requested snapshot is finished by whichever node leads, starting over if necessary. Or it
//	    fails, is reported, and leaves nothing behind.
//	S4  Only snapshots made by a schedule expire. Only nightly ones go early, for lack of space.
//	S5  A restore appears under its final name only when it is complete. It deletes what it
//	    replaces only after saving that in a snapshot.
package snapshot
