package report

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/go-analyze/charts/chartdraw"
)

// linearTicks covers [low, high] in about n round steps.
func linearTicks(low, high float64, n int) []chartdraw.Tick {
	if !(high > low) {
		high = low + 1
	}
	raw := (high - low) / float64(max(n, 1))
	unit := math.Pow(10, math.Floor(math.Log10(raw)))
	step := 10 * unit
	for _, m := range []float64{1, 2, 5} {
		if m*unit >= raw {
			step = m * unit
			break
		}
	}
	var ticks []chartdraw.Tick
	first := math.Floor(low/step+1e-9) * step
	for i := 0; i < 100; i++ {
		v := first + float64(i)*step
		ticks = append(ticks, chartdraw.Tick{Value: v, Label: number(v)})
		if v >= high-1e-9*step {
			break
		}
	}
	return ticks
}

// dateTicks covers the time from begin to end in at most n+1 round steps of local time. Values are
// days since begin.
func dateTicks(begin, end time.Time, n int) []chartdraw.Tick {
	n = max(2, min(n, 6)) // a date is wide
	const day = 24 * time.Hour
	step, format := 365*day, "Jan 2006"
	for _, try := range []struct {
		step   time.Duration
		format string
	}{{time.Minute, "15:04"}, {5 * time.Minute, "15:04"}, {15 * time.Minute, "15:04"}, {time.Hour, "15:04"}, {3 * time.Hour, "2 Jan 15:04"}, {6 * time.Hour, "2 Jan 15:04"}, {12 * time.Hour, "2 Jan 15:04"},
		{day, "2 Jan"}, {2 * day, "2 Jan"}, {7 * day, "2 Jan"}, {14 * day, "2 Jan"}, {30 * day, "2 Jan"}, {91 * day, "Jan 2006"}} {
		if end.Sub(begin) <= time.Duration(n-1)*try.step {
			step, format = try.step, try.format
			break
		}
	}
	_, offset := begin.Zone()
	shift := time.Duration(offset) * time.Second
	at := begin.Add(shift).Truncate(step).Add(-shift) // round by the clock on the wall
	var ticks []chartdraw.Tick
	for {
		ticks = append(ticks, chartdraw.Tick{Value: at.Sub(begin).Hours() / 24, Label: at.Format(format)})
		if !at.Before(end) {
			return ticks
		}
		at = at.Add(step)
	}
}

// logTicks covers [low, high], both positive, with ticks at powers of ten, and more between
// them where there are few. Values are logarithms to base ten.
func logTicks(low, high float64, most int) []chartdraw.Tick {
	from, to := math.Floor(math.Log10(low)+1e-9), math.Ceil(math.Log10(high)-1e-9)
	if to <= from {
		to = from + 1
	}
	marks := []float64{1}
	decades := math.Log10(high) - math.Log10(low)
	for _, finer := range [][]float64{{1, 3}, {1, 2, 5}, {1, 1.5, 2, 3, 5, 7}, {1, 1.2, 1.5, 2, 2.5, 3, 4, 5, 6, 8}} {
		if decades*float64(len(finer)) <= float64(most) {
			marks = finer
		}
	}
	every := max(1, int(math.Ceil((to-from)/float64(max(most, 1)))))
	var ticks []chartdraw.Tick
	for e := from; e <= to; e += float64(every) {
		for _, m := range marks {
			v := m * math.Pow(10, e)
			if e == to && m > 1 {
				break
			}
			ticks = append(ticks, chartdraw.Tick{Value: math.Log10(v), Label: number(v)})
		}
	}
	// The ends need not go beyond one tick outside the data.
	for len(ticks) > 2 && ticks[1].Value <= math.Log10(low)+1e-9 {
		ticks = ticks[1:]
	}
	for len(ticks) > 2 && ticks[len(ticks)-2].Value >= math.Log10(high)-1e-9 {
		ticks = ticks[:len(ticks)-1]
	}
	return ticks
}

// number prints three digits that count, thousands grouped.
func number(v float64) string {
	a := math.Abs(v)
	switch {
	case v == 0 || a < 1e-12:
		return "0"
	case a >= 1e9 || a < 1e-3:
		return strconv.FormatFloat(v, 'g', 3, 64)
	case a >= 999.5:
		text := strconv.FormatFloat(math.Round(a), 'f', 0, 64)
		for i := len(text) - 3; i > 0; i -= 3 {
			text = text[:i] + "," + text[i:]
		}
		if v < 0 {
			text = "-" + text
		}
		return text
	}
	text := strconv.FormatFloat(v, 'f', max(0, 2-int(math.Floor(math.Log10(a)))), 64)
	if strings.Contains(text, ".") {
		text = strings.TrimRight(strings.TrimRight(text, "0"), ".")
	}
	return text
}
