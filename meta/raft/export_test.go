package raft

// ForgetLeading puts a leader's mirror back to the moment after its election, until remind.
func (n *Node) ForgetLeading() (remind func()) {
	n.SetMirror(0)
	n.progress.mirror.leading(false, 0)
	return func() { n.progress.mirror.leading(true, n.Term()) }
}

// Gate is what each command passes before it takes effect.
func (n *Node) Gate(index uint64) error { return n.gate(index) }
