package alerts

import (
	"fmt"
	"time"
)

// How messages write times.
const (
	minuteFormat = "2006-01-02 15:04"
	dayFormat    = "2 January"
	monthFormat  = "2006-01" // in keys
)

// span is a duration as people say it: the two largest units at most.
func span(d time.Duration) string {
	switch {
	case d < 90*time.Second:
		return fmt.Sprintf("%d s", int(d.Round(time.Second).Seconds()))
	case d < 90*time.Minute:
		return fmt.Sprintf("%d min", int(d.Round(time.Minute).Minutes()))
	case d < 36*time.Hour:
		return fmt.Sprintf("%d hours", int(d.Round(time.Hour).Hours()))
	}
	return fmt.Sprintf("%d days", int(d.Round(24*time.Hour).Hours()/24))
}

func plural(n uint64, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

func count(n uint64, what string) string { return fmt.Sprintf("%d %s", n, plural(n, what, what+"s")) }

// bytesText is an amount of traffic as it is sold: 10^9 bytes are a GB.
func bytesText(n int64) string {
	v, unit := float64(n), "B"
	for _, next := range []string{"kB", "MB", "GB", "TB", "PB"} {
		if v < 1000 {
			break
		}
		v, unit = v/1000, next
	}
	if unit != "B" && v < 10 {
		return fmt.Sprintf("%.1f %s", v, unit)
	}
	return fmt.Sprintf("%.0f %s", v, unit)
}

// spaceText returns the size of files and disks, in the units of honeyant status.
func spaceText(n int64) string {
	v, unit := float64(n), "B"
	for _, next := range []string{"KiB", "MiB", "GiB", "TiB", "PiB"} {
		if v < 1024 {
			break
		}
		v, unit = v/1024, next
	}
	if unit != "B" && v < 10 {
		return fmt.Sprintf("%.1f %s", v, unit)
	}
	return fmt.Sprintf("%.0f %s", v, unit)
}

func percent(share float64) string { return fmt.Sprintf("%.0f %%", share*100) }
