package handlers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/maintenance"
	"github.com/honeyant/honeyant/storage/retention"
)

// farReport tells how far behind the far copies are. It runs on the leader.
type farReport struct {
	every   time.Duration
	state   State
	leading Leading
	buckets *buckets.Table
}

// addTo adds the far places to a picture.
func (fr *farReport) addTo(ctx context.Context, p *picture) error {
	policies, err := meta.Policies(fr.state.View(), honeyant.MainVolume)
	if err != nil {
		return err
	}
	var places []honeyant.FarPlace
	for _, one := range policies {
		if !one.Policy.Far.IsZero() && !slices.Contains(places, one.Policy.Far) {
			places = append(places, one.Policy.Far)
		}
	}
	restored := retention.NewCatalog(applied{fr.state}, fr.state.View()).Restored()
	for _, place := range places {
		s, err := fr.status(ctx, p.m, places, place)
		if err != nil {
			return err
		}
		s.Paths = fr.paths(ctx, policies, place)
		one := alerts.Far{Kind: s.Kind, Name: s.Name, Every: fr.every, Bytes: s.LagBytes, Problem: s.Problem}
		one.Overtaken, one.Damaged, one.PastFrom = s.Overtaken, s.PastDamaged, s.PastFrom
		one.Lacks, one.IncompleteAt, one.Emptied = s.Lacks, s.IncompleteAt, s.Emptied
		one.Unconfirmed = restored && place.Bucket == 0 // the report on buckets tells of those
		if s.LagSeconds != nil {
			one.Restorable, one.Lag = true, time.Duration(*s.LagSeconds*float64(time.Second))
		}
		p.far, p.now.Far = append(p.far, s), append(p.now.Far, one)
	}
	return nil
}

func (fr *farReport) status(ctx context.Context, m *honeyant.Map, all []honeyant.FarPlace, place honeyant.FarPlace) (s api.FarStatus, err error) {
	names, err := buckets.Load(ctx, applied{fr.state})
	if err != nil {
		return s, err
	}
	s.Kind, s.Name = farName(place, names)
	kept, err := retention.Load(ctx, applied{fr.state})
	if err != nil {
		return s, err
	}
	for _, p := range kept.In(place) {
		if p.Harm == retention.Damaged && p.Stands(m) {
			s.PastDamaged++
		}
	}
	kept = kept.In(place).Restorable(m)
	s.PastPoints = len(kept)
	if len(kept) > 0 {
		s.PastFrom = kept[0].Made
	}
	now := time.Now()
	lag := maintenance.FarLag{AsOf: now, Inherited: true}
	if jobs, ok := fr.leading.Jobs(); ok {
		lag = jobs.FarLag(place)
		s.PastChecked, s.Overtaken = jobs.PastAuditor().Checked(place).UTC(), jobs.Overtaken(ctx, m, place)
	}
	if !slices.Contains(m.FarPlaces(), place) {
		s.Problem = whyUnmarked(m, all, place)
		return s, nil
	}
	s.LagBytes, s.Counted, s.Problem = lag.Bytes, lag.Counted, lag.Problem
	if s.Overtaken { // the other copy may have deleted what this one lists
		s.PastPoints, s.PastFrom, s.PastDamaged = 0, time.Time{}, 0
		return s, nil
	}
	if c := names.Of(place.Bucket); c != nil && c.Guest() {
		s.Problem = "" // it is not meant to get copies, as the bucket's status says
	} else if c != nil {
		if doubt := fr.buckets.Doubt(ctx, applied{fr.state}, c.Store); doubt != nil {
			s.Problem, s.Emptied = cmp.Or(s.Problem, honeyant.Plain(doubt)), buckets.Emptied(doubt)
			s.PastPoints, s.PastFrom, s.PastDamaged = 0, time.Time{}, 0
			return s, nil
		}
	}
	list, err := backup.Summary(ctx, applied{fr.state})
	if err != nil {
		return s, nil // backupFacts reports it
	}
	point := list.PointAt(place)
	scope, _, err := meta.FarScopeOf(fr.state.View(), honeyant.MainVolume, place)
	if err != nil || point == nil || !point.Stands(m) || point.Scope.Since != scope.Since {
		return s, err
	}
	made, covers := point.Made, point.Scope
	gap, err := retention.GapOf(ctx, applied{fr.state}, place, point.Number)
	if err != nil {
		return s, err
	}
	if gap != nil { // the lag is a promise for all files, so it is that of the last complete point
		s.Lacks, s.IncompleteAt = gap.Lacks, point.Made
		i := slices.Index(kept.Numbers(), gap.Complete)
		if i < 0 || gap.Scope.Since != scope.Since {
			return s, nil
		}
		made, covers = kept[i].Made, gap.Scope
		lag.AsOf = slices.MaxFunc([]time.Time{lag.AsOf, made}, time.Time.Compare)
		lag.Current = false
	}
	// The monotonic clock stands still in a suspended machine, and the other one may be set back.
	age := max(time.Since(lag.AsOf), time.Since(lag.AsOf.Round(0)))
	if lag.Inherited {
		age = max(age, time.Since(made))
	} else if lag.Current {
		age = 0
	}
	s.LagSeconds, s.AsOf = new(age.Seconds()), now.Add(-age).UTC()
	s.Partial = scope != covers
	return s, nil
}

