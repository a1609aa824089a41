package typed

import (
	"errors"
	"math"
	"strings"
	"time"
	"unicode"
)

// units of time, by how they are written. A month has no fixed length, so it is none.
var units = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond, "ms": time.Millisecond,
	"s": time.Second, "sec": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": 24 * time.Hour, "day": 24 * time.Hour, "days": 24 * time.Hour,
	"w": 7 * 24 * time.Hour, "week": 7 * 24 * time.Hour, "weeks": 7 * 24 * time.Hour,
}

var errDuration = errors.New(`say a time with its unit, such as "10s", "5m", "2h", "7d" or "4w"`)

// Duration reads 90s, 1h30m, 1.5h, "2 days" or 4w; a day has 24 hours.
func Duration(text string) (time.Duration, error) {
	rest := strings.ToLower(Fold(text))
	if rest == "0" {
		return 0, nil
	}
	var sum float64
	for first := true; rest != "" || first; first = false {
		i := strings.IndexFunc(rest, unicode.IsLetter)
		if i <= 0 {
			return 0, errDuration
		}
		number, after := rest[:i], rest[i:]
		end := strings.IndexFunc(after, func(r rune) bool { return !unicode.IsLetter(r) })
		if end < 0 {
			end = len(after)
		}
		unit, ok := units[after[:end]]
		v, err := Number(number, Point)
		if !ok || err != nil || v < 0 {
			return 0, errDuration
		}
		sum += v * float64(unit)
		rest = strings.TrimSpace(after[end:])
	}
	if sum >= math.MaxInt64 {
		return 0, errDuration
	}
	return time.Duration(math.Round(sum)), nil
}
