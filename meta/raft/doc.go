// Package raft replicates a log of commands over the voters of a cluster, and applies it to a
// StateMachine on each voter and learner. Commands are opaque bytes. It wraps hashicorp/raft, and
// exports none of that package's types.
//
// On disk (doc/format/raft.md), a node keeps its log and its stable values in one Pebble database
// with a synced write-ahead log. It also keeps one snapshot: a checkpoint of the state machine,
// made of hard links.
//
// Invariants (with the rules of doc/internals/invariants.md in brackets):
//
//	C1  A command is applied at most once, in log order, by one goroutine. Entries at or
//	    below StateMachine.AppliedIndex are skipped when the log is replayed. [1] [2]
//	C2  A snapshot is published only when the state in it is durable. A node whose state is
//	    older than its snapshot restores that snapshot before it takes part. [2]
//	C3  The first error of the state machine, the log or the stable store permanently halts this
//	    node's part in consensus. Nothing is skipped or retried. [9]
//	C4  While a mirror is in sync, the leader applies no command before the mirror has reported
//	    it durable, so no command is answered or readable before then. After MirrorSilence
//	    without progress, the leader continues solo and reports that. [3]
//	C5  The entry cache, the log between snapshots and the log kept behind a snapshot are limited
//	    in bytes, not in entries. [29]
//	C6  Entries that a follower needs after the snapshot it is installing are kept. [29]
//	C7  If writing or installing a snapshot is interrupted at any step, either the old or the
//	    new snapshot is complete. [30]
//	C8  Verify succeeds only if a majority of the voters confirmed, after the call began,
//	    that they know of no later term. [39]
//	C9  Every wait ends: by its context, a named deadline, Close or the halt.
//	C10 Nodes of different incarnations exchange only that number, and the older one halts. A new
//	    node durably adopts the incarnation of its first peer. A sole voter waits for its mirror
//	    from the start. [4]
//	C11 After a restore, the new log and its snapshot appear together or not at all. A node
//	    without them takes no part in consensus. [2] [6]
//	C12 The leader may send an entry while it syncs it, but counts no follower's acknowledgement
//	    of that entry before the sync has ended.
//	C13 A sole voter exchanges no entry with a node until it has checked that the node holds no
//	    entry that the voter has lost. If the node does, the voter never leads again. [42]
//	C14 A voter that has lost its log does not vote until it holds what a leader held. After any
//	    start, a voter rejects candidates whose log is behind that of another reachable voter. [42]
//	C15 An entry that was applied is never replaced: the node halts instead. A state that is ahead
//	    of its log is refused at the start. [42]
//	C16 A follower applies only entries that a message has shown to be in the leader's log. [1]
//	C17 A heartbeat that changes the term or the role is handled by raft's main loop. So a node
//	    appends entries of its own only in a term that it has won. No other heartbeat overlaps
//	    a change of the term, so the term never falls. [1]
//	C18 A leader whose proposals one transfer of the leadership has blocked for 10 s halts.
//	C19 A message with entries of the log is sent only if its term was still this node's after the
//	    entries were read. [1]
//
// Several of these work around faults of hashicorp/raft. library_internal_test.go reproduces those
// in the library alone, and fails when a new version makes a workaround unnecessary.
package raft
