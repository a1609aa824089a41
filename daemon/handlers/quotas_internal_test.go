package handlers

import (
	"cmp"
	"maps"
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

func TestAChangeOfOneLimitLeavesAllOthers(t *testing.T) {
	withRig(t, func(r *rig) {
		dirs := []string{"a", "a/inner", "b"}
		want := map[string][2]int64{}
		change := func(dir string, bytes, files *int64) {
			at := api.PathRequest{Path: "/mnt/" + dir}
			r.ok(r.quotas().setQuota(r.ctx, api.QuotaRequest{PathRequest: at, Bytes: bytes, Files: files}))
			before := want[at.Path]
			want[at.Path] = [2]int64{*cmp.Or(bytes, &before[0]), *cmp.Or(files, &before[1])}
			list, err := r.quotas().listQuotas(r.ctx, api.PathRequest{})
			got := map[string][2]int64{}
			for _, q := range list {
				got[q.Path] = [2]int64{q.LimitBytes, q.LimitFiles}
			}
			if err != nil || !maps.Equal(got, want) {
				r.t.Fatalf("after a change of %s: got %v, want %v: %v", dir, got, want, err)
			}
		}
		for i, dir := range dirs { // the inner one must not inherit a limit
			r.put(dir+"/file", nil)
			change(dir, new(int64(1+i)<<20), nil)
			change(dir, nil, new(int64(100+i)))
		}
		for i, dir := range dirs {
			change(dir, new(int64(1+i)<<30), nil)
			change(dir, nil, new(int64)) // 0 lifts this limit alone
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
