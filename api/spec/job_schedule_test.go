package spec

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestSchedulesMeanWhatTheyMeanToCron(t *testing.T) {
	for _, c := range []struct{ schedule, after, want string }{
		{"@daily", "01-01 10:00", "01-02 00:00, 01-03 00:00"},
		{" 0  3 * * 7 ", "01-01 10:00", "01-03 03:00, 01-10 03:00"},
		{"0 3 * * 0", "01-01 10:00", "01-03 03:00, 01-10 03:00"},
		{"0 3 * * 6-7", "01-01 10:00", "01-02 03:00, 01-03 03:00, 01-09 03:00"},
		{"*/30 9 * FEB mon-wed", "01-01 10:00", "02-01 09:00, 02-01 09:30, 02-02 09:00"},
		{"0 0 1 jul wed", "01-01 10:00", "07-01 00:00, 07-07 00:00"},              // either day
		{"0 4 1-7 * */7", "01-01 10:00", "01-03 04:00, 02-07 04:00, 03-07 04:00"}, // both days
		{"0 0 */2 * 1", "01-01 10:00", "01-11 00:00, 01-25 00:00, 02-01 00:00"},
		{"*/60 * * * *", "01-01 10:00", "01-01 11:00, 01-01 12:00"},
		{"0 */24 * * *", "01-01 10:00", "01-02 00:00, 01-03 00:00"},
		{"5-10/10,30 0 */31 */12 *", "01-01 00:00", "01-01 00:05, 01-01 00:30, 01-01 00:05"},
		{"CRON_TZ=America/Santiago @daily", "09-04 00:00", "09-04 04:00, 09-05 04:00, 09-06 03:00"},
		{"CRON_TZ=America/Santiago 30 23 * * *", "04-03 12:00", "04-04 02:30, 04-05 03:30"},
		{"CRON_TZ=Africa/Cairo 30 0 * * fri", "04-24 00:00", "04-29 22:30, 05-06 21:30"},
		{"CRON_TZ=Asia/Beirut @daily", "03-27 00:00", "03-27 22:00, 03-28 21:00"},
		{"CRON_TZ=Asia/Kolkata @hourly", "01-01 10:00", "01-01 10:30"},
		{"CRON_TZ=Europe/Berlin 30 2 * * *", "03-27 12:00", "03-28 01:30, 03-29 00:30"},
		{"CRON_TZ=Europe/Berlin 30 2 * * *", "10-30 12:00", "10-31 00:30, 11-01 01:30"},
		{"CRON_TZ=Europe/Berlin 30 * * * *", "10-31 00:00", "10-31 00:30, 10-31 01:30, 10-31 02:30"},
	} {
		when, err := ParseSchedule(c.schedule)
		if err != nil {
			t.Fatal(err)
		}
		at, _ := time.Parse("2006-01-02 15:04", "2027-"+c.after)
		at = at.In(time.FixedZone("the machine's", 5*3600))
		for want := range strings.SplitSeq(c.want, ", ") {
			at = when.Next(at)
			if got := at.Format("01-02 15:04"); got != want {
				t.Errorf("%q: %s, want %s", c.schedule, got, want)
			}
		}
	}
}

func TestADailyJobRunsOnceOnEachDay(t *testing.T) {
	for _, zone := range []string{"America/Santiago", "America/Havana", "Africa/Cairo", "Asia/Beirut", "Australia/Lord_Howe", "Europe/Berlin"} {
		for _, clock := range []string{"0 0", "30 0", "0 1", "15 2", "59 23"} {
			when, err := ParseSchedule("CRON_TZ=" + zone + " " + clock + " * * *")
			if err != nil {
				t.Fatal(err)
			}
			at := when.Next(time.Date(2040, 1, 1, 0, 0, 0, 0, time.UTC))
			for range 800 {
				next := when.Next(at)
				if gap := next.Sub(at); gap < 23*time.Hour || gap > 25*time.Hour {
					t.Fatalf("%q in %s: %s follows %s", clock, zone, next, at)
				}
				at = next
			}
		}
	}
}

func TestBadSchedulesAreRefused(t *testing.T) {
	for _, text := range []string{"", "* * * *", "0 * * * * *", "60 * * * *", "*/0 * * * *", "5-99/100 * * * *", "5-5/0 * * * *", "0 0 30 2 *", "0 0 * * 8", "@reboot", "@every 1m", "@triggered",
		"CRON_TZ=Mars/Base @daily", "CRON_TZ=Local @daily", "CRON_TZ=UTC", "CRON_TZ= @daily"} {
		if _, err := ParseSchedule(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestOnlyTheLastRunsAreKept(t *testing.T) {
	var s JobState
	for code := range 3 * KeptRuns {
		s.record(JobRun{Code: code})
	}
	if len(s.Past) != KeptRuns || s.Last().Code != 3*KeptRuns-1 {
		t.Errorf("%+v", s.Past)
	}
}
