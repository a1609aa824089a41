package localstate

import (
	"context"

	"github.com/honeyant/honeyant"
)

// A program's call whose answer did not get through before the process was killed is made again, to
// the next process. What it changed must not be changed twice, or the program would hear that a
// directory exists which it has just made.

// RequestKey is under which a context has the number (uint64) of a program's call, by which Done
// knows it again.
type RequestKey struct{}

func (st *State) requestOf(ctx context.Context) uint64 {
	if st.o.Ledger == nil {
		return 0
	}
	request, _ := ctx.Value(RequestKey{}).(uint64)
	return request
}

// Done reports whether an earlier process has carried out a call, and which inode that made, 0 for
// none.
func (st *State) Done(request uint64) (made honeyant.Ino, ok bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	made, ok = st.requests[request]
	return made, ok
}
