package meta

import "github.com/honeyant/honeyant/meta/lease"

// Want holds the options of a session's call.
type Want struct {
	// Cover lists inodes that the session will not serve from its cache until it knows the outcome;
	// see Call.Cover.
	Cover []lease.OpenFile
	// Settled is used if Do returned with an unknown outcome (Held.Open). It is called once, from
	// any goroutine, when the outcome is known. It is not called if the session ends first.
	Settled func()
	// Sending, if set, is called with a change's slot and seq just before the change is sent. It is
	// called again if the change was Busy and is sent again.
	Sending func(slot uint32, seq uint64)
	// Took is called with the reply of a Take that granted something. It runs before Do returns,
	// and before any recall of those leases is delivered. It must not wait for calls of the
	// session.
	Took func(*TakeReply)
	// Recalled accepts the lease on the inode that a Take requests even if its recall arrived
	// first. The caller must still return the lease, and may use it until then.
	Recalled bool
	// Hold requests the exclusive lease on the file that a Make creates; see Call.Hold.
	Hold bool
}

// ExclusiveHandler holds the callbacks of the code that uses a session's exclusive leases. None of
// them may wait for calls of the session.
type ExclusiveHandler struct {
	// Recall starts the return of leases, and must not block. The handler must stop local changes
	// to the inodes, flush the earlier ones, and then return the leases, even those that it does
	// not hold. An inode may be recalled more than once.
	Recall func([]lease.OpenFile)
	// Held lists all held inodes, so that the session can reclaim them. It includes inodes that
	// unflushed changes have deleted, because those changes depend on the leases.
	Held func() []lease.ReclaimedFile
	// Lost reports leases that the session has lost without returning them.
	Lost func([]lease.OpenFile)
	// Read is called before Recall with the inodes that others only read; see Recall.Read. May be
	// nil.
	Read func([]lease.OpenFile)
}

// Held describes what a session may cache of a reply: everything but the inodes in Except, for as
// long as the lease era Era lasts. If Era is 0, it may cache nothing.
type Held struct {
	Era    uint64
	Except []lease.OpenFile
	Open   bool // unknown outcome: the change may have run, or may still run
	Shared bool // see Grant.Shared
}
