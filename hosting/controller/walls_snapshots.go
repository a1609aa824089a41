// This file opens or closes the directory that holds all snapshots, since each snapshot keeps the
// modes of its time. No snapshot changes.

package controller

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// SetSnapshots says whether only root may enter the snapshots. It runs on the leader.
func SetSnapshots(ctx context.Context, leader meta.Doer, closed bool) error {
	home, err := meta.Do(ctx, leader, &meta.Lookup{Volume: honeyant.MainVolume, Parent: honeyant.RootIno, Name: honeyant.SnapshotDir})
	if errors.Is(err, honeyant.NotExist) || err == nil && !home.Attr.Ino.InSnapshot() {
		return honeyant.E("", honeyant.Invalid, "", errors.New("the colony has never had a snapshot"))
	}
	if err != nil {
		return err
	}
	op := &meta.SetAttr{Volume: honeyant.MainVolume, Ino: home.Attr.Ino, Valid: meta.SetMode, Mode: 0o755}
	if closed {
		op.Mode = WallMode
	}
	_, err = meta.Do(ctx, leader, op)
	return err
}
