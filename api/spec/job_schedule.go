// This file parses a schedule in crontab's syntax. A schedule means the same instants on every
// machine, whatever its time zone.

package spec

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/netresearch/go-cron"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// searchYears outlasts the longest wait for a date on a certain day of the week.
const searchYears = 50

// stepped matches a range with a step.
var stepped = lazyregexp.New(`^(?:\*|(\d+)-(\d+))/(\d+)$`)

// fieldBounds has the first and last value of each field. Sunday is 0 and 7.
var fieldBounds = [5][2]int{{0, 59}, {0, 23}, {1, 31}, {1, 12}, {0, 7}}

// Schedule is when a job is due.
type Schedule struct{ spec *cron.SpecSchedule }

// ParseSchedule reads five fields or a word such as @daily, perhaps after CRON_TZ=ZONE.
func ParseSchedule(text string) (Schedule, error) {
	zone, fields := "CRON_TZ=UTC", strings.Fields(text)
	if len(fields) > 0 && (strings.HasPrefix(fields[0], "CRON_TZ=") || strings.HasPrefix(fields[0], "TZ=")) {
		zone, fields = fields[0], fields[1:]
	}
	var eitherDay bool
	if len(fields) == len(fieldBounds) {
		// Cron looks only at the first character, so with */2 both day fields must match.
		eitherDay = fields[2][0] != '*' && fields[4][0] != '*'
		for i, bounds := range fieldBounds {
			fields[i] = dropLongSteps(fields[i], bounds)
		}
	}
	line := strings.TrimSpace(zone + " " + strings.Join(fields, " "))
	parsed, err := cron.MustNewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor).Parse(line)
	spec, regular := parsed.(*cron.SpecSchedule)
	if regular {
		spec.DowOrDom, spec.MaxSearchYears = eitherDay, searchYears
	}
	switch {
	case err != nil:
	case !regular:
		err = errors.New("cron has no such word")
	case spec.Location == time.Local:
		err = errors.New("the machines' own time zones may differ, so name one")
	case spec.Next(time.Now()).IsZero():
		err = errors.New("there is no such day")
	default:
		return Schedule{spec}, nil
	}
	return Schedule{}, fmt.Errorf("the schedule %q: %w", text, err)
}

// dropLongSteps turns a range whose step leads beyond its end, such as */60, into its first value.
// Cron reads it so, and the library would refuse it.
func dropLongSteps(field string, bounds [2]int) string {
	items := strings.Split(field, ",")
	for i, item := range items {
		match := stepped.FindStringSubmatch(item)
		if match == nil {
			continue
		}
		first, last := bounds[0], bounds[1]
		if match[1] != "" {
			first, _ = strconv.Atoi(match[1]) // too many digits give the largest number
			last, _ = strconv.Atoi(match[2])
		}
		step, _ := strconv.Atoi(match[3])
		if first <= last && last <= bounds[1] && step > last-first {
			items[i] = strconv.Itoa(first)
		}
	}
	return strings.Join(items, ",")
}

// Zone returns the time zone in which it is read.
func (s Schedule) Zone() *time.Location { return s.spec.Location }

// Next returns the first due time after t, in UTC. It searches from one change of the clocks to the
// next, because the library loses a run if they change at midnight.
func (s Schedule) Next(t time.Time) time.Time {
	const allHours = 1<<24 - 1
	for {
		from := t.Add(time.Second).In(s.Zone())
		changed, end := from.ZoneBounds()
		_, offset := from.Zone()
		_, before := changed.Add(-time.Second).Zone()
		shift := time.Duration(offset-before) * time.Second
		settled := changed.Add(shift.Abs())
		due := s.nextAt(offset, t)
		if shift > 0 && from.Before(settled) {
			skipped := s.nextAt(before, t)
			if skipped.Before(settled) && skipped.Before(due) {
				due = skipped
			}
		}
		if !end.After(from) && !end.IsZero() { // ZoneBounds misses the last day of a leap year
			end = from.Add(time.Hour)
		}
		switch {
		case due.IsZero():
			return time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
		case shift < 0 && due.Before(settled) && s.spec.Hour&allHours != allHours: // it has run then
			t = due
		case end.IsZero() || due.Before(end):
			return due.UTC()
		default:
			t = end.Add(-time.Second)
		}
	}
}

// nextAt is Next for clocks that are always so many seconds ahead of UTC.
func (s Schedule) nextAt(offset int, t time.Time) time.Time {
	fixed := *s.spec
	fixed.Location = time.FixedZone("", offset)
	return fixed.Next(t)
}
