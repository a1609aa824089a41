package handlers

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/meta"
)

// oneSetting is a leader that has only the record.
type oneSetting struct{ value []byte }

func (s *oneSetting) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	if put, ok := op.(*meta.PutSetting); ok {
		s.value = put.Value
		return &meta.Done{}, nil
	}
	return &meta.SettingReply{Value: s.value}, nil
}

var start = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

func add(t *testing.T, s *oneSetting, now time.Time, more ...Event) EventRecord {
	t.Helper()
	if err := AddEvent(t.Context(), s, now, more...); err != nil {
		t.Fatal(err)
	}
	r, err := ListEvents(t.Context(), s, now, more...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestAMonthIsKeptWithEachEventOnce(t *testing.T) {
	s := new(oneSetting)
	var r EventRecord
	for day := range 100 {
		now := start.AddDate(0, 0, day)
		r = add(t, s, now, Event{now, EventAct, fmt.Sprint(day)})
	}
	if len(r.Events) != 32 || r.Events[0].Text != "99" || r.Events[31].Text != "68" || !r.Dropped.IsZero() {
		t.Errorf("%+v", r)
	}
}

func TestAFloodDropsTheOldestAndSaysSo(t *testing.T) {
	s, now := new(oneSetting), start.Add(time.Hour)
	var flood []Event
	for i := range 100 {
		flood = append(flood, Event{start.Add(time.Duration(i) * time.Second), EventAct, strings.Repeat("<é", 1000)})
	}
	add(t, s, now, flood...)
	r := add(t, s, now)
	kept := len(r.Events)
	if kept == 0 || kept == 100 || !r.Events[0].At.Equal(flood[99].At) || !r.Dropped.Equal(flood[99-kept].At) {
		t.Errorf("%d events, dropped until %v", kept, r.Dropped)
	}
	if r := add(t, s, now.Add(EventsKept)); len(r.Events) != 0 || !r.Dropped.IsZero() {
		t.Errorf("a month later: %+v", r)
	}
}

func TestADamagedRecordBeginsAnewAndSaysSo(t *testing.T) {
	if r := add(t, &oneSetting{[]byte("{")}, start, Event{start, EventJoined, "n2"}); len(r.Events) != 1 || !r.Dropped.Equal(start) {
		t.Errorf("%+v", r)
	}
}

func TestAFullRecordNeverClaimsMoreThanItHas(t *testing.T) {
	s, now := new(oneSetting), start.Add(time.Hour)
	var flood []Event
	for i := range 200 {
		flood = append(flood, Event{start.Add(time.Duration(i) * time.Second), EventAct, strings.Repeat("x", maxText)})
	}
	full := add(t, s, now, flood...)
	late := Event{start.Add(-time.Minute), EventAct, strings.Repeat("y", maxText)} // by a leader whose clock is behind
	if r := add(t, s, now, late); full.Dropped.IsZero() || r.Dropped.Before(full.Dropped) {
		t.Errorf("dropped until %v, and then until %v", full.Dropped, r.Dropped)
	}
}

func TestAnEventThatIsNotUTF8IsListedOnce(t *testing.T) {
	if r := add(t, new(oneSetting), start, Event{start, "warning", "/a\xff\xfe is full"}); len(r.Events) != 1 {
		t.Errorf("%+v", r)
	}
}
