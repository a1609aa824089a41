// Package metaclient carries metadata operations from a session to the current leader. It contains
// the wire messages, the server in front of a node's meta.Leader, and the client side of a session.
// The client retries across leader changes until it knows the outcome.
//
// Invariants (numbers of doc/internals/invariants.md in brackets):
//
//	W1  A change is retried with the same slot and seq until its outcome is known, even after its
//	    caller has timed out. Only then is the slot reused. [23]
//	W2  A session reports its open files to every new leader and in each new lease term, after
//	    the opens in flight have ended. It reports a file opened under a lease before it
//	    acknowledges that lease's recall. [22]
//	W3  Opens and releases carry stamps, so a release never cancels a later open. [22]
//	W4  After one Fenced reply, every call of the session returns Fenced. [18]
//	W5  Every call ends with its context or after Options.Deadline ("meta-call").
//	W6  Leases are valid only in the era of their grant: one epoch, one term, and at most a TTL
//	    after the last acknowledged renewal was sent. A session acknowledges a new epoch only
//	    after it has stopped using the old one's leases. [15, 17]
//	W7  While the outcome of an abandoned change is unknown, no later change is sent. [23]
//	W8  Exclusive leases are used only after all of them were reclaimed in the current era. A
//	    Take's reply excludes leases that were recalled or returned meanwhile. [17, 18]
package metaclient
