// Package metacache holds what a volume has cached and changed under its leases.
//
// Under shared leases it caches the leader's replies about names, attributes and contents. Under
// exclusive leases it makes changes locally, on a copy of the affected records (the shadow), and
// keeps them in a journal until the leader has applied them too. An inode is "held" while the
// session has its exclusive lease.
//
// State routes each operation to one of its parts. They share one lock, and each uses only those
// that come after it here:
//
//	applier      runs operations on the held state
//	flusher      sends the journal to the leader, and reports losses
//	taker        requests exclusive leases
//	evictor      bounds the held state
//	returner     gives exclusive leases back
//	prefetcher   fills the cache with a directory, and treePrefetcher with a tree;
//	             siblingPrefetcher tells which large files are read next
//	leaseView    tells front ends how long they may cache
//	cache        the state under shared leases
//	holdings     the state under exclusive leases
//	journal      the changes that the leader has not acknowledged
//	usage        how inodes were used, and so when a lease is taken or handed over
//	watchers     the front ends' caches
//
// # Changes under an exclusive lease
//
// meta/lease describes the protocol. The journal records each operation as requested, with its
// timestamp and inode number. The leader evaluates it again with the same code, so the results
// agree if the lease was held throughout.
//
//   - The leader accepts an operation only if the session holds every inode that it reads or
//     writes, or has created it earlier in the same Flush.
//   - A rejected operation also fails the later ones on the files that it read or would have
//     created. So no file gets a gap in its history.
//   - A commit is accepted even if the policy has since asked for more copies, because its writes
//     were already acknowledged. Such chunks are healed first.
//   - A Flush never waits for a recall, since a session must flush in order to return a lease.
//
// A change of a name may take or release a lock, so its call waits for the Flush (usage.go). Bulk
// work, the policy names=lazy, a declared batch (batch.go) and an S3 put (put.go) do not wait.
// The leader grants no exclusive lease on a directory under names=sync.
//
// fallocate reserves nothing, so the journal has it as a SetAttr of the size. Holes, zeroed ranges,
// and files with setuid, setgid or capabilities go to the leader.
//
// The lease covers a whole directory, but entries are fetched in ranges. To create files, the
// machine needs all the names, at 160 bytes each. It fetches them if they fit in half of the
// journal's pool. A directory that it fills itself may take four times that pool, which is about
// 100,000 names with 96 MiB of memory. Beyond that, the leader creates the files. A machine keeps
// about 12,000 exclusive leases, and then returns the least recently used.
//
// # Turns
//
// Machines that change the same inodes take turns, and each turn makes many changes at local speed.
//
//   - The holder keeps a recalled lease while it is still changing the inode, for up to eight times
//     as long as a handover takes: 20 to 80 ms, and at least 50 ms for locks.
//   - Changes that wait for the leader gain nothing by a turn. So the leader makes them for a
//     second after another machine has wanted the directory, and while others have leases on it.
//   - The leader also makes an isolated change, more than 250 ms after the previous one (pace.go).
//   - A read takes the exclusive lease only if the machine changed the inode in its last turn.
//   - A rename needs several leases. A machine keeps those with lower inode numbers while it waits
//     for the others, so one of two machines gets them all.
//   - A file that is open on several machines takes turns only while programs lock it again and
//     again.
//   - A log that programs open for each line takes turns. While another machine keeps it open, each
//     append goes to the leader. A sync log would save two round trips, but after a silence the
//     writer could not tell whether its last line was replayed.
//
// # Reading ahead
//
// The reply to a Lookup carries up to 16 extents, 16 extended attributes, or a symlink's target. So
// a cold file takes one call for each unknown name on its path, and one read from a store. More is
// fetched only when a program goes through many inodes:
//
//   - Two misses in a directory within a second fetch up to 1,024 entries with their attributes.
//   - Two reads of files there also fetch extents, and up to 2 MiB of the files of up to 64 KiB.
//   - Reading the starts of two larger files in a row fetches the starts of up to 16 more.
//   - If replies take more than 1.5 ms, listing a second directory fetches the tree below the
//     first: up to 256 listings, and half of the cache.
//
// # Late changes
//
// A machine that falls silent may lose its leases while its journal still has changes. So each
// record has a premise, which is what the session saw of the inodes that it changes. A Flush fails
// as a whole if a lease is lost, and the session sends it again with the premises. The leader then
// recalls other sessions' leases, and applies each record whose premise holds.
//
// Taking the leases back first would not do. The leader grants none on an orphan or beyond its
// limit, and a lease cannot tell which name of a directory has changed. The shared memory has no
// premises, so a daemon that inherits a journal does take the leases again (retake.go).
// doc/internals/late.md has the premises, and what becomes of a record whose premise fails.
//
// # The order of names and bytes
//
// Bytes wait for their upload, and names do not. So a marker could reach the leader before the file
// that it announces, and a reader would see that if the machine then fell silent. order.go prevents
// this by choosing where a Flush ends. Bulk work so pauses for one upload after every 300 to 500
// files, where a commit at each close would cost one upload for each.
package metacache
