// All clocks of a simulated colony are one. So a test gives the machines a wrong clock by shifting
// the server's. Every time that the server tells or checks comes from now.

package buckettest

import "time"

// ShiftClock puts the server's clock so far ahead of the machines'.
func (s *Server) ShiftClock(ahead time.Duration) { s.ahead.Store(int64(ahead)) }

func (s *Server) now() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())).UTC() }
