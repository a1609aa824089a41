package wait

// Wake wakes the goroutine that waits on ch, without blocking. With a buffer of one, a wake-up that
// finds it busy is kept.
func Wake(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// Over reports whether ch is closed.
func Over(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}
