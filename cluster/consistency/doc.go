// Package consistency checks that the replicas of the metadata are equal, and has an odd one
// refilled. Raft keeps the logs equal only while it and the disks have no fault. A replica that has
// missed one change would otherwise go unnoticed until it leads.
//
// The leader puts a mark into the log. Each Replica keeps a snapshot of that moment and hashes it.
// The leader's Referee collects the digests and sends its verdict back.
//
// Invariants:
//
//	A1  No replica discards anything by its own judgement. A missed batch is noted durably and asks
//	    for a comparison. It halts nothing, because all replicas miss a failed proposal.
//	A2  A replica is odd only if its digest differs from the right one at the same mark. One that
//	    does not answer is never odd.
//	A3  The right digest is that of a majority of the members. A replica does not count towards
//	    it if it lacks a batch that the leader has applied, was found odd before, or is an
//	    unconfirmed copy of another. A replica that missed a batch cannot outvote one that has
//	    it. No digest is right if a replica with another one has applied more.
//	A4  A round refills one replica, and only if a majority of the voters remains.
//	A5  No change waits for a digest, and a replica computes one digest at a time.
//	A6  Neither the absence of a replica nor a copy ends a dispute.
//
// A replica hashes its snapshot in pages of 256 KiB, at 8 MiB/s at most. It then rests four times
// as long as that took, so frequent elections add no work. fsck skips both pauses. After the
// verdict, the sound replicas renew their Raft snapshots. The odd one stops, and its next start
// moves its metadata aside.
//
// A new leader appends a mark before it opens its epoch, and compares only the positions at that
// mark. Its first digests are taken at the same mark, before its own writes can hide a difference.
package consistency
