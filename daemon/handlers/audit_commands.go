package handlers

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/retention"
)

// The describers of the commands whose harm depends on their arguments.

func (a *auditor) alertsSet(ctx context.Context, req alerts.SetRequest) *act {
	did := &act{text: "changed the settings of the alerts"}
	farewell, err := alerts.NewFarewell(ctx, a.direct, func(ways *alerts.Ways) {
		for _, word := range req.Set {
			_ = new(alerts.Settings).Set(ways, word) // the method refuses a bad one
		}
	})
	if err != nil || len(farewell.Channels) == 0 {
		return did.warnIf(err != nil)
	}
	did.text = "changed or removed the alert channel " + strings.Join(farewell.Channels, ", ")
	did.farewell = farewell
	return did.warnIf(true)
}

func (a *auditor) backupKeep(ctx context.Context, req struct{ Days int }) *act {
	days := func(ctx context.Context) (int, error) { return retention.Days(ctx, a.direct) }
	return &act{text: fmt.Sprintf("ran backup keep %d", req.Days), weakens: weakerBy(ctx, days, func(was, now int) bool { return now < was })}
}

func (a *auditor) backupMake(_ context.Context, req BackupRequest) *act {
	if !req.AcceptSmaller {
		return nil
	}
	did := &act{text: "ran backup now --accept-smaller"}
	return did.warnIf(true)
}

func (a *auditor) nodeDrain(_ context.Context, req api.DrainRequest) *act {
	if req.Undo {
		return nil
	}
	return &act{text: "began to drain " + req.Node}
}

func (a *auditor) nodeLabel(_ context.Context, req LabelRequest) *act {
	one, _ := FindNode(a.members().Nodes, req.Node) // the method refuses an unknown one
	if req.Zone == "" {
		return &act{text: fmt.Sprintf("named %s %s", one.ID, req.Name)}
	}
	return a.zoneChange(one.ID, req.Zone)
}

// zoneChange warns of the zones that decide who votes, who is missed and who has the far copies.
func (a *auditor) zoneChange(id honeyant.NodeID, zone string) *act {
	m := a.members()
	one, _ := m.Node(id)
	did := &act{text: fmt.Sprintf("moved %s to the zone %s", a.name(id), zone)}
	zone = strings.ToLower(zone)
	far := one.Far || slices.Contains(m.FarPlaces(), honeyant.FarPlace{Zone: zone})
	decides := far || zone == cluster.WitnessZone || zone == honeyant.LaptopZone
	return did.warnIf(decides && !strings.EqualFold(zone, one.Zone))
}

func (a *auditor) nodeRemove(_ context.Context, req api.RemoveRequest) *act {
	one, _ := FindNode(a.members().Nodes, req.Node) // the method refuses an unknown one
	if one.ID == a.self {
		return &act{text: "asked the leader to hand over, so that it can be removed"}
	}
	did := &act{text: "removed the machine " + a.name(one.ID)}
	if req.Force {
		did.text += " by force"
	}
	return did.warnIf(req.Force || one.Role != honeyant.RoleNone || cluster.HasStore(a.members(), one.ID))
}

func registryPut(_ context.Context, c registry.Change) *act {
	switch {
	case strings.HasPrefix(c.Key, registry.Locks):
		return nil
	case len(c.Value) == 0:
		return &act{text: "removed " + c.Key}
	}
	return &act{text: "changed " + c.Key}
}

// snapshotRemoval keeps quiet about routine. A warning at each deploy would soon be ignored.
func (a *auditor) snapshotRemoval(ctx context.Context, req snapshot.Request) *act {
	ctx, cancel := context.WithTimeout(ctx, auditDeadline)
	defer cancel()
	did := &act{text: "removed the snapshot " + req.Name}
	return did.warnIf(!spec.IsSpentSnapshot(ctx, a.registry(), req.Name))
}

