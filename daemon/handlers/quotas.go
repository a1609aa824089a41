package handlers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/shell"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// setsLimit reports whether the request sets a limit, and does not only lift them.
func setsLimit(req api.QuotaRequest) bool {
	return req.Bytes != nil && *req.Bytes != 0 || req.Files != nil && *req.Files != 0
}

// quotaCommands set and list the quotas of directories.
type quotaCommands struct {
	meta  meta.Doer // wherever the leader is
	paths *paths
}

func (qc *quotaCommands) setQuota(ctx context.Context, req api.QuotaRequest) (none api.None, _ error) {
	_, a, err := qc.paths.find(ctx, req.PathRequest)
	if errors.Is(err, honeyant.NotExist) && setsLimit(req) && !req.InVolume {
		err = honeyant.E("", honeyant.NotExist, "", fmt.Errorf("there is no directory %s. Check the name, or create it first: mkdir -p %s (add -m 700 for a user's private folder, which otherwise appears at their first login)",
			req.Path, shell.Word(req.Path)))
	}
	if err != nil {
		return none, err
	}
	if !a.IsDir() {
		return none, honeyant.E("", honeyant.NotDir, req.Path, errors.New("a quota can be set only on a directory"))
	}
	op := &meta.SetQuota{Volume: honeyant.MainVolume, Ino: a.Ino}
	if a.Quota != 0 {
		r, err := meta.Do(ctx, qc.meta, &meta.GetQuotas{Volume: honeyant.MainVolume, Quota: a.Quota})
		if err != nil {
			return none, err
		}
		if len(r.Quotas) > 0 && r.Quotas[0].Dir == a.Ino {
			op.Limit = r.Quotas[0].Limit
		}
	}
	op.Limit = record.Amount{Bytes: *cmp.Or(req.Bytes, &op.Limit.Bytes), Files: *cmp.Or(req.Files, &op.Limit.Files)}
	_, err = meta.Do(ctx, qc.meta, op)
	return none, err
}

// listQuotas lists the quotas that count a path, or all of them if it is empty.
func (qc *quotaCommands) listQuotas(ctx context.Context, req api.PathRequest) ([]api.QuotaStatus, error) {
	list, op := []api.QuotaStatus{}, &meta.GetQuotas{Volume: honeyant.MainVolume}
	if err := qc.paths.flushLocal(ctx); err != nil {
		return list, err
	}
	if req.Path != "" {
		_, a, err := qc.paths.find(ctx, req)
		if op.Quota = a.Quota; err != nil || a.Quota == 0 {
			return list, err
		}
	}
	for root, more := qc.paths.anyMount(), true; more; {
		r, err := meta.Do(ctx, qc.meta, op)
		if err != nil {
			return nil, err
		}
		for _, q := range r.Quotas {
			op.After = q.ID
			p, err := meta.FindDirPath(ctx, qc.meta, q.Dir)
			if errors.Is(err, honeyant.Stale) || err == nil && p.Orphan {
				continue // the directory was deleted
			} else if err != nil {
				return nil, err
			}
			if caller(ctx) != nil && p.Path == meta.DirPathStandIn(q.Dir) {
				continue // without its path, nobody can tell whether this user reaches it
			}
			q.Limit = shownLimit(p.Path, q.Limit)
			list = append(list, quotaStatus(path.Join(root, p.Path), q, r.Counting))
		}
		more = op.Quota == 0 && len(r.Quotas) > 0
	}
	slices.SortFunc(list, func(a, b api.QuotaStatus) int { return cmp.Compare(a.Path, b.Path) })
	return list, nil
}

// shownLimit hides the limit that keeps programs out of /.conflicts. It is always exceeded, and
// refuses no copy, so the directory is never full.
func shownLimit(dir string, limit record.Amount) record.Amount {
	if limit == (record.Amount{Bytes: 1, Files: 1}) && path.Dir(dir) == "/" && strings.HasPrefix(dir, "/.conflicts") {
		return record.Amount{}
	}
	return limit
}

func quotaStatus(dir string, q meta.QuotaState, counting bool) api.QuotaStatus {
	return api.QuotaStatus{
		Path: dir, Counting: counting,
		UsedBytes: q.Used.Bytes, LimitBytes: q.Limit.Bytes,
		UsedFiles: q.Used.Files, LimitFiles: q.Limit.Files,
	}
}
