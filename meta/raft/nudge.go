package raft

// Followers learn that an entry is committed from the next message, which an idle leader sends up
// to two seconds later. An empty entry tells them at once.

// Nudge makes the followers apply all committed entries soon. It does not wait for them.
func (n *Node) Nudge() {
	n.pacer.stir()
	n.raft.Barrier(n.o.Timings.Propose)
}
