package localstate

import (
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// fullPause is how long the leader is asked for what needs room for metadata, after it said that it
// has none left.
const fullPause = 5 * time.Second

var errMetadataFull = errors.New("the disk of the metadata is full: only deletes are possible")

// metadataFullFor tells the changes that are the leader's to refuse, since it has no room for
// metadata: what is answered here it cannot refuse any more. Bytes that write(2) has taken are
// committed all the same. st.mu is held.
func (st *State) metadataFullFor(op meta.Op) bool {
	if st.fullUntil.IsZero() || !meta.Grows(op) {
		return false
	}
	if _, commit := op.(*meta.Commit); commit {
		return false
	}
	return time.Now().Before(st.fullUntil)
}

// Full reports whether bytes for a held file would have to be refused.
func (st *State) Full(ino honeyant.Ino) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	if !st.fullUntil.IsZero() && time.Now().Before(st.fullUntil) && st.shadow.Has(ino) {
		return errMetadataFull
	}
	return nil
}
