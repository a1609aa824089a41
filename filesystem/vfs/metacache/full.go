package metacache

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// fullQuestion bounds the wait for the leader to say whether it is still full.
const fullQuestion = time.Second

var errMetadataFull = errors.New("the disk of the metadata is full: only deletes are possible")

// metadataFullFor reports whether op must go to the leader because the metadata disk is full. The
// leader cannot refuse a change that was already acknowledged locally. Commits are exempt, because
// write(2) has accepted their bytes. mu is held.
func (fl *flusher) metadataFullFor(op meta.Op) bool {
	if fl.fullUntil.IsZero() || !meta.Grows(op) {
		return false
	}
	if _, commit := op.(*meta.Commit); commit {
		return false
	}
	return time.Now().Before(fl.fullUntil)
}

// Full returns an error if writes to a held file must be refused because the metadata disk is full.
// It asks the leader before it refuses: there may be room again, or another leader.
func (fl *flusher) Full(ino honeyant.Ino) error {
	fl.mu.Lock()
	s := fl.held.owner
	paused := !fl.fullUntil.IsZero() && time.Now().Before(fl.fullUntil) && fl.held.shadow.Has(ino)
	fl.mu.Unlock()
	if !paused || s == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(fl.o.Context, fullQuestion)
	defer cancel()
	if !fl.taker.reserve(ctx, s) { // harmless, and leaders of all releases refuse it while they are full
		return errMetadataFull
	}
	fl.mu.Lock()
	defer fl.mu.Unlock()
	fl.fullUntil = time.Time{}
	return nil
}
