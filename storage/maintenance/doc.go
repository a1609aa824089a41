// Package maintenance is how the colony looks after itself: background jobs on the metadata leader
// that re-create lost replicas (heal), empty stores (drain), drop surplus and damaged copies, fill
// new machines (balance), delete what no file refers to any more (reclaim), rewrite chunks of which
// little is used (repack) and fragmented files (defrag), take stock of the stores (inventory) and
// read everything now and then (scrub), move idle chunks to a bucket (tier), check and clean
// buckets (bucket), and make far copies (far) and measure how far behind they are (lag).
//
// Each job is a named, paced worker. Nothing is decided on an opinion: each step that adds or
// removes a replica is a committed operation of package meta that is refused if the state has
// moved on, and each deletion names a generation.
//
// Invariants (numbers of doc/internals/invariants.md in brackets):
//
//	J1  A replica is added by HealBegin, copy, read back, HealEnd; deleted by DropBegin
//	    (which needs the others verified after the drop was planned), Delete, DropEnd. [5, 12]
//	J2  The fewest copies are healed first.
//	J3  A dead chunk stays DeadDelay of this leader's uptime before it is deleted. [25]
//	J4  A replica that metadata do not list goes only if its session is dead or its counter
//	    lies below the session's low-water mark, and after Quarantine of leader uptime; if
//	    they exceed 1 % of a store and 64, nothing goes and a person is asked. Spare copies
//	    of chunks whose listed copies were all found do not count for that, nor in a bucket
//	    as many objects as the metadata has let go there. [10]
//	J5  A node that is merely down keeps its replicas; only out, removed, failing or
//	    draining ones are replaced.
//	J6  A chunk that is partly unused is rewritten by storing what is used as a new chunk, on as many
//	    nodes as its policy wants and read back there, and then moving the extents, each by
//	    compare-and-swap. The old one dies with its last extent, and goes like any dead one.
//	    The fragments of a file are rewritten in the same way, and then merged. [13]
//	J7  Balancing moves a chunk as J1 says, never while anything is to be healed, and leaves it in as many
//	    zones as before.
//	J8  An object leaves a bucket only once the bucket holds a backup that does not need it.
//	J9  A chunk becomes cold only after its tier has a copy, and warm only after the machines do.
//	J10 A far place loses a sound copy only once it has a recovery point that does not need it. Near
//	    copies of dead chunks wait only for a point in progress, and only while there is space. [43]
//	J11 A dead chunk from which the colony itself took bytes stays until a newer backup is listed. A
//	    sound copy is dropped only if one that stays is in a store that the newest backup knows.
//	    Neither holds while the stores have no room for a backup, and an alarm says so. [46]
//	J12 An unlisted copy is read back and listed, never deleted, if its chunk has no other one, or
//	    is from before a restore and cannot read back all that it should have. [46]
//	J13 No replica that a kept recovery point needs is deleted. The catalog names it before the
//	    point is listed, and the point is unlisted before it goes. [43]
//	J14 A large repair stops before it fills a store so far that the trash yields.
//	J15 A pack in a bucket is read back before its members are listed. It leaves only when J8 and J13
//	    allow that for each member.
//	J16 An incomplete recovery point is listed only after its gap is recorded and the last complete
//	    point is kept. That one stays until there is another. [43]
//	J17 A kept point that has lost a replica is repaired or marked by the next audit. [43]
//	J18 A far zone is not changed while it may have a point from another history of the colony. [43]
//
// # Finding and doing the work
//
// heal, balance, tier and inventory read all chunks once under a new leader. After that, the state
// machine tells them each change of a chunk's record (meta.ChunkWatch). They keep what they learn
// in memory only (kinds.go, backlog.go).
//
// A chunk that fails rests for 5 s, and twice as long each time, up to 5 minutes. After 64 failures
// in a row, all chunks of its kind rest. Up to 512 chunks are in progress. Each machine sends in 4
// calls at once, receives in 4, and verifies or deletes in 4, so programs share its links and disks
// with only a few calls. A call carries up to 64 chunks or 4 MiB, which share their syncs and
// commits.
//
// Each store sums its chunks into 4,096 hashes, and the leader keeps the same sums of the metadata.
// The inventory compares them every ten minutes (stocktaking.go). `honeyant fsck` computes them
// anew.
//
// # Repacking and defragmenting
//
// The metadata marks a chunk as sparse once more than a fifth of it is unused. repack rewrites it
// when it has not changed for two minutes, or regardless of changes if half of it is unused. The
// live bytes go into new chunks of about 2 MiB. The extents of snapshots and clones overlap, so
// meta.MeasureChunks works out what is unused in a shared chunk.
//
// A commit of a small extent marks that window of its file, and defrag scans the marked windows
// once a minute. It rewrites each range of up to 2 MiB whose extents would merge into at least 16
// fewer, and one fewer for each 32 KiB.
//
// # Buckets
//
// A bucket is a store with a node ID that no machine has (honeyant.BucketNode), so placement and
// healing count it like a machine in a zone of its own. Nodes report the chunks that they read
// every 10 s. tier copies an idle chunk to the bucket and marks it cold. A cold chunk's policy is
// one copy in the bucket, so the usual rules drop the others. The job bucket compares a daily
// listing with the metadata. It reports missing objects, adopts those that a restored backup did
// not know, and deletes unused ones after the next backup.
//
// # Far copies
//
// The job far works in rounds:
//
//  1. It copies the live chunks that the far place lacks. For a bucket, it puts small ones into
//     packs.
//  2. It checkpoints the metadata, and copies what that still lacks. Chunks that die meanwhile stay
//     until then, for 30 minutes at most, unless space is short.
//  3. Package backup writes the checkpoint to the place as a recovery point.
//  4. Every ten minutes it keeps that point: it enters its replicas into a catalog, and thins the
//     older points.
//  5. It deletes the far copies that were dead or surplus in the checkpoint. Those in the catalog
//     go with the last point that needs them.
//
// Each step but the fourth looks only at the chunks whose records have changed since the last
// point. It looks at all after a change of leader, policy or membership, when a machine goes down
// or comes up, and once a week.
package maintenance
