package users

import (
	"context"
	"time"
)

// watchEvery is how soon a session that waits learns of a change. The file may lie on a colony,
// where inotify does not see other machines.
const watchEvery = 250 * time.Millisecond

// Watch calls end once valid reports false, unless stop was called before.
func Watch(valid func() bool, end func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	first := time.AfterFunc(watchEvery, func() { // most requests are over by then
		for valid() {
			select {
			case <-ctx.Done():
				return
			case <-time.After(watchEvery):
			}
		}
		if ctx.Err() == nil {
			end()
		}
	})
	return func() {
		first.Stop()
		cancel()
	}
}