// whyUnmarked explains why the map lacks one of the policies' far places. It returns "" if the map
// is only behind, as it is for up to a second after a new policy.
func whyUnmarked(m *honeyant.Map, all []honeyant.FarPlace, place honeyant.FarPlace) string {
	next := cloneMap(m)
	next.MarkFar(all)
	if m.IsBucket(place.Bucket) || slices.Contains(next.FarPlaces(), place) {
		return ""
	}
	staysThere := func(s honeyant.Store) bool {
		n, _ := m.Node(s.Node)
		return s.Stays() && n.SameZone(honeyant.Node{Zone: place.Zone})
	}
	if slices.ContainsFunc(m.Stores, staysThere) {
		return "no machine outside the zone has a store; let one join, or set far=off"
	}
	return "no machine there has a store; let one join, or set far=off"
}

// maxFarPaths bounds the directories that status names for one far place.
const maxFarPaths = 64

// paths lists the directories whose policies name a place.
func (fr *farReport) paths(ctx context.Context, policies []meta.PolicyReply, place honeyant.FarPlace) []string {
	paths := []string{}
	for _, p := range policies {
		if p.Policy.Far != place || len(paths) == maxFarPaths {
			continue
		}
		at, err := meta.FindDirPath(ctx, applied{fr.state}, cmp.Or(p.At, honeyant.RootIno))
		if err == nil && !at.Orphan {
			paths = append(paths, at.Path)
		}
	}
	return paths
}

func farName(place honeyant.FarPlace, names buckets.Configs) (kind, name string) {
	if place.Bucket != 0 {
		return "bucket", names.Name(place.Bucket)
	}
	return "zone", place.Zone
}

// farText is a place as `policy set` reads it.
func farText(place honeyant.FarPlace, names buckets.Configs) string {
	kind, name := farName(place, names)
	if _, err := names.Resolve(name); kind == "zone" && (err == nil || name == "off" || strings.HasPrefix(name, "zone:")) {
		return "zone:" + name
	}
	return name
}

// parseFar reads off, a bucket, or a zone. "zone:" tells a zone from a bucket of the same name.
func parseFar(value string, store func(string) (honeyant.StoreID, error)) (honeyant.FarPlace, error) {
	zone, isZone := strings.CutPrefix(value, "zone:")
	if value == "off" {
		return honeyant.FarPlace{}, nil
	}
	if zone == "" {
		return honeyant.FarPlace{}, errors.New("want a zone, a bucket, or off")
	}
	if id, err := store(value); err == nil && !isZone {
		return honeyant.FarPlace{Bucket: id}, nil
	}
	if fault := config.LabelFault(zone); fault != "" {
		return honeyant.FarPlace{}, errors.New(fault)
	}
	return honeyant.FarPlace{Zone: strings.ToLower(zone)}, nil
}

// checkFarZone refuses a zone without a store, and one that would leave no store near.
func checkFarZone(m *honeyant.Map, zone string) error {
	refuse := func(format string) error {
		return honeyant.E("node.SetPolicy", honeyant.Invalid, "", fmt.Errorf(format, zone))
	}
	there, near := false, false
	for _, s := range m.Stores {
		if n, _ := m.Node(s.Node); s.IsBucket() || !s.Stays() {
			continue
		} else if n.SameZone(honeyant.Node{Zone: zone}) {
			there = true
		} else if !s.Far {
			near = true
		}
	}
	switch {
	case !there:
		return refuse("far: %q is no bucket, and no zone with a store; name a machine's zone with honeyant node label NODE --zone NAME, or add a bucket with honeyant store add")
	case !near:
		return refuse("far: no store would be left near; zone %q is for the distant machines only")
	}
	return nil
}

// checkFarDrain refuses to drain the last machine of a far zone: its copies could go nowhere.
func checkFarDrain(m *honeyant.Map, one honeyant.Node) error {
	if !one.Far || slices.ContainsFunc(m.FarStores(honeyant.FarPlace{Zone: strings.ToLower(one.Zone)}), func(id honeyant.StoreID) bool {
		s, _ := m.Store(id)
		return s.Node != one.ID
	}) {
		return nil
	}
	return honeyant.E("node.Drain", honeyant.Conflict, one.ID.String(),
		fmt.Errorf("no other machine in zone %s can take its far copies; let one join there, or first run honeyant policy set DIR far=off", one.Zone))
}

// lacksFarCopy reports whether a chunk has not reached the far place of a policy.
func lacksFarCopy(m *honeyant.Map, c *api.WhyChunk, p honeyant.Policy) bool {
	return !p.Far.IsZero() && !slices.ContainsFunc(c.Replicas, func(r api.WhyReplica) bool {
		id, _ := honeyant.ParseStoreID(r.Store)
		return m.FarPlaceOf(id) == p.Far && (r.State == "ok" || r.State == "down")
	})
}
