package snapshot

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta/setting"
)

// SettingSchedules is the setting that holds the schedules, as JSON.
const SettingSchedules = "snapshot_schedules"

// Schedule describes periodic snapshots of a tree.
type Schedule struct {
	Path  string    `json:"path"`
	Every string    `json:"every"` // hourly, nightly, daily, weekly, monthly
	Keep  string    `json:"keep"`  // a count or an age: 7, 7d, 4w
	Last  time.Time `json:"last,omitzero"`
	// Since is when the default was scheduled. No snapshot is due in that period.
	Since time.Time `json:"since,omitzero"`
}

// periods gives each value of Schedule.Every its time format for names and its default Keep.
var periods = map[string]struct{ name, keep string }{
	"hourly":  {"2006-01-02T15", "24"},
	Nightly:   {"2006-01-02", "7"},
	"daily":   {"2006-01-02", "7"},
	"weekly":  {"2006-01-02", "4"},
	"monthly": {"2006-01", "12"},
}

// start returns the start of the period that contains t.
func start(every string, t time.Time) time.Time {
	day := time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, t.Location())
	switch every {
	case "hourly":
		return t.Add(-time.Duration(t.Minute())*time.Minute - time.Duration(t.Second())*time.Second - time.Duration(t.Nanosecond()))
	case "weekly": // weeks start on Monday
		return day.AddDate(0, 0, -(int(t.Weekday())+6)%7)
	case "monthly":
		return day.AddDate(0, 0, 1-t.Day())
	}
	return day
}

// ParseSchedule parses a schedule from words such as "daily" and "keep=7".
func ParseSchedule(path string, words []string) (Schedule, error) {
	s := Schedule{Path: path}
	for _, w := range words {
		keep, is := strings.CutPrefix(w, "keep=")
		switch {
		case is:
			s.Keep = keep
		case periods[w].name != "" && s.Every == "":
			s.Every = w
		default:
			return s, honeyant.E("", honeyant.Invalid, w, errors.New("want hourly, nightly, daily, weekly or monthly, and perhaps keep=7 or keep=7d"))
		}
	}
	if s.Every == "" {
		return s, honeyant.E("", honeyant.Invalid, "", errors.New("how often: hourly, nightly, daily, weekly or monthly?"))
	}
	if s.Keep == "" {
		s.Keep = periods[s.Every].keep
	}
	if err := parse.CheckMonths(s.Keep); err != nil {
		return s, honeyant.E("", honeyant.Invalid, "", err)
	}
	_, age, err := parseKeep(s.Keep)
	if age > 0 && !plainAge.MatchString(strings.ToLower(parse.Fold(s.Keep))) {
		s.Keep = config.DurationText(age)
	}
	return s, err
}

// plainAge matches an age that is stored as it was typed. Others are converted to these units.
var plainAge = lazyregexp.New(`^(\PL+([smhdw]|(second|minute|hour|day|week)s?|sec|min))+$`)

// parseKeep parses Schedule.Keep as a count or an age.
func parseKeep(text string) (count int, age time.Duration, err error) {
	if n, err := strconv.ParseUint(text, 10, 16); err == nil && n > 0 {
		return int(n), 0, nil
	}
	if age, err := parse.Duration(text); err == nil && age > 0 {
		return 0, age, nil
	}
	return 0, 0, honeyant.E("", honeyant.Invalid, "keep="+text, errors.New("want how many to keep, such as 7, or for how long, such as 7d or 4w"))
}

// Schedules lists the schedules.
func (k *Manager) Schedules(ctx context.Context) ([]Schedule, error) {
	list, err := setting.LoadJSON[[]Schedule](ctx, k.o.Meta, SettingSchedules)
	return withPaths(list, parse.UnescapePath), err
}

// change edits the schedules. edit runs again after a concurrent change.
func (k *Manager) change(ctx context.Context, edit func([]Schedule) ([]Schedule, error)) error {
	return setting.Update(ctx, k.o.Meta, SettingSchedules, func(old []byte) ([]byte, error) {
		list, err := setting.Decode[[]Schedule](SettingSchedules, old)
		if err != nil {
			return nil, err
		}
		if list, err = edit(withPaths(list, parse.UnescapePath)); err != nil || len(list) == 0 {
			return nil, err
		}
		return json.Marshal(withPaths(list, parse.EscapePath))
	})
}

// checkRoom refuses schedules that would outgrow their setting when they note their snapshots. One
// that cannot note its snapshot would be due for ever.
func checkRoom(list []Schedule) error {
	longest := time.Unix(0, 1).In(time.FixedZone("", 3600))
	list = withPaths(list, parse.EscapePath)
	for n := range list {
		list[n].Last = longest
	}
	text, err := json.Marshal(list)
	if len(text) > limit.Schedules.Max {
		return limit.Schedules.Refusal("snapshot.Schedule")
	}
	return err
}

// SetSchedule adds a schedule, or changes how many snapshots it keeps. A new schedule's first
// snapshot is due at once. An empty Keep stays as it is, or gets the default of the period.
func (k *Manager) SetSchedule(ctx context.Context, s Schedule) error {
	keep := s.Keep
	s = Schedule{Path: clean(s.Path), Every: s.Every, Keep: cmp.Or(keep, periods[s.Every].keep)}
	if _, _, err := parseKeep(s.Keep); err != nil || periods[s.Every].name == "" {
		return honeyant.E("snapshot.Schedule", honeyant.Invalid, s.Every, err)
	}
	if s.Every == Nightly && k.o.Level() < feature.Nightly {
		return honeyant.E("", honeyant.Unsupported, "", errNightly)
	}
	if _, err := k.walk(ctx, s.Path); err != nil {
		return err
	}
	if err := checkRecordable(s.Path, 1); err != nil {
		return err
	}
	err := k.change(ctx, func(list []Schedule) ([]Schedule, error) {
		n := slices.IndexFunc(list, func(o Schedule) bool { return o.Path == s.Path && o.Every == s.Every })
		if n < 0 {
			list = append(list, s)
		} else {
			list[n].Keep = cmp.Or(keep, list[n].Keep)
		}
		return list, checkRoom(list)
	})
	k.wake()
	return err
}

