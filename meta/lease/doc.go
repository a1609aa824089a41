// Package lease tracks, in the leader's memory and for one epoch, which sessions may cache which
// inodes (shared leases), which may change them locally (exclusive leases), and which have them
// open. It knows nothing about operations except the inodes that they read and change (Access).
//
// A change is complete when it is applied, its recalls are acknowledged or have timed out, and all
// earlier changes to the inodes that it read or changed are complete. A reply waits at a Barrier
// until the changes that it reveals are complete (M12 of package meta).
//
// A session's term lasts from its first renewal until it is silent for too long. Its shared leases
// end with the term. The grace period is the start of an epoch, while sessions may still use leases
// from the previous leader.
//
// # What a lease covers
//
// A lease covers an inode's attributes, extended attributes, symlink target and directory entries,
// including the absence of a name. A shared lease comes with the reply to every read. An exclusive
// one comes with a file that the leader creates, or on request (Take). filesystem/vfs/metacache is
// the holder's side of the protocol.
//
//  1. Grant. A read registers its leases while the applied state is frozen. So each change is
//     visible to the read, or is known to be in flight and prevents the grant, or comes late enough
//     to find the lease.
//  2. Use. The session renews four times a second, and every 750 ms when idle. It counts the TTL
//     from when it sent the last acknowledged renewal. The leader counts 1.5 TTL from when it
//     received that.
//  3. Recall. If an operation has touched an inode that another session holds, the leader discards
//     the result, recalls the lease, and evaluates the operation again. Sessions receive recalls by
//     a long poll.
//  4. Return. The holder invalidates the kernel's cache, commits the file's data, flushes its
//     journal, reports its open files, and returns the lease.
//
// The leader keeps 65,536 leases with 96 MiB of memory, and more in proportion. Half of them are
// for shared leases, divided evenly among the sessions.
//
// # Reads in one round trip
//
// A leader that has been replaced may not know it, so it asks a quorum before it answers. From
// format level 4 on, a read skips that check if its reply carries a grant. The session accepts the
// reply only if those leases are still valid when it arrives, since no later leader changes an
// inode while they are.
//
// A holder that has reclaimed its exclusive leases from a new leader may go on at once. Two rules
// keep that safe. Sessions that may claim a lease which they have lost are committed first
// (revoked.go). And a holder may flush to the new leader but return the lease to the old one, so a
// return names the epoch of its leases. For any other epoch, the leader asks its quorum first.
//
// # Idle leases
//
// A lease costs nothing until another machine wants the inode, so an idle one stays until then. A
// change of names sends a Patch in place of a recall. A holder that has used the directory in the
// last minute keeps its lease through up to 8 such changes. Any other gives it up.
//
// # Turns
//
// Sessions that want the same exclusive lease queue for it (queue.go). Reads, and changes made at
// the leader, go ahead of the next one in the queue for up to 0.5 s. So a listing can collect the
// leases of many busy files.
//
// # Opens
//
// A lease means that its machine may have the inode open, so an open under a lease sends no
// message. Deleting such an inode makes it an orphan until the leases are back. An inode whose
// lease has expired counts as open until the session reports its open files or ends. So a machine
// that is cut off keeps those files from being freed, and after a change of leader it keeps all
// files.
//
// A machine that has been silent for 4 s keeps nobody from a file's exclusive lease, because it
// must recall that lease before it uses the file again. A deletion still leaves an orphan.
//
// # When a holder does not answer
//
//   - After 1.5 TTL of silence its shared leases expire. An exclusive lease stays until another
//     session wants it. meta/timeouts can delay that revocation.
//   - When it comes back, it lists its leases (Reclaim). It keeps an inode if the version is
//     unchanged, and no other session leases it, has it open or is changing it.
//   - If it answers but ignores a recall for 25 s, the leader refuses its renewals. That is 2.5
//     times a store's deadline for a chunk, and less than call_deadline.
//
// `honeyant status` and `honeyant why` name the machines that block others. They read the applied
// state directly, because an ordinary read would recall the lease in question.
//
// # A new leader
//
// Leases are not replicated, since each grant would cost a commit and the sessions know what they
// hold. A new leader evaluates no operation on an inode until every session has reclaimed its
// leases, or 1.5 TTL have passed. A claim succeeds only if the inode is at the version of the
// session's last acknowledged flush, or of one still in flight. The lists of leases and open files
// travel in concurrent messages of 4,096 entries, and take two round trips at most for 266,000
// files.
//
// # Slow links
//
// A lease must last from one renewal's start to the next one's reply. So the leader grants four
// times the quickest of a session's last five renewals as its TTL, from 1 s to 2.5 s. Then 1.5 TTL
// stays below the 4 s of silence that can end a session. A new leader must outwait the longest
// lease, so a longer TTL is first committed in the setting lease_limit. That is lowered 30 s after
// the last need.
//
// test/model has models of this protocol, which spin checks.
package lease
