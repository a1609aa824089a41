package commands

import (
	"context"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/snapshot"
	"github.com/honeyant/honeyant/trash"
)

func TestLeaderGetsPathsOfTheVolume(t *testing.T) {
	withRig(t, func(r *rig) {
		var deleted trash.Wanted
		var kept snapshot.Wanted
		ask := askOf(admin.Methods{
			"trash.undelete": admin.Typed(func(_ context.Context, req undeleteRequest) (admin.None, error) {
				deleted = req.Wanted
				return admin.None{}, nil
			}),
			"snapshot.bring": admin.Typed(func(_ context.Context, w snapshot.Wanted) (admin.None, error) {
				kept = w
				return admin.None{}, nil
			}),
		})
		tc := &trashCommands{ask: ask, level: r.levelNow, paths: r.paths, access: &access{}}
		got, err := tc.restoreDeleted(r.ctx, trash.Wanted{Path: "/mnt/a/../b", To: "/mnt/c"})
		if err != nil || got.Root != "/mnt" || deleted.Path != "b" || deleted.To != "/c" {
			r.t.Errorf("trash: got %+v, %v; the leader got %+v", got, err, deleted)
		}
		begun, err := (&snapshotCommands{ask: ask, paths: r.paths}).restoreSnapshot(r.ctx, snapshot.Wanted{Path: "/mnt/b", To: "/mnt"})
		if err != nil || begun.Root != "/mnt" || kept.Path != "b" || kept.To != "/" {
			r.t.Errorf("snapshot: got %+v, %v; the leader got %+v", begun, err, kept)
		}
		// A leader of level 2 would ignore who asks.
		r.level = 2
		_, err = tc.restoreDeleted(context.WithValue(r.ctx, callerKey{}, &acl.Caller{UID: 1000}), trash.Wanted{Path: "/mnt/b"})
		wantError(r.t, err, honeyant.Unsupported, "")
	})
}
