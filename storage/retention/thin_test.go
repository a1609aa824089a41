package retention

import (
	"slices"
	"testing"
	"time"
)

var start = time.Date(2027, 1, 1, 9, 0, 0, 0, time.UTC)

func grown(days int, step, total time.Duration) (ps Points) {
	for at := time.Duration(0); at <= total; at += step {
		ps = ps.Add(Point{Number: uint32(at / step), Made: start.Add(at)}).Thin(days)
	}
	return ps
}

func TestPointsThinWithAge(t *testing.T) {
	for _, c := range []struct {
		days, most  int
		step, total time.Duration
	}{{1, 33, 10 * time.Minute, 3 * Day}, {7, 63, 10 * time.Minute, 10 * Day}, {Max, 100, 6 * time.Hour, 500 * Day}} {
		ps := grown(c.days, c.step, c.total)
		reach := time.Duration(c.days) * Day
		if len(ps) > c.most || ps.age(0) < reach || ps.age(1) >= reach {
			t.Errorf("%d days: %d points, the oldest %v and %v", c.days, len(ps), ps.age(0), ps.age(1))
		}
		for i := range len(ps) - 1 {
			if gap := ps.age(i) - ps.age(i+1); gap > max(c.step, period(ps.age(i+1))) {
				t.Errorf("%d days: a gap of %v at the age of %v", c.days, gap, ps.age(i+1))
			}
		}
		if len(ps.Thin(c.days)) != len(ps) || len(ps.Thin(0)) != 0 {
			t.Errorf("%d days: a second thinning differs", c.days)
		}
	}
	if n := len(grown(Default, 3*time.Second, time.Hour)); n > mostRecent+7 {
		t.Errorf("a flood leaves %d points", n)
	}
}

func TestAJumpOfTheClockCostsADay(t *testing.T) {
	for _, years := range []int{-30, 30} {
		ps := grown(Default, Day, 7*Day).Add(Point{Number: 8, Made: start.AddDate(years, 0, 0)})
		if got := ps.Thin(Default).Numbers(); !slices.Equal(got, []uint32{1, 2, 3, 4, 5, 6, 7, 8}) {
			t.Errorf("%d years: %v", years, got)
		}
	}
}

func TestYesterdayIsShedLast(t *testing.T) {
	ps := grown(Default, time.Hour, 9*Day)
	for len(ps) > 1 {
		ps = ps.Shed()
	}
	if !ps[0].Made.Equal(start.Add(8*Day)) || len(ps.Shed()) != 0 {
		t.Error(ps[0].Made)
	}
}

func TestAPinnedPointOutlastsAllOthers(t *testing.T) {
	var all Points
	for i := range 10 {
		all = all.Add(Point{Number: uint32(i + 1), Made: time.Unix(0, 0).Add(time.Duration(i) * Day)})
	}
	all = all.Pin(2)
	for days, want := range map[int][]uint32{0: {2}, 1: {2, 9, 10}} {
		if got := all.Thin(days).Numbers(); !slices.Equal(got, want) {
			t.Errorf("%d days keep %v, want %v", days, got, want)
		}
	}
	for len(all) > 1 {
		all = all.Shed()
	}
	if all[0].Number != 2 {
		t.Errorf("%d goes last", all[0].Number)
	}
	if len(all.Shed()) != 1 || len(all.Unpinned()) != 0 {
		t.Error("a full zone gives up the last complete point")
	}
}
