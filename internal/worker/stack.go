package worker

// GrowStack gives a new goroutine a stack of 16 KiB. Growing it later, in deep calls, means copying
// and adjusting every frame several times: 6 % of the processor time of a small commit.
//
//go:noinline
func GrowStack() {
	var frame [10 << 10]byte
	use(frame[:])
}

//go:noinline
func use([]byte) {}
