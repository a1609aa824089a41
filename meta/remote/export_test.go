package remote

// MethodReclaim lets tests delay that call alone.
const MethodReclaim = methodReclaim

// Doubt makes the session reclaim its leases soon.
func (s *Session) Doubt() { s.doubt() }
