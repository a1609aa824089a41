package handlers

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

func (r *rig) quotas() *quotaCommands {
	return &quotaCommands{meta: r.direct, paths: r.paths}
}

func TestQuotaKeepsTheLimitThatIsNotGiven(t *testing.T) {
	withRig(t, func(r *rig) {
		r.put("home/a", nil)
		at := api.PathRequest{Path: "/mnt/home"}
		r.ok(r.quotas().setQuota(r.ctx, api.QuotaRequest{PathRequest: at, Bytes: new(int64(1 << 20))}))
		r.ok(r.quotas().setQuota(r.ctx, api.QuotaRequest{PathRequest: at, Files: new(int64(10))}))
		list, err := r.quotas().listQuotas(r.ctx, api.PathRequest{})
		if err != nil || len(list) != 1 || list[0].Path != at.Path || list[0].LimitBytes != 1<<20 || list[0].LimitFiles != 10 {
			r.t.Errorf("got %+v, %v", list, err)
		}
	})
}

func TestAMissingDirectoryIsNamedInFull(t *testing.T) {
	withRig(t, func(r *rig) {
		at := api.PathRequest{Path: "/mnt/my home/kid"}
		_, err := r.quotas().setQuota(r.ctx, api.QuotaRequest{PathRequest: at, Bytes: new(int64(1 << 20))})
		wantError(r.t, err, honeyant.NotExist, "there is no directory /mnt/my home/kid")
		wantError(r.t, err, honeyant.NotExist, "mkdir -p '/mnt/my home/kid'")
		_, err = r.quotas().setQuota(r.ctx, api.QuotaRequest{PathRequest: at, Bytes: new(int64), Files: new(int64)})
		wantError(r.t, err, honeyant.NotExist, "/mnt/my home/kid: does not exist")
		_, _, err = r.paths.find(r.ctx, at) // as for policies
		wantError(r.t, err, honeyant.NotExist, "/mnt/my home/kid: does not exist")
	})
}
