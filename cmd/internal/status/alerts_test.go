//go:build linux && !desk

package status

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/alerts"
)

// What people see of a colony that needs them, and whose messages do not arrive.
func TestAlertsText(t *testing.T) {
	at := time.Date(2026, 12, 18, 18, 17, 0, 0, time.Local)
	yen := func(v float64) advice.Money { return advice.Money{Amount: v, Currency: "JPY"} }
	r := &alerts.Report{
		Alerts: []alerts.Alert{{Key: "node/n3", Level: alerts.Warning, Title: "n3 (eve) is down.", Cause: "Nothing is heard of it.", Do: "Start it.", Since: at, Gone: at.Add(time.Hour)}},
		Told:   []alerts.Message{{At: at, Event: alerts.Begins, Title: "n3 (eve) is down."}},
		Ways: []alerts.WayStatus{
			{Name: "webhook", To: "hooks.example.org", Waiting: 1, Post: alerts.Post{Fault: "hooks.example.org answered 404 Not Found", Since: at, Failed: 3, Next: at.Add(time.Minute)}},
			{Name: "ping", To: "hc-ping.com", Post: alerts.Post{Last: at}},
		},
		Settings:  alerts.Settings{Budget: yen(3000), Idle: -1},
		Reminders: []alerts.Reminder{{ID: 2, At: at.AddDate(0, 1, 0), Text: "tax filing"}},
		Bill:      &alerts.Bill{Monthly: yen(1500), Spent: yen(800), Expected: yen(1400), Unknown: []string{"n3 (eve)"}},
	}
	shows := func(want string) {
		t.Helper()
		var out strings.Builder
		Alerts(&out, r)
		if got := out.String(); got != strings.TrimPrefix(want, "\n") {
			t.Errorf("%s\nwant:%s", got, want)
		}
	}
	shows(`

- Clear since 19:17:00, waiting to confirm: n3 (eve) is down.

told at           event   what
2026-12-18 18:17  begins  n3 (eve) is down.

webhook  to hooks.example.org: FAILS since 18 December 18:17: hooks.example.org answered 404 Not Found; next attempt at 18:18:00; waiting: 1
ping     to hc-ping.com: delivered last on 18 December 18:17
cost     ¥1,500 a month; ¥800 so far this month, ¥1,400 at its end; budget ¥3,000
         the price of n3 (eve) is unknown: honeyant price set all=PLAN
limits   disks 90 % full, no alerts for idle machines, traffic as the plans include
reminder 2 on 2027-01-18 18:17: tax filing
`)
	r = &alerts.Report{Settings: alerts.Settings{Budget: yen(3000)}}
	shows(`

Alerts go only to the log. Add a channel: honeyant alerts set ntfy=new (or webhook=, mail=)
budget   ¥3,000, but no machine's price is known: honeyant price set all=PLAN (honeyant price lists them)
limits   disks 90 % full, machines idle for 3 days, traffic as the plans include
`)
}

func TestAChannelWithoutAMonitorSuggestsOne(t *testing.T) {
	r := &alerts.Report{}
	for _, way := range []string{"ntfy", "ping"} {
		r.Ways = append(r.Ways, alerts.WayStatus{Name: way})
		var out strings.Builder
		AlertSettings(&out, r)
		if strings.Contains(out.String(), "ping=URL") != (way == "ntfy") {
			t.Errorf("with %s:\n%s", way, &out)
		}
	}
}
