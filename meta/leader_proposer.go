package meta

import "context"

// Proposer is the part of the consensus layer that the Leader uses.
type Proposer interface {
	// Propose appends cmd to the replicated log, in call order, and returns at once. wait blocks
	// until cmd is applied on this node, and returns the result of State.Apply. If it returns an
	// error instead, cmd may or may not be committed. Call wait exactly once. It must return soon
	// after this node stops leading at the latest, because Lead waits for it.
	Propose(cmd []byte) (wait func() (result any, err error))
	// Verify returns nil if a quorum confirms, after the call began, that this node leads.
	Verify(ctx context.Context) error
}
