package alerts_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/alerts"
)

// What people type, and what they are told when it cannot be meant.
func TestSet(t *testing.T) {
	for _, tc := range []struct {
		word, fault string
		check       func(s *alerts.Settings, w *alerts.Ways) bool
	}{
		{"budget=3000JPY", "", func(s *alerts.Settings, _ *alerts.Ways) bool {
			return s.Budget == advice.Money{Amount: 3000, Currency: "JPY"}
		}},
		{"budget=¥3,000", "", func(s *alerts.Settings, _ *alerts.Ways) bool {
			return s.Budget == advice.Money{Amount: 3000, Currency: "JPY"}
		}},
		{"budget=12.50 eur", "", func(s *alerts.Settings, _ *alerts.Ways) bool {
			return s.Budget == advice.Money{Amount: 12.5, Currency: "EUR"}
		}},
		{"budget=$20", "", func(s *alerts.Settings, _ *alerts.Ways) bool {
			return s.Budget == advice.Money{Amount: 20, Currency: "USD"}
		}},
		{"budget=off", "", func(s *alerts.Settings, _ *alerts.Ways) bool { return s.Budget == advice.Money{} }},
		{"budget=3000", "such as 3000JPY", nil},
		{"budget=-5USD", "such as 3000JPY", nil},
		{"disk=85%", "", func(s *alerts.Settings, _ *alerts.Ways) bool { return s.Disk == 0.85 }},
		{"disk=0.85", "", func(s *alerts.Settings, _ *alerts.Ways) bool { return s.Disk == 0.85 }},
		{"disk=100%", "from 10% to 99%", nil},
		{"idle=7d", "", func(s *alerts.Settings, _ *alerts.Ways) bool { return s.Idle == 7*24*time.Hour }},
		{"idle=off", "", func(s *alerts.Settings, _ *alerts.Ways) bool { return s.Idle < 0 }},
		{"idle=5m", "minimum is one hour", nil},
		{"traffic=1TB", "", func(s *alerts.Settings, _ *alerts.Ways) bool { return s.Traffic == 1e12 }},
		{"webhook=https://example.org/x", "", func(_ *alerts.Settings, w *alerts.Ways) bool { return w.Webhook == "https://example.org/x" }},
		{"webhook=example.org/x", "begin with https://", nil},
		{"webhook=https://ntfy.sh/topic", "use ntfy=https://ntfy.sh/topic", nil},
		{"ntfy=https://ntfy.sh/topic", "", func(_ *alerts.Settings, w *alerts.Ways) bool { return w.Ntfy == "https://ntfy.sh/topic" }},
		{"ping=https://hc-ping.com/1", "", func(_ *alerts.Settings, w *alerts.Ways) bool { return w.Ping == "https://hc-ping.com/1" }},
		{"mail=smtp://me:pw@mail.example.org/?to=me@example.org", "", func(_ *alerts.Settings, w *alerts.Ways) bool { return w.Mail != "" }},
		{"mail=me@example.org", "use smtp://", nil},
		{"mail=smtp://mail.example.org/", "is not a mail address", nil},
		{"telegram=x", "there are budget, disk", nil},
		{"budget", "NAME=VALUE", nil},
	} {
		s, w := &alerts.Settings{}, &alerts.Ways{}
		err := s.Set(w, tc.word)
		if tc.fault != "" {
			if !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), tc.fault) {
				t.Errorf("%s: %v, want %q", tc.word, err, tc.fault)
			}
			continue
		}
		if err != nil || !tc.check(s, w) {
			t.Errorf("%s: %v, %+v, %+v", tc.word, err, s, w)
		}
	}
}

func TestReminders(t *testing.T) {
	s := &alerts.Settings{}
	late, err1 := s.Remind(now.AddDate(0, 2, 0), "the domain\nruns out", now)
	soon, err2 := s.Remind(now.AddDate(0, 1, 0), "tax filing", now)
	if err1 != nil || err2 != nil || late.Text != "the domain runs out" || len(s.Reminders) != 2 || s.Reminders[0].ID != soon.ID {
		t.Fatalf("%v, %v, %+v", err1, err2, s.Reminders)
	}
	if _, err := s.Remind(now.AddDate(0, 0, -1), "too late", now); !errors.Is(err, honeyant.Invalid) {
		t.Error(err)
	}
	if err := s.Forget(soon.ID); err != nil || len(s.Reminders) != 1 || s.Reminders[0].ID != late.ID {
		t.Errorf("%v, %+v", err, s.Reminders)
	}
	if err := s.Forget(soon.ID); !errors.Is(err, honeyant.NotExist) {
		t.Error(err)
	}
	if again, err := s.Remind(now.AddDate(0, 1, 0), "another", now); err != nil || again.ID == soon.ID {
		t.Errorf("%+v, %v: a number was given twice", again, err)
	}
}
