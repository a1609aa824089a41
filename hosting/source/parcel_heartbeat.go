// This file lets the receiver notice that the sender has gone. After the files, the sender keeps
// its stream open and writes a byte now and then, since sshd may overlook a dead peer for hours.

package source

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// takesHeartbeats follows the greeting of a receiver that knows Request.Heartbeats.
	takesHeartbeats = " heartbeats"

	heartbeatPace = 5 * time.Second
	// heartbeatDeadline is also how long the sender's ssh waits for a silent machine.
	heartbeatDeadline = time.Minute
)

// startHeartbeats returns the function that ends them and closes the stream.
func (s *Sender) startHeartbeats() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for wait.For(ctx, heartbeatPace) == nil {
			_, _ = s.To.Write([]byte{'\n'}) // a receiver that has ended needs none
		}
	}()
	return func() {
		cancel()
		_ = s.To.Close() // as above
	}
}

// WatchSender returns a function that reports whether the sender has ended or is silent. That is
// always false for a sender without heartbeats. Call it once, after all files have been read.
func (r *Receiver) WatchSender() (hasGone func() bool) {
	var gone atomic.Bool
	if !r.Request.Heartbeats {
		return gone.Load
	}
	silence := time.AfterFunc(heartbeatDeadline, func() { gone.Store(true) })
	go func() {
		defer silence.Stop()
		for {
			_, err := r.raw.ReadByte()
			silence.Reset(heartbeatDeadline)
			gone.Store(err != nil)
			if err != nil {
				return
			}
		}
	}()
	return gone.Load
}
