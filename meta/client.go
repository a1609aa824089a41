package meta

// Want is what a session asks for besides an operation.
type Want struct {
	// Cover lists inodes that the session does not answer for from memory before it knows the
	// outcome, see Call.
	Cover []OpenFile
	// Settled is called once, from any goroutine, if Do ended with an outcome that is open
	// (Held.Open), when it is not open any more; it is not if the session ends before.
	Settled func()
	// Sending is told under which number a change is about to be asked for, and again if it was put
	// off; nil: nobody is.
	Sending func(slot uint32, seq uint64)
	// Took is called with the answer of a Take that granted something, before Do returns and before
	// any recall of what it grants. It must not wait for calls of the session.
	Took func(*TakeReply)
	// Recalled accepts a grant of the inode that a Take names even if its recall arrived first. The
	// caller then still has to return the lease, and may use it until it does.
	Recalled bool
}

// ExclusiveHandler is who keeps what a session holds exclusively. None of its functions may wait
// for calls of the session.
type ExclusiveHandler struct {
	// Recall names inodes to give back: nothing new may be done on them locally, what was done is
	// to be flushed, and then they are to be returned, also those that are not held (any more). It
	// returns at once. An inode may be named more than once.
	Recall func([]OpenFile)
	// Held lists everything that is held, to be claimed again: also what is deleted already by
	// changes that are not flushed, since they rest on it.
	Held func() []ReclaimedFile
	// Lost names inodes that are not held any more, although they were not given back.
	Lost func([]OpenFile)
}

// Held says what a session may remember of an answer: in the era Era (0: nothing), all but what
// concerns Except.
type Held struct {
	Era    uint64
	Except []OpenFile
	Open   bool // it is not known whether the change was, or will be, done
}
