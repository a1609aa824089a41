package handlers

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/meta"
)

// maxNamedDirs bounds a list of directories in an answer. The rest is counted.
const maxNamedDirs = 64

// inheritedKeys are the keys that a policy inherits unless it names them.
var inheritedKeys = map[string]meta.Naming{
	"far": meta.NamesFar, "bucket": meta.NamesBucket, "copies": meta.NamesCopies, "min_copies": meta.NamesMinCopies,
	"placement": meta.NamesPlacement, "tier": meta.NamesTier, "after": meta.NamesTier, "names": meta.NamesNames,
}

// isPlaceKey reports whether a key is one of the two that are inherited below level 9 too.
func isPlaceKey(key string) bool { return key == "far" || key == "bucket" }

// policyChange is a checked request to set or remove a directory's policy.
type policyChange struct {
	Dir    honeyant.Ino    `json:"dir"`
	Policy honeyant.Policy `json:"policy"`
	Named  meta.Naming     `json:"named,omitempty"`
	Remove bool            `json:"remove,omitempty"`
	Keys   []string        `json:"keys,omitempty"` // that the person gave
}

func (c *policyChange) op() *meta.SetPolicy {
	return &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: c.Dir, Remove: c.Remove, Policy: c.Policy, Named: c.Named.Stored()}
}

// namesOffSitePlace reports whether the person has asked for copies in a far place or a bucket.
// after is the new policy with all that it inherits.
func (c *policyChange) namesOffSitePlace(m *honeyant.Map, after honeyant.Policy) bool {
	names := map[string]bool{
		"far":       !after.Far.IsZero(),
		"bucket":    after.Bucket != 0,
		"placement": slices.ContainsFunc(after.Pinned, m.IsBucket),
	}
	return slices.ContainsFunc(c.Keys, func(key string) bool { return names[key] })
}

// policyReach is what a change does to its directory and to the policies below.
type policyReach struct {
	Policy       honeyant.Policy       `json:"policy"`
	ChangesBelow bool                  `json:"heirs"`     // policies below change with it
	Unreached    []api.UnreachedPolicy `json:"unreached"` // with paths from the directory
	More         int                   `json:"more"`
	Places       []honeyant.FarPlace   `json:"places"` // that are far afterwards
}

// forecast is the tree of policies before and after a change.
type forecast struct {
	was    map[honeyant.Ino]honeyant.Policy
	own    honeyant.Policy  // of the directory, afterwards
	below  []meta.PolicyDir // afterwards
	places []honeyant.FarPlace
}

// forecast runs on the leader. Its work follows the number of policies.
func (tr *treeReport) forecast(c *policyChange) (f forecast, err error) {
	set := c.op()
	if c.Remove { // the same for those that inherit, and it keeps the directory in the tree
		set.Remove, set.Named = false, meta.NamingTold|meta.NamingEach
	}
	after, err := meta.PolicyTreeAfter(tr.state.View(), set)
	if err != nil {
		return f, err
	}
	before, err := meta.Policies(tr.state.View(), honeyant.MainVolume)
	f.was = map[honeyant.Ino]honeyant.Policy{}
	for _, p := range before {
		f.was[p.At] = p.Policy
	}
	under := map[honeyant.Ino][]meta.PolicyDir{}
	for _, d := range after {
		if d.At == c.Dir {
			f.own = d.Policy
		} else if !d.Deleted {
			under[d.Above] = append(under[d.Above], d)
		}
		if far := d.Policy.Far; !far.IsZero() && !slices.Contains(f.places, far) {
			f.places = append(f.places, far)
		}
	}
	f.below = under[c.Dir]
	for n := 0; n < len(f.below); n++ {
		f.below = append(f.below, under[f.below[n].At]...)
	}
	return f, err
}

// changedBelow lists the policies below that change.
func (f *forecast) changedBelow() []meta.PolicyDir {
	return slices.DeleteFunc(slices.Clone(f.below), func(d meta.PolicyDir) bool { return d.Policy.Equal(f.was[d.At]) })
}

// policyReach answers on the leader, before or after the change.
func (tr *treeReport) policyReach(ctx context.Context, c policyChange) (r policyReach, err error) {
	f, err := tr.forecast(&c)
	if err != nil {
		return r, err
	}
	names, err := buckets.Load(ctx, applied{tr.state})
	if err != nil {
		return r, err
	}
	top, err := tr.pathOf(ctx, c.Dir)
	if err != nil {
		return r, err
	}
	r = policyReach{Policy: f.own, ChangesBelow: len(f.changedBelow()) > 0, Places: f.places}
	var differ, alike []meta.PolicyDir // the first matter more
	for _, d := range f.below {
		if slices.ContainsFunc(c.Keys, func(key string) bool { return policyWord(key, d.Policy, names) != policyWord(key, f.own, names) }) {
			differ = append(differ, d)
		} else {
			alike = append(alike, d)
		}
	}
	for _, d := range append(differ, alike...) {
		one := f.unreached(c.Keys, &d, names)
		if len(one.Keeps) == 0 {
			continue
		}
		if len(r.Unreached) == maxNamedDirs {
			r.More++
			continue
		}
		at, err := tr.pathOf(ctx, d.At)
		if err != nil {
			return r, err
		}
		one.Path = strings.TrimPrefix(at, top)
		r.Unreached = append(r.Unreached, one)
	}
	return r, nil
}

