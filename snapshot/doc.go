// Package snapshot keeps what directory trees were at some moment, and brings it back. It runs on
// the metadata leader. A snapshot is a copy-on-write view (see package history), or below format
// level 2 a tree of clones, which share their bytes with the originals and cost an inode each.
//
// Snapshots lie in the directory honeyant.SnapshotDir of the volume's root: there, NAME/photos/2026
// is what /photos/2026 was. They are ordinary directories to read. Nobody but this package can
// change them (honeyant.Ino.InSnapshot), and listings of the root leave them out, so that nothing
// which goes through the volume comes upon them. What a snapshot is of, and when it was made, is an
// extended attribute of its directory; the schedules are a setting. Nothing else is remembered: the
// next leader finds all there is to know.
//
// Invariants:
//
//	S1  A directory whose name does not begin with a dot is a whole snapshot: it is made under another name, and renamed.
//	S2  Each file in it is what the file was at one moment between Began and Ended; Mixed names those that were written too fast for that.
//	    What was closed or synced before Began is in it.
//	S3  What was begun is finished, from its start, by whoever leads then; or it fails, is told, and leaves nothing.
//	S4  Only snapshots made by a schedule go by themselves.
//	S5  A restore shows nothing under the wanted name before it is whole, and deletes what was there only when a snapshot has it.
package snapshot
