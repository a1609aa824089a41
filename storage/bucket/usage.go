package bucket

import (
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
)

// Usage counts what providers charge for. Retries count too.
type Usage = honeyant.BucketUsage

// Meter adds up the usage of one or more clients. It is safe for concurrent use.
type Meter struct {
	// Added, if set, gets a signal from Add unless it is full.
	Added chan<- struct{}

	mu    sync.Mutex
	total Usage
}

// Add counts u.
func (m *Meter) Add(u Usage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.total = m.total.Plus(u)
	wait.Wake(m.Added)
}

// Usage returns the total.
func (m *Meter) Usage() Usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.total
}

// Take returns the total and resets it.
func (m *Meter) Take() (u Usage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	u, m.total = m.total, Usage{}
	return u
}