// pathOf returns the path of a policy's directory in the volume.
func (tr *treeReport) pathOf(ctx context.Context, dir honeyant.Ino) (string, error) {
	at, err := meta.FindDirPath(ctx, applied{tr.state}, cmp.Or(dir, honeyant.RootIno))
	switch kind := honeyant.KindOf(err); {
	case err == nil && !at.Orphan:
		return at.Path, nil
	case err == nil, kind == honeyant.Stale, kind == honeyant.NotExist:
		return meta.DirPathStandIn(dir), nil // deleted just now
	}
	return "", err
}

// unreached says which of the keys that were set above a directory it keeps as they are.
func (f *forecast) unreached(keys []string, d *meta.PolicyDir, names buckets.Configs) (u api.UnreachedPolicy) {
	for _, key := range keys {
		word, bit := policyWord(key, d.Policy, names), inheritedKeys[key]
		named := d.Named.For(d.Policy)&bit != 0
		switch {
		case word == "", slices.Contains(u.Keeps, word), (isPlaceKey(key) || !named) && word == policyWord(key, f.own, names):
			continue
		case named && isPlaceKey(key):
			u.Reason = fmt.Sprintf("it has named that; %s=auto there makes it inherit", key)
		case named && d.Named&meta.NamingEach != 0:
			u.Reason = cmp.Or(u.Reason, fmt.Sprintf("it has named that; %s=inherit there ends it", key))
		case !named && !isPlaceKey(key):
			u.Reason = cmp.Or(u.Reason, "another of its settings needs that")
		case key == "bucket" && d.Policy.Bucket == 0:
			u.Reason = cmp.Or(noBucket(d.Policy, f.own.Bucket), u.Reason)
		}
		u.Keeps = append(u.Keeps, word)
	}
	return u
}

// noBucket says why a policy cannot take a bucket, if it cannot.
func noBucket(p honeyant.Policy, bucket honeyant.StoreID) string {
	switch {
	case bucket == 0:
	case p.Copies == 1:
		return "bucket= needs copies=2 or more"
	case p.Tier != 0 && p.Tier != bucket:
		return "its tier is another bucket"
	case p.Far.Bucket == bucket:
		return "that bucket is its far place"
	}
	return ""
}

// policyWord returns one key of a policy as `policy set` reads it; "" for a key that it lacks.
func policyWord(key string, p honeyant.Policy, names buckets.Configs) string {
	number := func(n uint8) string {
		if n == 0 {
			return "auto"
		}
		return fmt.Sprint(n)
	}
	store := func(id honeyant.StoreID) string {
		if id == 0 {
			return "off"
		}
		return names.Name(id)
	}
	value := "off"
	switch key {
	case "copies":
		value = number(p.Copies)
	case "min_copies":
		value = number(p.MinCopies)
	case "names":
		value = namesText(p)
	case "placement":
		value = p.Placement.String()
		for n, id := range p.Pinned {
			value += map[bool]string{true: ":", false: ","}[n == 0] + store(id)
		}
	case "bucket":
		value = store(p.Bucket)
	case "tier":
		value = store(p.Tier)
	case "after":
		if p.Tier == 0 {
			return "tier=off"
		}
		value = config.DurationText(p.After)
	case "far":
		if !p.Far.IsZero() {
			value = farText(p.Far, names)
		}
	default:
		return ""
	}
	return key + "=" + value
}

// reach asks the leader what a change does. If it cannot say, the answer has what this node knows,
// and a note that tells the person so.
func (pc *policyCommands) reach(ctx context.Context, before *honeyant.Map, c *policyChange) (r policyReach, note string, err error) {
	if err = policyReachMethod.Call(ctx, pc.ask, *c, &r); err != nil {
		r = policyReach{Policy: c.Policy, Places: append(before.FarPlaces(), c.Policy.Far)}
		note = "Directories below that have a policy of their own keep it. They cannot be listed now: " + honeyant.Plain(err)
	}
	return r, note, err
}

// explain adds to the answer what a change leaves out, and what it ends. before is the map that it
// began with.
func (pc *policyCommands) explain(s *api.PolicyStatus, before *honeyant.Map, c *policyChange, r *policyReach) {
	for _, u := range r.Unreached {
		u.Path = path.Join(s.Path, u.Path)
		s.Unreached = append(s.Unreached, u)
	}
	s.MoreUnreached = r.More
	if c.namesOffSitePlace(before, r.Policy) {
		s.Notes = append(s.Notes, "Data that only a snapshot or the trash has now may get no copy off site. honeyant status shows how much is left out.")
	}
	if before == nil {
		return
	}
	after := cloneMap(before)
	after.MarkFar(r.Places)
	if text := failoverEnd(before, after); text != "" {
		s.Notes = append(s.Notes, text)
	}
	if holders := len(r.Policy.On(after).Holders); holders > 1 && r.Policy.Floor(holders) == holders && hasFailover(after) {
		s.Notes = append(s.Notes, fmt.Sprintf("There is no fail-over for writes here: min_copies=%d needs all %d places that can hold a copy.", r.Policy.MinCopies, holders))
	}
}
