package commands

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/node/buckets"
	"github.com/honeyant/honeyant/rpc/wire"
)

// policyCommands show, try and set the policy of a directory.
type policyCommands struct {
	meta  meta.Doer // wherever the leader is
	ask   askFunc
	known func() *honeyant.Map // this node's newest map
	level func() wire.Level
	paths *paths
}

func (pc *policyCommands) getPolicy(ctx context.Context, req PathRequest) (admin.PolicyStatus, error) {
	_, attr, err := pc.paths.find(ctx, req)
	if err != nil {
		return admin.PolicyStatus{}, err
	}
	r, err := meta.Do(ctx, pc.meta, &meta.GetPolicy{Volume: honeyant.MainVolume, Ino: attr.Ino})
	if err != nil {
		return admin.PolicyStatus{}, err
	}
	names, err := bucketConfigs(ctx, pc.meta, pc.level())
	if err != nil {
		return admin.PolicyStatus{}, err
	}
	s := pc.policyStatus(req.Path, r.Policy, names)
	if s.Trash, err = pc.retention(ctx, req, attr); err != nil {
		return s, err
	}
	if r.At != 0 {
		if p, err := meta.Do(ctx, pc.meta, &meta.Path{Volume: honeyant.MainVolume, Ino: r.At}); err == nil {
			s.From = p.Path + " of the volume"
		}
	}
	return s, nil
}

// policyStatus describes a policy's effect on the present machines.
func (pc *policyCommands) policyStatus(path string, p honeyant.Policy, names buckets.Configs) admin.PolicyStatus {
	m := pc.known()
	t := tree{path: path, policy: p, Keeping: p.On(m)}
	_, least := p.Effective(len(t.Holders))
	s := admin.PolicyStatus{Path: path, From: "default", Copies: t.Copies, Asked: t.Asked, Auto: p.Copies == 0, MinCopies: least, MinAuto: p.MinCopies == 0, Placement: p.Placement.String()}
	for _, id := range p.Pinned {
		s.Stores = append(s.Stores, names.Name(id))
	}
	if p.SyncNames {
		s.Names = "sync"
	}
	if p.Bucket != 0 {
		s.Bucket = names.Name(p.Bucket)
	}
	if p.Tier != 0 {
		s.Tier, s.AfterSeconds = names.Name(p.Tier), p.After.Seconds()
	}
	if !p.Far.IsZero() {
		s.Far = farText(p.Far, names)
	}
	if p.Far.Zone != "" {
		s.Notes = append(s.Notes, fmt.Sprintf("The machines in zone %s hold only far copies, for all directories, and do not vote.", p.Far.Zone))
	}
	if m != nil {
		if text, _ := t.warning(m); text != "" {
			s.Notes = append(s.Notes, text, t.remedy())
		}
	}
	return s
}