// RemoveSchedule removes a tree's schedule for the period every, or all its schedules if every is
// empty. Their snapshots stay, but nightly ones only for a week. It returns NotExist if none
// matches.
func (k *Manager) RemoveSchedule(ctx context.Context, path, every string) error {
	path = clean(path)
	if err := k.nights.plan(ctx); err != nil { // or the default could come after its removal
		return err
	}
	err := k.change(ctx, func(list []Schedule) ([]Schedule, error) {
		left := slices.DeleteFunc(slices.Clone(list), func(s Schedule) bool { return s.Path == path && (every == "" || s.Every == every) })
		if len(left) == len(list) {
			return nil, honeyant.E("", honeyant.NotExist, path, errors.New("it has no such schedule; `honeyant snapshot schedule` lists them"))
		}
		return left, nil
	})
	if err == nil {
		k.mu.Lock()
		defer k.mu.Unlock()
		maps.DeleteFunc(k.resting, func(s scheduled, _ rest) bool { return s.path == path && (every == "" || s.every == every) })
	}
	return err
}

// scheduled identifies a schedule. rest holds why its last snapshot failed, and when to retry.
// Meanwhile other schedules run and old snapshots expire, which helps if the cause was lack of
// space.
type (
	scheduled struct{ path, every string }
	rest      struct {
		why   string
		until time.Time
	}
)

// restFor is how long a schedule pauses after a failure.
const restFor = 10 * time.Minute

// rest pauses a schedule after a failure, or ends the pause if trouble is empty.
func (k *Manager) rest(path, every, trouble string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if s := (scheduled{path, every}); trouble == "" {
		delete(k.resting, s)
	} else {
		k.resting[s] = rest{trouble, k.o.Now().Add(restFor)}
	}
}

// Trouble returns the errors of the schedules whose last snapshot failed, or "" if none did.
func (k *Manager) Trouble() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	var all []string
	for _, r := range k.resting {
		all = append(all, r.why)
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

// schedule begins one snapshot that is due.
func (k *Manager) schedule(ctx context.Context, all []found) (begun bool, err error) {
	list, err := k.Schedules(ctx)
	if err != nil {
		return false, err
	}
	now := k.o.Now()
	for _, s := range list {
		from := start(s.Every, now)
		k.mu.Lock()
		rests := now.Before(k.resting[scheduled{s.Path, s.Every}].until)
		k.mu.Unlock()
		if rests || !s.Last.Before(from) || !s.Since.Before(from) {
			continue
		}
		made := func(f found) bool {
			return f.ready() && f.Path == s.Path && f.Schedule == s.Every && !f.Began.Before(from) && !f.Began.After(now)
		}
		if slices.ContainsFunc(all, made) { // but not recorded; a second one would push an older one out
			return true, k.began(ctx, s.Path, s.Every, now)
		}
		if s.Every == Nightly && k.nights.skips() {
			continue
		}
		name := defaultName(s.Path, s.Every+"-"+from.Format(periods[s.Every].name))
		for n := 2; slices.ContainsFunc(all, func(f found) bool { return f.name == name }); n++ {
			name = fmt.Sprintf("%s-%d", strings.TrimSuffix(name, fmt.Sprintf("-%d", n-1)), n)
		}
		_, err := k.begin(ctx, Snapshot{Name: name, Path: s.Path, Schedule: s.Every})
		switch {
		case err == nil:
			return true, k.began(ctx, s.Path, s.Every, now)
		case ctx.Err() != nil || resigned(err):
			return false, err
		}
		k.rest(s.Path, s.Every, fmt.Sprintf("snapshot %s: %v", name, err))
	}
	return false, nil
}

// began records when a schedule's last snapshot began.
func (k *Manager) began(ctx context.Context, path, every string, at time.Time) error {
	return k.change(ctx, func(list []Schedule) ([]Schedule, error) {
		for n := range list {
			if list[n].Path == path && list[n].Every == every {
				list[n].Last = at
			}
		}
		return list, nil
	})
}

// expire removes one snapshot that its schedule no longer keeps. Snapshots whose schedule was
// removed stay, except nightly ones.
func (k *Manager) expire(ctx context.Context, home honeyant.Ino, all []found) (bool, error) {
	list, err := k.Schedules(ctx)
	if err != nil {
		return false, err
	}
	now := k.o.Now()
	for _, s := range list {
		count, age, err := parseKeep(s.Keep)
		if err != nil {
			return false, err
		}
		var made []found // the oldest first
		for _, f := range all {
			if f.ready() && f.Path == s.Path && f.Schedule == s.Every {
				made = append(made, f)
			}
		}
		// Always keep the newest one, however old. It may be the only one left if snapshots have
		// been failing for a long time.
		for len(made) > 1 && (count > 0 && len(made) > count || age > 0 && now.Sub(made[0].Began) > age) {
			if k.o.InUse == nil || !k.o.InUse(ctx, made[0].Name) {
				return true, k.discard(ctx, home, made[0].name)
			}
			made = made[1:]
		}
	}
	return k.nights.expireUnscheduled(ctx, home, all, list)
}
