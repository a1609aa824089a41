package objects

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket"
)

// current returns the store for settings that are at most maxAge old.
func (s *Store) current(ctx context.Context, maxAge time.Duration) (*Store, error) {
	if s.o.Current == nil {
		return s, nil
	}
	now, err := s.o.Current(ctx, maxAge)
	if err != nil {
		return nil, s.refusal(err)
	}
	return now, nil
}

// anywhere calls read here, and for a damaged object also where a move may have left or put it.
func (s *Store) anywhere(ctx context.Context, read func(*Store) error) error {
	err := read(s)
	if !Damaged(err) {
		return err
	}
	if s.o.Former != nil {
		if there := read(s.o.Former); there == nil {
			return nil
		} else if !Damaged(there) {
			err = there
		}
	}
	now, unknown := s.current(ctx, 0)
	switch {
	case unknown != nil:
		return unknown
	case now != s:
		return now.anywhere(ctx, read)
	}
	return err
}

// FinishMove copies the objects that only the former location has, and then calls Options.Moved.
// It calls pause after each copy. Its listings are complete: Put acknowledges no upload that has
// ended at the former location after the move.
func (s *Store) FinishMove(ctx context.Context, pause func(context.Context) error) error {
	s, err := s.current(ctx, 0)
	if err != nil || s.o.Former == nil || s.o.ReadOnly != nil {
		return err
	}
	if err := s.mayChange(ctx); err != nil {
		return err
	}
	for _, prefix := range []string{Backups, Chunks, Packs} {
		for o, err := range s.leftBehind(ctx, prefix) {
			if err == nil {
				err = errors.Join(s.fetch(ctx, o), pause(ctx))
			}
			if err != nil {
				return err
			}
		}
	}
	return s.o.Moved(ctx)
}

// leftBehind yields the objects that are whole only at the former location.
func (s *Store) leftBehind(ctx context.Context, prefix string) iter.Seq2[Listed, error] {
	return func(yield func(Listed, error) bool) {
		next, stop := iter.Pull2(s.List(ctx, prefix))
		defer stop()
		here, hereErr, more := next()
		for there, err := range s.o.Former.List(ctx, prefix) {
			for more && hereErr == nil && here.Key() < there.Key() {
				here, hereErr, more = next()
			}
			if err = errors.Join(err, hereErr); err != nil {
				yield(Listed{}, err)
				return
			}
			if there.Whole && here != there && !yield(there, nil) {
				return
			}
		}
	}
}

// fetch copies an object from the former location and reads it back. It skips a damaged one.
func (s *Store) fetch(ctx context.Context, o Listed) error {
	n := o.Name
	if n.Packed() {
		return s.fetchPack(ctx, o)
	}
	if n.Length() == 0 || n.Length() > honeyant.ChunkSize {
		return nil // no upload has made it
	}
	_, err := s.upload(ctx, n, nil, func(p []byte) error { return s.o.Former.ReadAt(ctx, n, p, 0) })
	if Damaged(err) && !errors.Is(err, bucket.ErrArchived) {
		return nil
	} else if err == nil {
		_, err = s.verify(ctx, n)
	}
	return err
}
