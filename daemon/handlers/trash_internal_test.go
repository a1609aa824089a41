package handlers

import (
	"context"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
)

func TestLeaderGetsPathsOfTheVolume(t *testing.T) {
	withRig(t, func(r *rig) {
		var deleted trash.Wanted
		var kept snapshot.Wanted
		ask := askOf(api.Methods{
			"trash.undelete": api.Typed(func(_ context.Context, req UndeleteRequest) (api.None, error) {
				deleted = req.Wanted
				return api.None{}, nil
			}),
			"snapshot.bring": api.Typed(func(_ context.Context, w snapshot.Wanted) (api.None, error) {
				kept = w
				return api.None{}, nil
			}),
		})
		tc := &trashCommands{ask: ask, paths: r.paths, access: &access{}}
		got, err := tc.restoreDeleted(r.ctx, trash.Wanted{Path: "/mnt/a/../b", To: "/mnt/c"})
		if err != nil || got.Root != "/mnt" || deleted.Path != "b" || deleted.To != "/c" {
			r.t.Errorf("trash: got %+v, %v; the leader got %+v", got, err, deleted)
		}
		begun, err := (&snapshotCommands{ask: ask, paths: r.paths}).restoreSnapshot(r.ctx, snapshot.Wanted{Path: "/mnt/b", To: "/mnt"})
		if err != nil || begun.Root != "/mnt" || kept.Path != "b" || kept.To != "/" {
			r.t.Errorf("snapshot: got %+v, %v; the leader got %+v", begun, err, kept)
		}
	})
}
