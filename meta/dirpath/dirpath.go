// Package dirpath names directories in lists for people.
package dirpath

import (
	"context"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Find is meta.Path in the main volume, but gives a StandIn for a path that is too long. Any user
// can move a directory that deep, which must neither fail a list nor hide the directory from it.
func Find(ctx context.Context, d meta.Doer, dir honeyant.Ino) (*meta.PathReply, error) {
	r, err := meta.Do(ctx, d, &meta.Path{Volume: honeyant.MainVolume, Ino: dir})
	if errors.Is(err, honeyant.NameTooLong) {
		return &meta.PathReply{Path: StandIn(dir)}, nil
	}
	return r, err
}

// StandIn is shown in place of a directory's path.
func StandIn(dir honeyant.Ino) string { return fmt.Sprintf("/(directory %d)", dir) }
