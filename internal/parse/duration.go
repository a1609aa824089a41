package parse

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const (
	month   = 30 * 24 * time.Hour
	year365 = 365 * 24 * time.Hour
)

// units of time, by how they are written.
var units = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond, "ms": time.Millisecond,
	"s": time.Second, "sec": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": 24 * time.Hour, "day": 24 * time.Hour, "days": 24 * time.Hour,
	"w": 7 * 24 * time.Hour, "week": 7 * 24 * time.Hour, "weeks": 7 * 24 * time.Hour,
	"secs": time.Second, "mins": time.Minute, "hr": time.Hour, "hrs": time.Hour,
	"mo": month, "month": month, "months": month,
	"y": year365, "yr": year365, "year": year365, "years": year365,
}

var errDuration = errors.New(`say a time with its unit, such as "10s", "5m", "2h", "7d", "4w", "3mo" or "1y"`)

// Duration reads 90s, 1h30m, 1.5h, "2 days", 4w, 3mo or 1y. A day has 24 hours, a month 30 days
// and a year 365. 3M is three minutes, as in stored settings: see CheckMonths.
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

var (
	capitalM  = lazyregexp.New(`([\d.,]+) ?M(?:\PL|$)`)
	clockUnit = lazyregexp.New(`(?i)\d ?[hs]`)
)

// CheckMonths refuses a Duration such as 3M, which is months in systemd and in many forms. Beside
// hours or seconds, as in 1H30M, it is plain.
func CheckMonths(text string) error {
	found := capitalM.FindStringSubmatch(Fold(text))
	_, err := Duration(text)
	if err != nil || found == nil || clockUnit.MatchString(Fold(text)) {
		return nil
	}
	return fmt.Errorf("%q can mean minutes or months; write %smin or %[2]smo", text, found[1])
}

// DurationDoubt is CheckMonths as a warning, or "".
func DurationDoubt(text string) string {
	err := CheckMonths(text)
	if err == nil {
		return ""
	}
	return err.Error() + ". It is read as minutes"
}
