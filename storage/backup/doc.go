// Package backup keeps copies of the metadata in the cluster's own stores, and finds them there
// again when the metadata are lost. The format is doc/format/backup.md.
//
// A backup is the whole replicated state of one moment as a compressed stream of keys and values,
// cut into chunks whose IDs have honeyant.BackupSession as their session, and a manifest, which is
// a chunk too. Which backups there are, and which stores hold their chunks, stands in settings of
// the metadata; a scan of the stores finds them without these. Most backups hold only changes, and
// form a chain with earlier ones.
//
// The order in which a backup gets onto stable storage, each step before the next: its number, in
// the list (so that no number is used twice); all parts (Chunks.Write syncs every replica); the
// manifest; every replica is read back from its disk, and the whole decoded and counted; the list
// names it and no longer what it replaces, in one change; what nothing names any more is deleted,
// of each backup the manifest first. A crash between any two leaves the list as it was and chunks
// that Garbage knows once the next backup is there. What is deleted early, since its backup failed,
// goes within a deadline of its own. The order of a restore is that of daemon.Restore and
// raft.Restore.
//
// Memory is bounded by a part (4 MiB), a compression window for each link of a chain, the
// references of one backup, and the Watcher. No lock that a call of anybody else waits for is held
// during any of it: the state is read from a copy aside.
//
// Invariants (numbers of doc/internals/invariants.md in brackets):
//
//	B1  The manifest is written last, when all other chunks are on stable storage: what was interrupted has none, and
//	    Find takes no backup of which a chunk is not there. [6]
//	B2  A backup counts, and an older one may go, only when each of its replicas has been read back from its disk and
//	    the whole has been read, decoded and counted again. Of a chain that this leader knows, that is the new link.
//	B3  A backup that holds less than half of the files or names of the newest one, snapshots left out, does not replace it:
//	    that one stays, with an alarm, until a person accepts it, the files are back, or it is three days old.
//	B4  The newest backup is never deleted. Numbers, and so chunk IDs, are never used twice. [6]
//	B5  No secret is in a backup. [33]
//	B6  A far place gets only recovery points: backups that are written after all their file data has arrived there.
//	    So its newest whole backup can always be restored. [43]
//	B7  A backup reads only some keys if the last link's state is saved, and each change since before that was copied
//	    is noted. In any doubt it compares all of the state with the chain.
//
// Jobs that hold old chunks for the newest backup Ask for the next one.
//
// Backups are not healed chunk by chunk: when one is found damaged or on too few stores, a full one
// goes to the stores that are there then.
//
// Every hour the leader checkpoints its state with hard links, and writes a backup to up to five
// nodes. The Watcher notes the changed keys, so the next backup reads only those. A new leader
// reads everything once. Chunk IDs identify backups, so `honeyant backup find` needs only a store's
// directory.
package backup
