// Package meta holds the metadata of a cluster (names, inodes, extents, chunks, locks, sessions,
// nodes and policies) and the operations that change it.
//
// An operation (Op) is a struct with its arguments, a reply type and an eval method. eval is a pure
// function from the current state (Tx) to a reply and a set of key changes. The leader evaluates
// operations one at a time, against the database plus an overlay of uncommitted changes. It
// collects the changes of many operations into one batch and proposes that batch to Raft. Replicas
// only apply the resulting bytes.
//
// So eval runs on the leader alone, and different versions need not compute the same result. It
// must not use clocks, I/O or goroutines: Tx supplies the time and says which stores are up.
//
// The name of a file tells its kind:
//
//	op_     one operation, or a few that belong together
//	ops_    the codes and lists of all operations
//	tx_     Tx, and the tables through which it changes chunks, policies, quotas and so on
//	leader_ Leader: evaluation, sessions and group commit
//	state_  State, which runs on every replica, its records, and tools that read it
//	client_ what runs in a session
//
// The package builds on these:
//
//	record  keys and records as they are stored
//	lease   leases, opens, and the barriers at which replies wait
//	shadow  the records that a session holds and changes locally
//	history the metadata as a snapshot sees it
//	fsck    consistency checks
//
// Two packages build on it: metaclient carries operations from a session to the leader, and
// metatest holds the reference model.
//
// Lock order: pending.mu, leadership.reaping, State.apply, lease.Table.mu, State.mu. The session
// table and the table of open files have their own locks; no other lock is taken under those.
//
// Invariants (numbers of doc/internals/invariants.md in brackets):
//
//	M1  A batch carries (epoch, seq). A replica applies it only if that is (current epoch,
//	    last seq+1). Any other batch is a no-op that returns Superseded. An epoch is the log
//	    index of its epoch-open command. [1]
//	M2  No reply is sent before the batch that it depends on is applied. [1]
//	M3  The applied index is written in the same database batch as its effects. [2]
//	M4  Each (session, slot) has one record. The same seq gets the stored reply, a higher one
//	    runs, and a lower one is refused. [23]
//	M5  No operation changes more than MaxTouched keys (a Flush: maxFlushTouched). Larger jobs
//	    are queued, and a worker does them in steps. [24]
//	M6  A chunk's count is the number of extents that refer to it. At 0 it moves to the dead
//	    list. Only chunks on that list are reclaimed. [13, 25]
//	M7  The extents of a data ID never overlap, and never extend past the committed data.
//	M8  A directory's times and link count change in the same batch as its entries. [27]
//	M9  An orphan is deleted only after every live session has reported its open files in this
//	    epoch, and only if no session has a lease on it or fell silent with one. An inode that
//	    a rename replaced always stays for a moment (freshOrphans). [22]
//	M10 A large truncation (a cut) hides extents before they are freed: only their bytes below
//	    the inode's floor are visible. Readers of extents must use scanVisible
//	    (doc/format/extents.md). [24]
//	M11 A request that exceeds M5 and that the caller can split fails with OutOfRange and
//	    changes nothing. The caller retries with smaller parts. [24]
//	M12 A reply that reveals a change waits until no session caches what that change made stale.
//	    [15, 17]
//	M13 An evaluation is discarded, without reply or effect, if it read an inode that another
//	    session holds exclusively, or may still hold from an earlier epoch. [17, 18, 19]
//	M14 An exclusive lease ends when it is returned, when its session closes, or when it has
//	    expired and another session wants it. A Flush waits until its session has reclaimed its
//	    leases. [14, 18]
//	M15 A session changes an inode of a tree only if the tree admits its machine. When a tree is
//	    taken from a machine, all its sessions end in the same batch. [44]
//
// # The way of a change
//
//  1. A session sends the operation through metaclient, with a slot and a sequence number, so that
//     a retry runs only once.
//  2. The Leader evaluates it. If it touched an inode that another session holds, package lease
//     recalls that lease, and the operation is evaluated again.
//  3. Its key changes join the next batch, which package raft replicates to a quorum of the voters.
//  4. The State of each replica applies the batch to its database.
//  5. The leader replies once the batch is applied, and no other session caches the old state.
//
// # Snapshots, the trash and quotas
//
// OpenView recalls the exclusive leases and marks a moment. From then on, the first change of a
// record saves its old value. Package history finds the inodes of the snapshot's tree, and after
// PublishView only their records are saved. SweepViews frees the values that no view reads any
// more.
//
// Where the leader would delete an inode, it gives it a read-only number and appends its path to a
// log. Sessions see an ordinary deletion. The job of filesystem/trash later adds the name below
// .trash, and the entry to an index.
//
// Each inode names its innermost quota, and every change is charged in its own batch. A session
// pays for local changes from credit that it has reserved (ReserveQuota), so a quota never refuses
// a Flush.
package meta
