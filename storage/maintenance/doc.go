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
package maintenance
