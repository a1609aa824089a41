package handlers

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/meta/acl"
)

// userCommands are what ordinary users may run.
type userCommands struct {
	mounts Mounts
	paths  *paths
	access *access
	quotas *quotaCommands
	trash  *trashCommands
	status *statusCommands
	why    *whyCommands
}

// forUser returns the commands that any user of the machine may run, within that user's
// permissions. Nobody can empty the trash through them: it must outlast a user's mistakes.
func (uc *userCommands) forUser(who acl.Caller, local api.Methods) api.Methods {
	all := api.Methods{"ping": local["ping"], "job.get": local["job.get"]}
	all.Add(api.Bind(api.StatusMethod, func(ctx context.Context, _ api.None) (api.Status, error) {
		return uc.userStatus(ctx, who)
	}))
	own := api.NewMethods(api.Bind(api.WhyMethod, uc.userWhy), api.Bind(api.QuotaLsMethod, uc.userQuotas))
	own["trash.undelete"] = api.Typed(uc.trash.continueRestore) // a user's request names no caller
	for _, name := range []string{"trash.ls", "trash.restore", "trash.door.ls", "trash.door.restore", "trash.ls.start", "trash.restore.start"} {
		own[name] = local[name]
	}
	for name, method := range own {
		all[name] = func(ctx context.Context, params json.RawMessage) (any, error) {
			if !slices.ContainsFunc(uc.mounts.Status(), func(m api.MountStatus) bool { return reachesMount(who, m.Path) }) {
				return nil, honeyant.E("", honeyant.Permission, "", errors.New("you can reach no mount of the colony on this machine; run it with sudo"))
			}
			return method(context.WithValue(ctx, callerKey{}, &who), params)
		}
	}
	return all
}

// reachesMount reports whether the modes of the local directories above a mount let a user pass.
func reachesMount(who acl.Caller, at string) bool {
	for at != "/" {
		at = path.Dir(at)
		info, err := os.Stat(at)
		if err != nil {
			return false
		}
		if s := info.Sys().(*syscall.Stat_t); !(acl.Gate{UID: s.Uid, GID: s.Gid, Mode: s.Mode}).Allows(who, acl.Search) {
			return false
		}
	}
	return true
}

func (uc *userCommands) userWhy(ctx context.Context, req api.PathRequest) (api.WhyReport, error) {
	if err := uc.access.reachLocal(ctx, req.Path); err != nil {
		return api.WhyReport{}, err
	}
	return uc.why.why(ctx, req)
}

// userQuotas lists the quotas of a path that the caller can reach. Without a path, it lists those
// that the caller could find by listing directories.
func (uc *userCommands) userQuotas(ctx context.Context, req api.PathRequest) (shown []api.QuotaStatus, err error) {
	want := uint16(acl.Read | acl.Search)
	if req.Path != "" {
		if want, err = acl.Search, uc.access.reachLocal(ctx, req.Path); err != nil {
			return nil, err
		}
	}
	list, err := uc.quotas.listQuotas(ctx, api.PathRequest{Path: req.Path})
	root := uc.paths.anyMount()
	return slices.DeleteFunc(list, func(q api.QuotaStatus) bool {
		return uc.access.pass(ctx, strings.TrimPrefix(q.Path, root), want) != nil
	}), err
}

// namesPath matches a sentence with an absolute path or a URL in it.
var namesPath = lazyregexp.New(`(^|[^\pL\pN])/`)

// userStatus is status without the paths of other people's files, and without the addresses of
// buckets and clients.
func (uc *userCommands) userStatus(ctx context.Context, who acl.Caller) (api.Status, error) {
	all, err := uc.status.statusHiding(ctx, func(at string) bool { // unless listings lead there
		root, rel, err := uc.paths.within(at)
		return err != nil || !reachesMount(who, root) || uc.access.pass(context.WithValue(ctx, callerKey{}, &who), rel, acl.Read|acl.Search) != nil
	})
	s := api.Status{ // a new part stays hidden until it is listed here
		Patience: all.Patience,
		Health:   all.Health, Headline: all.Headline, Findings: slices.Clone(all.Findings), Summary: slices.Clone(all.Summary),
		Cluster: all.Cluster, Self: all.Self, Leader: all.Leader, CanLose: all.CanLose, Doubt: slices.Clone(all.Doubt),
		Nodes: slices.Clone(all.Nodes), Chunks: all.Chunks, Backup: all.Backup, Snapshots: all.Snapshots, Bytes: all.Bytes, Heal: all.Heal,
		Balance: all.Balance, Mounts: all.Mounts, Memory: all.Memory, UptimeSec: all.UptimeSec,
		Paths: all.Paths, BesidesRelays: all.BesidesRelays, Drill: all.Drill, Losses: all.Losses, Unwatched: all.Unwatched,
		Availability: all.Availability,
	}
	hideHosted(&s)
	texts := []*string{&s.Headline, &s.Heal.Stuck}
	for i := range s.Nodes {
		texts = append(texts, &s.Nodes[i].Reason)
	}
	for i := range s.Doubt {
		texts = append(texts, &s.Doubt[i])
	}
	for i := range s.Findings {
		f := &s.Findings[i]
		f.Key, _, _ = strings.Cut(f.Key, "/")
		texts = append(texts, &f.Title, &f.Cause, &f.Do)
	}
	for i := range s.Summary {
		texts = append(texts, &s.Summary[i])
	}
	for _, text := range texts {
		if namesPath.MatchString(*text) && *text != unwatchedText(s.Unwatched) {
			*text = "This names a path; `sudo honeyant status` shows it."
		}
	}
	return s, err
}
