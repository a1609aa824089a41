package buffers

import "context"

// Spare lends a few buffers of one size, allocated on first use. It is safe for concurrent use.
type Spare struct {
	size int
	kept chan []byte // nil stands for a buffer that is not allocated yet
}

// NewSpare returns a Spare with count buffers of size bytes.
func NewSpare(count, size int) *Spare {
	s := &Spare{size: size, kept: make(chan []byte, count)}
	for range count {
		s.kept <- nil
	}
	return s
}

// Take waits for a buffer until ctx ends. Return the buffer with Give.
func (s *Spare) Take(ctx context.Context) ([]byte, error) {
	select {
	case b := <-s.kept:
		return s.allocated(b), nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Try is Take, but returns nil instead of waiting.
func (s *Spare) Try() []byte {
	select {
	case b := <-s.kept:
		return s.allocated(b)
	default:
		return nil
	}
}

func (s *Spare) allocated(b []byte) []byte {
	if b == nil {
		return make([]byte, s.size)
	}
	return b
}

// Give returns a buffer from Take.
func (s *Spare) Give(b []byte) { s.kept <- b }
