package meta

// Replicas can be compared only at the same point of the log. A mark names such a point. It is an
// empty batch of epoch 0, which every release skips, so it changes nothing but the applied index.

// Position is how far a replica has applied the log. Apply returns it for a mark.
type Position struct {
	Index uint64 // of the last entry
	Epoch uint64
	Seq   uint64 // of the last batch that took effect in that epoch
}

// Lacks reports whether the other replica has applied an epoch or a batch that this one has not.
func (p Position) Lacks(other Position) bool {
	return p.Epoch < other.Epoch || p.Epoch == other.Epoch && p.Seq < other.Seq
}

// Misses reports whether a log entry is a batch that follows one that was not applied at p. A late
// batch of an earlier epoch is not such an entry.
func (p Position) Misses(cmd []byte) bool {
	m, err := decodeCommand(cmd)
	if err != nil || m.Kind != commandBatch || m.Seq == 0 {
		return false
	}
	return p.Lacks(Position{Epoch: m.Epoch, Seq: m.Seq - 1})
}

// Position returns how far this replica has applied the log.
func (s *State) Position() Position {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.applied.position()
}

func (r *appliedRecord) position() Position {
	return Position{Index: r.Index, Epoch: r.Epoch, Seq: r.Seq}
}

// MarkCommand returns the log entry of a mark. A leader may propose it at any time.
func MarkCommand() []byte { return (&command{Kind: commandBatch}).encode() }

func (m *command) isMark() bool { return m.Kind == commandBatch && m.Epoch == 0 && m.Seq == 0 }
