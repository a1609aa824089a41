package objects

import (
	"context"
	"iter"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket"
)

// A Guard keeps two copies of a colony from changing the same bucket.
type Guard interface {
	// MayChange is asked before each upload and deletion.
	MayChange(context.Context) error
	// Announce is told of each chunk of a backup before its upload, and may refuse it.
	Announce(context.Context, Name) error
	// Spares reports whether an object must not be deleted yet.
	Spares(Name) bool
}

func (s *Store) mayChange(ctx context.Context) error {
	if s.o.Guard == nil {
		return nil
	}
	if err := s.o.Guard.MayChange(ctx); err != nil {
		return s.refusal(err)
	}
	return nil
}

func (s *Store) announce(ctx context.Context, n Name) error {
	if s.o.Guard == nil || !n.ID.IsBackup() {
		return nil
	}
	if err := s.o.Guard.Announce(ctx, n); err != nil {
		return s.refusal(err)
	}
	return nil
}

// Spares reports whether Delete would refuse an object for now.
func (s *Store) Spares(n Name) bool { return s.o.Guard != nil && s.o.Guard.Spares(n) }

// BackupsFrom is List for the chunks of backups from an ID on.
func (s *Store) BackupsFrom(ctx context.Context, first honeyant.ChunkID) iter.Seq2[Listed, error] {
	return s.list(ctx, bucket.Query{Prefix: Backups, After: Backups + first.String()})
}
