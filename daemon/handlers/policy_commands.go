package handlers

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

// policyCommands show, try and set the policy of a directory.
type policyCommands struct {
	self  honeyant.NodeID
	meta  meta.Doer // wherever the leader is
	ask   askFunc
	known func() *honeyant.Map // this node's newest map
	level func() wire.Level
	paths *paths
}

func (pc *policyCommands) getPolicy(ctx context.Context, req api.PathRequest) (api.PolicyStatus, error) {
	_, attr, err := pc.paths.find(ctx, req)
	if err != nil {
		return api.PolicyStatus{}, err
	}
	r, err := meta.Do(ctx, pc.meta, &meta.GetPolicy{Volume: honeyant.MainVolume, Ino: attr.Ino})
	if err != nil {
		return api.PolicyStatus{}, err
	}
	names, err := pc.bucketNames(ctx)
	if err != nil {
		return api.PolicyStatus{}, err
	}
	s := pc.policyStatus(req.Path, r.Policy, names)
	noteNaming(&s, r.Policy, r.Named)
	if s.Trash, err = pc.retention(ctx, req, attr); err != nil {
		return s, err
	}
	if r.At != 0 {
		if p, err := meta.FindDirPath(ctx, pc.meta, r.At); err == nil {
			s.From = p.Path + " of the volume"
		}
	}
	return s, nil
}

