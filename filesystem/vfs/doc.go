// Package vfs is one mounted volume on one node: it turns POSIX operations into metadata
// operations and chunk I/O.
//
// doc/reference/guarantees.md lists its guarantees to programs. The front end is responsible for
// permission checks (the kernel's default_permissions), "." and ".." in listings, and the kernel's
// caches.
//
// Each inode with an open file has one state object (inode). It holds the attributes at one
// Version, the extents cached for that Version, the dirty byte ranges of all handles, and the
// writebacks. A writeback is a set of dirty ranges that is being uploaded and committed. A file is
// "held" while this node has its exclusive lease.
//
// Dependencies point one way, and no part refers to Volume. From the top:
//
//	Volume, File, Dir   the calls of programs; New joins the parts
//	nameCalls           the part of Volume for names; lockCalls is the one for locks
//	writer              the write path: buffer, uploader, packer, placer, commit, syncLogs
//	reader              the read path; its loader reads chunks through the cache
//	admission           free space (spaceCredit, policies); quotaCredit does the same for quotas
//	inodeTable          the inodes in memory, each with its queue of writebacks
//	client              metadata operations under the live session
//
// The client uses package metacache, which reads and changes metadata under leases. That uses
// package session, which calls the leader. A lower part reaches a higher one only through what New
// gives it: metacache.Files, writebackSteps, and a few functions. layers_test.go keeps the order.
//
// A write passes through File.WriteAt, admitWrite, buffer, startWriteback, upload, store,
// commitUploaded, commit.apply (or commit.request), complete, and State.Flush. An exclusive lease
// passes through taker.take, install, Apply, startReturn, flushAndReturn, and returnLeases.
//
// Invariants (with the rules of doc/internals/invariants.md in brackets):
//
//	V1  When a call returns, its metadata changes are durable on a quorum, or in the journal
//	    under exclusive leases. The journal is flushed in order, within FlushInterval. [19, 20]
//	V2  Only bytes that a program wrote are ever committed: dirty ranges are exact, and adjacent
//	    bytes are never read and written back. [11]
//	V3  An inode's writebacks commit in the order they started, and each takes all dirty bytes.
//	    So a committed size never covers bytes that are written but not committed. [11, 20]
//	V4  Dirty bytes and writebacks stay within Options.WriteMemory, cached chunks within
//	    Options.ReadMemory. A call that needs more waits, with a deadline. While files wait for
//	    their stores, the others may overdraw WriteMemory (package buffers). [37]
//	V5  Extents are used only with the Version they were fetched for, and only while
//	    (*inode).fresh is true. It alone decides what may be answered from memory.
//	V6  Chunks are immutable, so cached chunk bytes are never stale. A reader that finds a chunk
//	    gone fetches the extents again, at most three times. [25]
//	V7  The low-water mark sent with a commit is below the counter of every chunk that may still
//	    be committed. The counters of a commit with an unknown outcome stay pending for ever. [10]
//	V8  O_APPEND writes are committed one by one, at the offset the leader assigns, unless the
//	    file is held exclusively. [16]
//	V9  Accepted bytes outwait any outage. Only a refusal or a lost lock drops them. Each open
//	    descriptor then gets the error once; if none does, the next fsync gets it. A loss is
//	    recorded before any waiter wakes, and later writes never hide it.
//	V10 An open inode is registered at the leader or covered by a lease, from before the first
//	    open returns until after the last release. [22]
//	V11 The cache answers only under a valid lease, and not for an inode while this volume waits
//	    for the outcome of a change to it. [15]
//	V12 A lease is returned in this order: stop changes, commit data to the journal, flush the
//	    journal, register open files, call Return. [14, 21]
//	V13 While the leader runs a change for this volume, the inodes that it may touch are neither
//	    changed locally nor leased again. [19]
//	V14 A rejected or conflicting change is reported once: on each affected descriptor, by the next
//	    Sync, and by the next fsync of its directory. [18, 20]
//	V15 While any write is older than two FlushIntervals and not durable, new writes are admitted
//	    no faster than old ones are stored. [20]
//	V16 Nothing that relied on a lock that is lost with a session reaches the next one. [18]
//	V17 A change to a name that may serve as a lock neither returns nor becomes visible before the
//	    leader has it, unless it is bulk work in a directory that no other machine uses, or the
//	    policy or the caller has asked for that. [19]
//	V18 Dirty bytes that a sync log holds are committed before any other change of their file. If
//	    they are dropped, nothing about the file is answered or written before the replay. [45]
//	V19 A file that waits for its stores holds nothing that files of other policies need. [37]
//	V20 The leader frees a lock only when it has all that was written under it. After a grant,
//	    only a lease keeps cached state fresh. [20]
//	V21 No Flush ends between a file's close and its commit if a change lies in between, unless
//	    the file has missed a deadline while the leader answered. [20]
//	V22 Bytes count as closed before their close returns, but only once their lane is about to
//	    have stored them, or that wait is in vain. [20]
//
// Lock order: inode.write, inode.mu, metacache.State.mu, then one of Volume.mu, credit.mu,
// Link.mu, pool.mu, Backlog.mu and readcache.Cache.mu. The locks of that last group do not nest,
// except that the read cache takes its pool.mu under its own, and so does a lane. Only inode.write
// is held across I/O.
//
// # Files that wait for their stores
//
// Uploads, commits and the journal's flush wait out any outage. Only the calls of programs have a
// deadline. Each policy has a lane (lane.go), and lanes do not wait for each other. A lane is
// failing from a failed attempt to store a chunk until its next success. It is held up in that time
// too, and after 2 s without a success. A lane that is held up may only be slow, so no bytes are
// dropped or refused for that.
//
//   - Each lane has 16 upload slots and 2 packers. A failing one soon starts only one attempt a
//     second.
//   - Its writers block once its oldest bytes are 2 s old.
//   - Files of up to 4 KiB leave the packs of a failing lane, and go into the metadata.
//   - One fast writer fills the buffer before its first upload fails. So the buffer has an
//     overdraft for the other lanes: as much again, but at most 16 MiB. The shared memory has room
//     for it.
//   - syncfs, snapshots and a daemon that stops or resumes need every file, so they wait.
//
// # The slow writer pays
//
// A close returns only when its lane is expected to store all its closed bytes within a window
// (closed_pace.go). The window is 0.1 s, or 1.5 latencies if that is more, since a far line needs
// several files on their way. It is half as long beside other uploads, which make the forecast less
// sure. Within a second of any fsync it is 10 ms for files over 128 KiB, because each commit of a
// database would wait for it. A close does not wait while its lane fails or the machine has no
// leases.
//
// # Sync logs
//
// A commit through the metadata waits for the stores, and then for the voters. A database cannot
// afford both. So a file that is synced again and again gets a write-ahead log on its stores, the
// sync log. fsync appends the new bytes to it, and returns after one round trip. The bytes stay
// dirty, and the usual writeback commits them within a second.
//
//  1. The writer creates the log on its stores, in the background.
//  2. The file's next commit lists the log. Only then do its records count.
//  3. Each fsync appends the ranges written since the last one. It needs all stores, within 2.5 s.
//     If one fails, the log ends, and that fsync commits.
//  4. Each writeback tells the leader the last record that it includes. The log then starts again
//     at its first byte.
//  5. After 10 s without a sync, or before it returns the lease, the writer commits and ends the
//     log.
//
// SQLite makes a new rollback journal for each transaction, so one log passes from each to the next
// (synclog_rollback.go). The deleted journal keeps the log, in case its deletion is lost. Records
// name their file, and the next journal's first record overwrites none, so a replay for the last
// journal is still right. The deletion commits a transaction, so it waits for the voters unless the
// policy is names=lazy. Only there does the log carry whole passes (meta/tx_synclog_pass.go). A
// replay then applies the newest pass first, and the leader skips those passes when the writer
// flushes them.
//
// A writer that was cut off and still has the bytes goes on after a replay, which keeps the file's
// version and lease. The metadata keeps the earlier size and mtime for 15 minutes, to tell a replay
// from another machine's write. A writer that has dropped the bytes abandons the log, and waits for
// the replay like any other machine. So does a new daemon. doc/internals/synclog.md says when a
// file gets a log, and how the leader replays it.
//
// # Expired sessions
//
// A session that ends by silence loses its leases and opens, but four things stay until its machine
// closes it:
//
//   - Its locks stay until another session's request meets one, since nobody else may want them.
//   - Its slots stay, so a call in flight gets its stored reply, or learns that it never ran.
//   - Its uncommitted chunks stay, because the journal names them and their buffers are gone.
//   - The files that it had open stay for up to 10 minutes, or until a change of leader.
//
// The next session inherits the locks that are still listed (expiry_locks.go). The machine fences
// what relied on the others. That can spoil a kept lock, which is then lost too, and the step is
// repeated. The shared memory names the next session only after that, so after a crash the next
// daemon finds a dead session, and loses all its locks. The next session flushes the journal with
// its premises before it answers any call.
package vfs
