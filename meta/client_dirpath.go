// This file finds a directory's path from its inode number, for lists that people read.

package meta

import (
	"context"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
)

// FindDirPath is Path in the main volume, but gives a DirPathStandIn for a path that is too long.
// Any user can move a directory that deep, which must neither fail a list nor hide the directory
// from it.
func FindDirPath(ctx context.Context, d Doer, dir honeyant.Ino) (*PathReply, error) {
	r, err := Do(ctx, d, &Path{Volume: honeyant.MainVolume, Ino: dir})
	if errors.Is(err, honeyant.NameTooLong) {
		return &PathReply{Path: DirPathStandIn(dir)}, nil
	}
	return r, err
}

// DirPathStandIn is shown in place of a directory's path.
func DirPathStandIn(dir honeyant.Ino) string { return fmt.Sprintf("/(directory %d)", dir) }