func (a *auditor) snapshotPlan(ctx context.Context, req snapshot.ScheduleRequest) *act {
	dir := path.Join("/", req.Path)
	if req.Remove {
		did := &act{text: "ended a schedule of snapshots of " + dir}
		return did.warnIf(true)
	}
	if req.KeepOmitted {
		return &act{text: fmt.Sprintf("scheduled %s snapshots of %s", req.Every, dir)}
	}
	schedules := func(ctx context.Context) ([]snapshot.Schedule, error) {
		return setting.LoadJSON[[]snapshot.Schedule](ctx, a.direct, snapshot.SettingSchedules)
	}
	return &act{text: fmt.Sprintf("set the %s snapshots of %s to keep=%s", req.Every, dir, req.Keep), weakens: weakerBy(ctx, schedules, keepsFewer)}
}

// keepsFewer reports whether a schedule keeps less than it did.
func keepsFewer(was, now []snapshot.Schedule) bool {
	return slices.ContainsFunc(was, func(old snapshot.Schedule) bool {
		return slices.ContainsFunc(now, func(s snapshot.Schedule) bool {
			return s.Path == old.Path && s.Every == old.Every && keptHours(s) < keptHours(old)
		})
	})
}

// keptHours returns about how far back a schedule's snapshots reach.
func keptHours(s snapshot.Schedule) float64 {
	if count, err := strconv.Atoi(s.Keep); err == nil {
		hours := map[string]int{"hourly": 1, snapshot.Nightly: 24, "daily": 24, "weekly": 7 * 24, "monthly": 30 * 24}
		return float64(count * hours[s.Every])
	}
	age, _ := parse.Duration(s.Keep) // it was checked before it was stored
	return age.Hours()
}

// storeAdd warns if the bucket was a store already: it may now be another place, or have weaker
// settings. Each such change seals its secrets anew.
func (a *auditor) storeAdd(ctx context.Context, req api.BucketRequest) *act {
	load := func(ctx context.Context) (buckets.Configs, error) { return buckets.Load(ctx, a.direct) }
	changed := func(was, now buckets.Configs) bool {
		return slices.ContainsFunc(was, func(old buckets.Config) bool {
			c := now.Of(old.Store)
			return c != nil && !bytes.Equal(c.Secrets, old.Secrets)
		})
	}
	return &act{text: "set the address and keys of the bucket " + req.Location.String(), weakens: weakerBy(ctx, load, changed)}
}

func (a *auditor) trashPurge(_ context.Context, req TrashRequest) *act {
	did := &act{text: "emptied the trash of " + path.Join("/", req.Path)}
	return did.warnIf(true)
}

func (a *auditor) trashStart(ctx context.Context, req trashJobRequest) *act {
	if req.Command != "empty" {
		return nil
	}
	return a.trashPurge(ctx, TrashRequest{Path: req.Path})
}

// housekeeping lists the jobs that only save space or time. Any other counts as a safeguard.
var housekeeping = []string{"balance", "defrag", "reclaim", "repack", "tier", "trash"}

// slowPace is the slowest pace that a job has by default, in percent.
const slowPace = 10

func (a *auditor) workerPace(_ context.Context, req WorkerRequest) *act {
	if req.Auto {
		return nil
	}
	did := &act{text: fmt.Sprintf("set the pace of the job %s to %g%%", req.Name, req.Percent)}
	return did.warnIf(req.Percent < slowPace && !slices.Contains(housekeeping, req.Name))
}

func (a *auditor) workerPause(ctx context.Context, req WorkerRequest) *act {
	did := &act{text: "paused the job " + req.Name}
	if req.Name == alerts.JobName && time.Since(time.Unix(a.pauseTold.Load(), 0)).Abs() >= time.Minute {
		// If the leader cannot read the channels, it cannot store the pause either.
		did.farewell, _ = alerts.NewFarewell(ctx, a.direct, func(ways *alerts.Ways) { *ways = alerts.Ways{} })
		did.weakens = func(context.Context) bool {
			a.pauseTold.Store(time.Now().Unix()) // only now: a refused call must not use the minute up
			return true
		}
		return did
	}
	return did.warnIf(!slices.Contains(housekeeping, req.Name))
}
