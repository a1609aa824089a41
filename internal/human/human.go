// Package human writes sizes, durations, machines and errors for people. Numbers are rounded:
// config.Size and config.DurationText write what can be read back.
package human

import (
	"fmt"
	"strconv"
	"time"
)

// Size writes the size of files, disks or memory in powers of 1024: 512 B, 1.5 KiB, 64 MiB.
func Size(bytes int64) string { return scaled(bytes, 1024, "KiB", "MiB", "GiB", "TiB", "PiB") }

// Billed writes an amount that has a price, in the powers of 1000 that providers use: 1.5 GB.
func Billed(bytes int64) string { return scaled(bytes, 1000, "kB", "MB", "GB", "TB", "PB") }

// Exact repeats a size that somebody has chosen, in the unit that fits it: 500 MB, 1.5 GiB.
func Exact(bytes int64) string {
	names := []string{"TiB", "TB", "GiB", "GB", "MiB", "MB", "KiB", "kB"}
	for i, unit := range []int64{1 << 40, 1e12, 1 << 30, 1e9, 1 << 20, 1e6, 1 << 10, 1e3} {
		hundredths := bytes % unit * 100
		if bytes >= unit && hundredths%unit == 0 {
			return strconv.FormatFloat(float64(bytes)/float64(unit), 'f', -1, 64) + " " + names[i]
		}
	}
	return fmt.Sprintf("%d B", bytes)
}

func scaled(bytes int64, step float64, units ...string) string {
	v, unit := float64(bytes), "B"
	for _, next := range units {
		if v < step {
			break
		}
		v, unit = v/step, next
	}
	if unit != "B" && v < 10 {
		return fmt.Sprintf("%.1f %s", v, unit)
	}
	return fmt.Sprintf("%.0f %s", v, unit)
}

// About writes an age or an estimate in one unit: 2.5 s, 42 s, 20 min, 5 hours, 3 days.
func About(d time.Duration) string {
	in := func(unit time.Duration, name string) string { return fmt.Sprintf("%d %s", d.Round(unit)/unit, name) }
	switch {
	case d.Abs() < 10*time.Second:
		return strconv.FormatFloat(float64(d.Round(100*time.Millisecond).Milliseconds())/1000, 'f', -1, 64) + " s"
	case d < 2*time.Minute:
		return in(time.Second, "s")
	case d < 90*time.Minute:
		return in(time.Minute, "min")
	case d < 36*time.Hour:
		return in(time.Hour, "hours")
	}
	return in(24*time.Hour, "days")
}

// Duration writes a measured time, to the second at least: 35ms, 1.2s, 1h2m3s.
func Duration(d time.Duration) string {
	switch {
	case d < time.Second:
		return d.Round(time.Millisecond).String()
	case d < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}

// Machine writes a node's ID with its name, if it has one: n2 (web).
func Machine(id, name string) string {
	if name == "" || name == id {
		return id
	}
	return id + " (" + name + ")"
}
