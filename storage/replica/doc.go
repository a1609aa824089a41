// Package replica writes, reads, copies, verifies and deletes the replicas of a chunk, in this
// process or on other nodes. doc/format/wire.md describes the protocol. A large chunk is written
// through a chain: each node stores it and forwards it to the next.
//
// The package neither chooses stores (package placement) nor records replicas (package meta). It
// acts on the stores that it is given, and reports the result for each.
//
// Invariants (numbers of doc/internals/invariants.md in brackets):
//
//	P1  Write returns a replica only if its store has it on stable storage, with the checksum of
//	    the caller's data.
//	P2  Every hop verifies each frame before it syncs, and the reader verifies it again. [36]
//	P3  A failed store or silent node costs the chunk only that replica. The others stay, and only
//	    the replacement is sent again.
//	P4  Every wait has a deadline: Silence for a node that sends nothing, and Patience for a store
//	    that is working but does not finish. A silent node is avoided for a while. A write gives
//	    up on a node that goes down in the map meanwhile. Reads and writes get past a local store
//	    that hangs in the same way.
//	P5  A node buffers only a few frames per stream, and accepts a bounded number of streams. Puts
//	    have separate slots for each number of remaining hops, and wait only for slots with fewer
//	    hops. So chains that cross between nodes cannot deadlock.
//	P6  A store refuses commands from a lower incarnation than it has seen. [4]
//	P7  A replica is reported as bad only on proof (its data fails the checksum), never because
//	    it was unreachable. [12]
package replica
