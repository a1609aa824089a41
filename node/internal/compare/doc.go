// Package compare checks that the replicas of the metadata are equal, and has an odd one refilled.
// Raft keeps the logs equal only while it and the disks have no fault. A replica that has missed
// one change would otherwise go unnoticed until it leads.
//
// The leader puts a mark into the log. Each Replica keeps a snapshot of that moment and hashes it.
// The leader's Referee collects the digests and sends its verdict back.
//
// Invariants:
//
//	A1  No replica discards anything by its own judgement. A skipped batch only asks for a
//	    comparison, because all replicas skip some batches after a failed proposal.
//	A2  A replica is odd only if its digest differs from the right one at the same mark. One that
//	    does not answer is never odd.
//	A3  The right digest is that of a majority of the members. A replica does not count towards
//	    it if it lacks a batch that the leader has applied, was found odd before, or is an
//	    unconfirmed copy of another.
//	A4  One replica is refilled at a time, and only if a majority of the voters remains.
//	A5  No change waits for a digest, and a replica computes one digest at a time.
package compare
