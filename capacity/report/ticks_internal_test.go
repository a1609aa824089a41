package report

import (
	"testing"
	"time"
)

// The axis has dates that people know, never too many, from before the first run to after the last.
func TestDateTicks(t *testing.T) {
	begin := time.Date(2026, 11, 20, 9, 41, 0, 0, time.FixedZone("", 9*3600))
	for span, want := range map[time.Duration]string{
		12 * time.Minute: "09:40", 9 * time.Hour: "20 Nov 09:00", 5 * 24 * time.Hour: "20 Nov", 40 * 24 * time.Hour: "", 800 * 24 * time.Hour: "", 5000 * 24 * time.Hour: "",
	} {
		for _, most := range []int{4, 9} {
			ticks := dateTicks(begin, begin.Add(span), most)
			if len(ticks) < 2 || span < 1000*24*time.Hour && len(ticks) > 8 {
				t.Errorf("%v: %d ticks", span, len(ticks))
			}
			if ticks[0].Value > 0 || ticks[len(ticks)-1].Value < span.Hours()/24 {
				t.Errorf("%v: ticks from %v to %v days", span, ticks[0].Value, ticks[len(ticks)-1].Value)
			}
			if want != "" && most == 9 && ticks[0].Label != want {
				t.Errorf("%v: the first is %q, want %q", span, ticks[0].Label, want)
			}
		}
	}
}
