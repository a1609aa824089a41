package metaclient

// These let tests delay one kind of call alone.
const (
	MethodDo      = methodDo
	MethodReclaim = methodReclaim
)

// Doubt makes the session reclaim its leases soon.
func (s *Session) Doubt() { s.doubt() }
