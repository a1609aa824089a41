package handlers

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta/acl"
)

func TestClosedDirectoryHidesWhatIsBelow(t *testing.T) {
	withRig(t, func(r *rig) {
		r.ok(r.volume.Make(r.ctx, vfs.NewNode{Parent: honeyant.RootIno, Name: "closed", Mode: honeyant.ModeDir | 0o700}))
		for _, dir := range []string{"closed/secret", "open/shared"} {
			r.put(dir+"/a", nil)
			r.ok(r.quotas().setQuota(r.ctx, api.QuotaRequest{PathRequest: api.PathRequest{Path: "/mnt/" + dir}, Files: new(int64(10))}))
		}
		uc := &userCommands{mounts: r.mounts, paths: r.paths, access: &access{meta: r.direct, paths: r.paths}, quotas: r.quotas()}
		methods := uc.forUser(acl.Caller{UID: 1000, Groups: []uint32{1000}}, api.Methods{"trash.empty": nil})
		if _, there := methods["trash.empty"]; there {
			r.t.Error("a user may empty the trash")
		}
		var list []api.QuotaStatus
		if err := Call(r.ctx, methods["quota.ls"], api.PathRequest{}, &list); err != nil || len(list) != 1 || list[0].Path != "/mnt/open/shared" {
			r.t.Errorf("got %+v, %v", list, err)
		}
		for _, name := range []string{"quota.ls", "why"} {
			wantError(r.t, Call(r.ctx, methods[name], api.PathRequest{Path: "/mnt/closed/secret"}, nil), honeyant.Permission, "closed to you")
		}
	})
}