// resolvePolicy checks a request, completes its Policy, and returns its directory.
func (pc *policyCommands) resolvePolicy(ctx context.Context, req *PolicyRequest) (honeyant.Ino, error) {
	const op = "node.SetPolicy"
	_, attr, err := pc.paths.find(ctx, PathRequest{Path: req.Path, InVolume: req.InVolume})
	if err != nil {
		return 0, err
	}
	if !attr.IsDir() {
		return 0, honeyant.E(op, honeyant.NotDir, req.Path, errors.New("a policy can be set only on a directory"))
	}
	if attr.Ino.InSnapshot() {
		return 0, honeyant.E(op, honeyant.ReadOnly, req.Path, errors.New("a snapshot has no policy of its own; set it on the original directory"))
	}
	var was honeyant.FarPlace
	if len(req.Set) > 0 {
		now, err := meta.Do(ctx, pc.meta, &meta.GetPolicy{Volume: honeyant.MainVolume, Ino: attr.Ino})
		if err != nil {
			return 0, err
		}
		was = now.Policy.Far
		names, err := bucketConfigs(ctx, pc.meta, pc.level())
		if err != nil {
			return 0, err
		}
		if req.Policy, err = ResolvePolicy(now.Policy, req.Set, names.Resolve); err != nil {
			return 0, err
		}
	}
	m := pc.known()
	if p := req.Policy; (p.Bucket != 0 || p.Tier != 0 || p.After != 0) && pc.level() < 2 {
		return 0, honeyant.E(op, honeyant.Invalid, "", errors.New("the colony has no bucket; add one with honeyant store add s3://BUCKET"))
	}
	if req.Policy.SyncNames && pc.level() < 3 {
		return 0, honeyant.E(op, honeyant.Unsupported, "", errors.New("names=sync needs format level 3; upgrade all machines, then run `honeyant upgrade --finish`"))
	}
	if !req.Policy.Far.IsZero() && pc.level() < 3 {
		return 0, honeyant.E(op, honeyant.Unsupported, "", errors.New("far needs format level 3; upgrade all machines, then run `honeyant upgrade --finish`"))
	}
	if far := req.Policy.Far; far.Zone != "" && far != was && m != nil {
		if err := checkFarZone(m, far.Zone); err != nil {
			return 0, err
		}
	}
	for _, id := range req.Policy.Pinned {
		if s, ok := m.Store(id); !ok || s.State == honeyant.StoreRemoved {
			return 0, honeyant.E(op, honeyant.Invalid, id.String(), errors.New("no such store; `honeyant store ls` lists them"))
		}
	}
	return attr.Ino, nil
}

// setPolicy changes the given keys of the policy at a path, and returns the result.
func (pc *policyCommands) setPolicy(ctx context.Context, req PolicyRequest) (admin.PolicyStatus, error) {
	none := admin.PolicyStatus{}
	dir, err := pc.resolvePolicy(ctx, &req)
	if err != nil {
		return none, err
	}
	if only, err := pc.setRetention(ctx, dir, req); err != nil {
		return none, err
	} else if only {
		return pc.getPolicy(ctx, PathRequest{Path: req.Path, InVolume: req.InVolume})
	}
	// In the background, the leader propagates it down the tree and then migrates existing data.
	if _, err = meta.Do(ctx, pc.meta, &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: dir, Remove: req.Remove, Policy: req.Policy}); err != nil {
		return none, err
	}
	return pc.getPolicy(ctx, PathRequest{Path: req.Path, InVolume: req.InVolume})
}

// setRetention applies the trash key of a policy request, and reports whether it has no other key.
// The directory then keeps inheriting its copies and placement.
func (pc *policyCommands) setRetention(ctx context.Context, dir honeyant.Ino, req PolicyRequest) (only bool, err error) {
	op := &meta.SetRetention{Volume: honeyant.MainVolume, Ino: dir}
	at := slices.IndexFunc(req.Set, func(w string) bool { return strings.HasPrefix(w, "trash=") })
	if at >= 0 {
		op.Seconds, err = parseRetention(strings.TrimPrefix(req.Set[at], "trash="))
	} else if !req.Remove || pc.level() < 2 {
		return false, nil
	}
	if err == nil {
		_, err = meta.Do(ctx, pc.meta, op)
	}
	return len(req.Set) == 1, err
}

// retention returns the trash key of the policy at a path; "" while the colony has no trash.
func (pc *policyCommands) retention(ctx context.Context, at PathRequest, a honeyant.Attr) (_ string, err error) {
	if pc.level() < 2 || a.Ino.InSnapshot() {
		return "", nil
	}
	if !a.IsDir() {
		at.Path = path.Dir(at.Path)
		if _, a, err = pc.paths.find(ctx, at); err != nil {
			return "", err
		}
	}
	r, err := meta.Do(ctx, pc.meta, &meta.GetRetention{Volume: honeyant.MainVolume, Ino: a.Ino})
	if err != nil || r.Seconds < 0 {
		return "off", err
	}
	return config.DurationText(time.Duration(r.Seconds) * time.Second), nil
}
