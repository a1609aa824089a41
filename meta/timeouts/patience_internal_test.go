package timeouts

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"
)

func TestALowerValueRemembersTheHighest(t *testing.T) {
	high := Setting{}.With(Most)
	off := high.With(Least).With(0)
	if got := Parse(off.Encode()); got.ServiceGrant() != 0 || got.ServiceWait() != high.ServiceGrant() {
		t.Errorf("%+v", got)
	}
	if off.With(Most).With(0) == off {
		t.Error("a compare-and-swap would miss the higher value in between")
	}
	for _, raw := range []string{"{", `{"wait_ns":-1}`, `{"earlier_ns":99000000000}`} {
		if got := Parse([]byte(raw)); got.Wait != 0 || got.ServiceWait() != high.ServiceGrant() {
			t.Errorf("%s: %+v", raw, got)
		}
	}
}

func TestAdvice(t *testing.T) {
	for _, c := range []struct{ silence, present, want time.Duration }{
		{3, 0, 0}, {4, 0, 0}, {5, 0, 7}, {5, 7, 0}, {8, 7, 10}, {14, 0, 15}, {14, 15, 0}, {15, 0, 0},
	} {
		var all Silences
		all.Add(Silence{Length: time.Hour}) // an outage hides no hiccup
		all.Add(Silence{Length: c.silence * time.Second})
		if got, _ := all.Advise(c.present * time.Second); got != c.want*time.Second {
			t.Errorf("%d s of silence with a patience of %d s: %v", c.silence, c.present, got)
		}
	}
}

func TestSilencesLastAWeek(t *testing.T) {
	began := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	all := Silences{{Length: 9 * time.Second, Ended: began}, {Length: time.Hour, Ended: began.AddDate(1, 0, 0)}}
	for age := time.Hour; age < 3*week; age += time.Hour {
		raw, err := json.Marshal(all)
		if err != nil {
			t.Fatal(err)
		}
		all = ParseSilences(raw, began.Add(age))
		all.Add(Silence{Length: 3 * time.Second, Ended: began.Add(age)})
		if kept := all.Longest().Length == 9*time.Second; kept != (age <= week) || len(all) > 8 {
			t.Fatalf("after %v: %v", age, all)
		}
	}
}

func TestPausesExplainOnlyTheirOwnSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pauses
		p.last()
		time.Sleep(5 * time.Second) // nothing watches, as in a stopped process
		if !p.Explain(6*time.Second) || p.Explain(time.Minute) {
			t.Error("a pause of 5 s explains a silence of 6 s, and none of a minute")
		}
		go p.Watch(t.Context())
		time.Sleep(time.Minute)
		if p.Explain(Noticeable) {
			t.Error("a running process has paused")
		}
	})
}
