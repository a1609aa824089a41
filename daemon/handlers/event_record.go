// This file stores the colony's events of the last month in one setting, which only the leader may
// use. The record says so if it had to drop an event early.

package handlers

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

const name = meta.SettingSecret + "events"

// EventsKept is how long an event stays.
const EventsKept = 31 * 24 * time.Hour

const maxText = 400 // bytes

// The kinds of events, besides the levels of alerts.
const (
	EventOver   = "over"   // an alert has ended
	EventJoined = "joined" // a machine
	EventAct    = "act"    // of an administrator in the dashboard
)

// Event is one line of the record.
type Event struct {
	At   time.Time `json:"at"`
	Kind string    `json:"kind"`
	Text string    `json:"text"`
}

// EventRecord is the month.
type EventRecord struct {
	Events  []Event   `json:"events"`           // the newest first
	Dropped time.Time `json:"dropped,omitzero"` // the newest event for which there was no room
}

// AddEvent stores events. A record that cannot be read begins anew.
func AddEvent(ctx context.Context, leader meta.Doer, now time.Time, more ...Event) error {
	return setting.Update(ctx, leader, name, func(old []byte) ([]byte, error) {
		r := decode(old, now)
		r.merge(now, more)
		for {
			raw, err := json.Marshal(r)
			if err != nil || len(raw) <= limit.MaxSetting {
				return raw, err
			}
			last := len(r.Events) - 1
			if at := r.Events[last].At; at.After(r.Dropped) {
				r.Dropped = at
			}
			r.Events = r.Events[:last]
		}
	})
}

// ListEvents returns the record, with those of more that it lacks.
func ListEvents(ctx context.Context, leader meta.Doer, now time.Time, more ...Event) (EventRecord, error) {
	stored, err := meta.Do(ctx, leader, &meta.GetSetting{Name: name})
	if err != nil {
		return EventRecord{}, err
	}
	r := decode(stored.Value, now)
	r.merge(now, more)
	return r, nil
}

func decode(raw []byte, now time.Time) EventRecord {
	r, err := setting.Decode[EventRecord](name, raw)
	if err != nil {
		return EventRecord{Dropped: now}
	}
	return r
}

// merge adds the events that are new, and forgets what is older than Kept.
func (r *EventRecord) merge(now time.Time, more []Event) {
	all := append([]Event{}, r.Events...)
	for _, e := range more {
		e.Text = string([]rune(e.Text)) // as JSON stores bytes that are not UTF-8
		if len(e.Text) > maxText {
			e.Text = strings.ToValidUTF8(e.Text[:maxText], "") + "..."
		}
		if !slices.ContainsFunc(all, func(known Event) bool { return known.At.Equal(e.At) && known.Text == e.Text }) {
			all = slices.Insert(all, 0, e)
		}
	}
	slices.SortStableFunc(all, func(a, b Event) int { return b.At.Compare(a.At) })
	r.Events = slices.DeleteFunc(all, func(e Event) bool { return now.Sub(e.At) > EventsKept })
	if now.Sub(r.Dropped) > EventsKept {
		r.Dropped = time.Time{}
	}
}
