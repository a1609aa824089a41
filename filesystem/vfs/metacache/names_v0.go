package metacache

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
)

// Names of version 0.5.0, for programs that use them. Package vfs does not.

// HeldAttr is Holds, but also returns the file's attributes.
func (st *State) HeldAttr(ino honeyant.Ino) (honeyant.Attr, bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.holdings.attr(ino)
}

// Appended reports whether a file is held, and then counts an append to it as a change in its turn.
func (st *State) Appended(ino honeyant.Ino) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	_, held := st.holdings.attr(ino)
	if held {
		st.holdings.shadow.Touch(ino)
	}
	return held
}

// TakeToAppend requests the lease on a file, even if others have it open.
func (st *State) TakeToAppend(ctx context.Context, s *session.Session, ino honeyant.Ino) {
	if s.Exclusive && !st.Holds(ino) {
		st.taker.takeMissing(ctx, s, missingLease{ino: ino, evenIfOpen: true})
	}
}

// ReadGrown takes a hint that a reader is behind in a growing file. Readers need no such hint.
func (st *State) ReadGrown(honeyant.Ino, bool) {}
