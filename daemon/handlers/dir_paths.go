package handlers

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// dirPaths tells links where their folders are now. It recalls no lease, since strangers cause it.
// A path is empty if its directory is gone or too deep, and is bytes because it need not be UTF-8.
func (tr *treeReport) dirPaths(ctx context.Context, dirs []uint64) ([][]byte, error) {
	paths := make([][]byte, len(dirs))
	for i, dir := range dirs {
		found, err := meta.Do(ctx, applied{tr.state}, &meta.Path{Volume: honeyant.MainVolume, Ino: honeyant.Ino(dir)})
		switch kind := honeyant.KindOf(err); {
		case err == nil:
			paths[i] = []byte(found.Path)
		case kind != honeyant.Stale && kind != honeyant.NotExist && kind != honeyant.NameTooLong && kind != honeyant.Unsupported:
			return nil, err
		}
	}
	return paths, nil
}