// policyStatus describes a policy's effect on the present machines.
func (pc *policyCommands) policyStatus(path string, p honeyant.Policy, names buckets.Configs) api.PolicyStatus {
	m := pc.known()
	t := tree{path: path, policy: p, Keeping: p.On(m)}
	_, least := p.Effective(len(t.Holders))
	s := api.PolicyStatus{Path: path, From: "default", Copies: t.Copies, Asked: t.Asked, Auto: p.Copies == 0, MinCopies: least, MinAuto: p.MinCopies == 0, Placement: p.Placement.String()}
	for _, id := range p.Pinned {
		s.Stores = append(s.Stores, names.Name(id))
	}
	if p.SyncNames || p.LazyNames {
		s.Names = namesText(p)
	}
	if int(p.MinCopies) > t.Asked {
		s.Notes = append(s.Notes, fmt.Sprintf("min_copies=%d counts only up to the %d copies that are asked for. Set copies=%[1]d too.", p.MinCopies, t.Asked))
	}
	if least < min(int(p.MinCopies), t.Asked) {
		s.Notes = append(s.Notes, fmt.Sprintf("min_copies=%d is set, but counts only up to the number of machines that can hold a copy. Until more join, a write succeeds with %d.", p.MinCopies, least))
	}
	if p.LazyNames {
		s.Notes = append(s.Notes, "A crash or a pause can undo the last second's changes of names here. Keep queues, lock directories and SQLite databases elsewhere.")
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

// noteNaming tells which keys a directory's policy inherits, and which it has set to off.
func noteNaming(s *api.PolicyStatus, p honeyant.Policy, named meta.Naming) {
	for _, key := range []string{"copies", "min_copies", "placement", "names", "tier", "bucket", "far"} {
		set := policyWord(key, p, buckets.Configs{}) != defaultWord(key)
		if own := named.For(p)&inheritedKeys[key] != 0; own && !set && isPlaceKey(key) {
			s.Off = append(s.Off, key)
		} else if set && !own {
			s.Inherited = append(s.Inherited, key)
		}
	}
}

// resolvePolicy checks a request, and completes its policy.
func (pc *policyCommands) resolvePolicy(ctx context.Context, req PolicyRequest) (*policyChange, error) {
	const op = "node.SetPolicy"
	_, attr, err := pc.paths.find(ctx, api.PathRequest{Path: req.Path, InVolume: req.InVolume})
	if err != nil {
		return nil, err
	}
	if !attr.IsDir() {
		return nil, honeyant.E(op, honeyant.NotDir, req.Path, errors.New("a policy can be set only on a directory"))
	}
	if attr.Ino.InSnapshot() {
		return nil, honeyant.E(op, honeyant.ReadOnly, req.Path, errors.New("a snapshot has no policy of its own; set it on the original directory"))
	}
	c := &policyChange{Dir: attr.Ino, Policy: req.Policy, Remove: req.Remove}
	var was honeyant.FarPlace
	if len(req.Set) > 0 {
		if was, err = pc.applyWords(ctx, c, req.Set); err != nil {
			return nil, err
		}
	} else if !req.Remove {
		c.Keys = []string{"copies", "min_copies", "placement", "bucket", "tier", "far", "names"}
		c.Named = pc.namingAtLevel(c.Named.For(c.Policy))
	}
	return c, pc.checkPolicy(c.Policy, was)
}

// applyWords makes a change from what applies to its directory and from KEY=VALUE words. was is the
// far place so far.
func (pc *policyCommands) applyWords(ctx context.Context, c *policyChange, words []string) (was honeyant.FarPlace, err error) {
	now, err := meta.Do(ctx, pc.meta, &meta.GetPolicy{Volume: honeyant.MainVolume, Ino: c.Dir})
	if err != nil {
		return was, err
	}
	names, err := pc.bucketNames(ctx)
	if err != nil {
		return was, err
	}
	c.Named = meta.NamingTold
	if now.At == c.Dir {
		c.Named = now.Named.For(now.Policy)
	}
	words = slices.Clone(words)
	for i, word := range words {
		key, value, _ := strings.Cut(word, "=")
		bit := inheritedKeys[key]
		c.Keys, c.Named = append(c.Keys, key), c.Named|bit
		if !pc.inherits(key, value, names) {
			continue
		}
		if !isPlaceKey(key) && pc.level() < feature.InheritedKeys {
			return was, honeyant.E("node.SetPolicy", honeyant.Unsupported, "", fmt.Errorf("%s needs format level %d; upgrade all machines, then run `honeyant upgrade --finish` (see `honeyant help older-releases`)", word, feature.InheritedKeys))
		}
		words[i], c.Named = defaultWord(key), c.Named&^bit // the leader fills it in
	}
	c.Policy, err = ResolvePolicy(now.Policy, words, names.Resolve)
	if p := c.Policy; !slices.Contains(c.Keys, "placement") && outgrowsPin(p, c.Named) {
		c.Named |= meta.NamesPlacement // it would not be inherited, and the command must not change it
	}
	c.Named = pc.namingAtLevel(c.Named)
	return now.Policy.Far, err
}

// defaultWord returns a key as it is without any policy.
func defaultWord(key string) string { return policyWord(key, honeyant.Policy{}, buckets.Configs{}) }

// inherits reports whether a word hands its key back to the directories above.
func (pc *policyCommands) inherits(key, value string, names buckets.Configs) bool {
	if isPlaceKey(key) || key == "tier" {
		return (value == inherit || value == "auto" && key != "tier") && !pc.hasPlace(key, value, names)
	}
	return value == inherit && inheritedKeys[key] != 0 && key != "after"
}

// outgrowsPin reports whether a policy names more copies than it has pinned stores.
func outgrowsPin(p honeyant.Policy, named meta.Naming) bool {
	stores := len(p.Pinned)
	return stores > 0 && (named&meta.NamesCopies != 0 && p.Asked() > stores ||
		named&meta.NamesMinCopies != 0 && int(p.MinCopies) > stores ||
		named&meta.NamesBucket != 0 && p.Bucket != 0 && stores == 1)
}

// namingAtLevel returns as much of a naming as the colony's format can store.
func (pc *policyCommands) namingAtLevel(named meta.Naming) meta.Naming {
	if pc.level() < feature.InheritedKeys {
		return named &^ meta.NamesRest
	}
	return named | meta.NamingEach
}

// hasPlace reports whether a key's value is the name of a bucket, or for far of a zone.
func (pc *policyCommands) hasPlace(key, value string, names buckets.Configs) bool {
	_, err := names.Resolve(value)
	m := pc.known()
	return err == nil || key == "far" && m != nil && slices.ContainsFunc(m.Nodes, func(n honeyant.Node) bool {
		return n.State != honeyant.NodeRemoved && strings.EqualFold(n.Zone, value)
	})
}

// checkPolicy refuses what the colony cannot do. was is the far place so far.
func (pc *policyCommands) checkPolicy(p honeyant.Policy, was honeyant.FarPlace) error {
	const op = "node.SetPolicy"
	m := pc.known()
	if far := p.Far; far.Zone != "" && far != was && m != nil {
		if err := checkFarZone(m, far.Zone); err != nil {
			return err
		}
	}
	for _, id := range p.Pinned {
		if s, ok := m.Store(id); !ok || s.State == honeyant.StoreRemoved {
			return honeyant.E(op, honeyant.Invalid, id.String(), errors.New("no such store; `honeyant store ls` lists them"))
		}
	}
	return nil
}

// change changes the given keys of the policy at a path. It returns nil if that was only trash=.
func (pc *policyCommands) change(ctx context.Context, req PolicyRequest) (*policyChange, error) {
	c, err := pc.resolvePolicy(ctx, req)
	if err != nil {
		return nil, err
	}
	if only, err := pc.setRetention(ctx, c.Dir, req); err != nil || only {
		return nil, err
	}
	// In the background, the leader propagates it down the tree and then migrates existing data.
	_, err = meta.Do(ctx, pc.meta, c.op())
	return c, err
}

// setPolicy is change that returns the result, with what it has left out.
func (pc *policyCommands) setPolicy(ctx context.Context, req PolicyRequest) (api.PolicyStatus, error) {
	before := pc.known()
	c, err := pc.change(ctx, req)
	if err != nil {
		return api.PolicyStatus{}, err
	}
	s, err := pc.getPolicy(ctx, api.PathRequest{Path: req.Path, InVolume: req.InVolume})
	if err != nil || c == nil || c.Remove {
		return s, err
	}
	r, note, _ := pc.reach(ctx, before, c) // the change is made; the note has the error
	if note != "" {
		s.Notes = append(s.Notes, note)
	}
	pc.explain(&s, before, c, &r)
	return s, nil
}

// setRetention applies the trash key of a policy request, and reports whether it has no other key.
// The directory then keeps inheriting its copies and placement.
func (pc *policyCommands) setRetention(ctx context.Context, dir honeyant.Ino, req PolicyRequest) (only bool, err error) {
	op := &meta.SetRetention{Volume: honeyant.MainVolume, Ino: dir}
	at := slices.IndexFunc(req.Set, func(w string) bool { return strings.HasPrefix(w, "trash=") })
	if at >= 0 {
		op.Seconds, err = parseRetention(strings.TrimPrefix(req.Set[at], "trash="))
	} else if !req.Remove {
		return false, nil
	}
	if err == nil {
		_, err = meta.Do(ctx, pc.meta, op)
	}
	return len(req.Set) == 1, err
}

// retention returns the trash key of the policy at a path; "" in a snapshot.
func (pc *policyCommands) retention(ctx context.Context, at api.PathRequest, a honeyant.Attr) (_ string, err error) {
	if a.Ino.InSnapshot() {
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
