package syncx

import "sync"

// Mutex is a lock that may be held during a call. Unlike with sync.Mutex, simulated time passes
// while somebody waits for it. The zero value is ready.
type Mutex struct {
	once sync.Once
	turn Turn
}

// Lock waits for the holder, whose call must have a deadline.
func (m *Mutex) Lock() {
	m.once.Do(func() { m.turn = New(1) })
	m.turn <- struct{}{}
}

// Unlock lets the next one in.
func (m *Mutex) Unlock() { m.turn.Give() }
