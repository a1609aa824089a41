//go:build linux && !desk

package main

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/parse"
)

// parseTime reads a time in the past. A day means grace after its end. Other text gives zero.
func parseTime(text string, now time.Time, grace time.Duration) (none time.Time, _ error) {
	switch text {
	case "yesterday":
		today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
		return today.Add(grace), nil
	case "latest", "today", "now":
		return now.Add(time.Hour), nil // clocks differ
	}
	if ago, err := parse.Duration(text); err == nil && ago >= 0 {
		if err := parse.CheckMonths(text); err != nil { // a restore would take the wrong moment
			return none, command.Usage(err)
		}
		return now.Add(-ago), nil
	}
	return parseDay(text, now.Location(), grace)
}

// warnOfMonths is for a time at which three minutes for 3M do no harm.
func warnOfMonths(text string) {
	if doubt := parse.DurationDoubt(text); doubt != "" {
		printWarning(doubt)
	}
}

// parseDay reads a date, perhaps with a time of day. See parseTime.
func parseDay(text string, zone *time.Location, grace time.Duration) (none time.Time, _ error) {
	written, clock, hasClock := strings.Cut(text, " ")
	if hasClock = hasClock && strings.Contains(clock, ":"); !hasClock {
		written = text
	}
	day, err := parse.Date(written, 0)
	if errors.As(err, new(*parse.AmbiguousDate)) {
		return none, command.Usage(err)
	}
	if hasClock {
		text = day + "T" + strings.Replace(clock, " UTC", "Z", 1)
	} else if begins, err := time.ParseInLocation(time.DateOnly, day, zone); err == nil {
		return begins.AddDate(0, 0, 1).Add(grace), nil
	}
	for _, form := range []string{"2006-01-02T15:04", "2006-01-02T15:04:05", "2006-01-02T15:04Z07:00", time.RFC3339} {
		if t, err := time.ParseInLocation(form, text, zone); err == nil {
			return t, nil
		}
	}
	return none, nil
}

// timeFlag is --at. It implements pflag.Value.
type timeFlag struct {
	text string
	time time.Time // zero: not given
}

const timeForms = `3h, 2d, yesterday, 2026-12-17 or "2026-12-17 14:30"`

func (f *timeFlag) add(c *cobra.Command) {
	c.Flags().Var(f, "at", "go back to this time: "+timeForms)
}

func (f *timeFlag) String() string { return f.text }
func (f *timeFlag) Type() string   { return "time" }

func (f *timeFlag) Set(text string) (err error) {
	f.text = text
	if f.time, err = parseTime(text, time.Now(), 0); err == nil && f.time.IsZero() {
		return errors.New("write a time such as " + timeForms)
	}
	return err
}

// lifeFlag says how long a link or token works: for a time, or until a date. It implements
// pflag.Value.
type lifeFlag struct {
	span  time.Duration
	until time.Time
}

// dayMargin keeps the end of a day within that day, although the life begins a moment later.
const dayMargin = 30 * time.Second

// fromNow is asked as late as possible, since a prompt may take long.
func (f *lifeFlag) fromNow() time.Duration {
	if f.until.IsZero() {
		return f.span
	}
	return time.Until(f.until)
}

func (f *lifeFlag) String() string { return config.DurationText(f.span) }
func (f *lifeFlag) Type() string   { return "time" }

func (f *lifeFlag) Set(text string) error {
	span, err := parse.Duration(text)
	if err == nil {
		*f = lifeFlag{span: span}
		return parse.CheckMonths(text)
	}
	until, err := parseDay(text, time.Local, -dayMargin)
	switch {
	case err != nil:
		return err
	case until.IsZero():
		return errors.New("write a time such as 12h, 30d, 3mo or 1y, or the last day, such as 2027-03-31")
	case until.Before(time.Now()):
		return errors.New("that is in the past")
	}
	*f = lifeFlag{until: until}
	return nil
}
