// This file records alerts, joins and administrators' actions as events. A failure to record one
// fails nothing else, since the logs have each event too.

package handlers

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/webui"
	"github.com/honeyant/honeyant/meta"
)

// eventDeadline bounds a write of the record.
const eventDeadline = 2 * time.Second

// eventRecorder writes the record, on the leader.
type eventRecorder struct {
	log    *slog.Logger
	direct meta.Doer
}

func (er *eventRecorder) add(ctx context.Context, list ...Event) {
	if er == nil || len(list) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, eventDeadline)
	defer cancel()
	if err := AddEvent(ctx, er.direct, time.Now(), list...); err != nil {
		er.log.Info("cannot record an event", "event", list[0].Text, "error", err)
	}
}

func (er *eventRecorder) addAlerts(ctx context.Context, told []alerts.Message) {
	er.add(ctx, alertEvents(told)...)
}

// alertEvents leaves out the messages that only repeat an alert.
func alertEvents(told []alerts.Message) (list []Event) {
	for _, m := range told {
		switch m.Event {
		case alerts.Lasts:
		case alerts.Over:
			text := fmt.Sprintf("Over, after %s: %s", human.About(m.Until.Sub(m.Since)), m.Title)
			list = append(list, Event{At: m.At, Kind: EventOver, Text: text})
		default:
			list = append(list, Event{At: m.At, Kind: string(m.Level), Text: m.Title})
		}
	}
	return list
}

// eventCommands run on the leader.
type eventCommands struct {
	direct  meta.Doer
	known   func() *honeyant.Map
	leading Leading
}

// list adds the last alerts, which the record may lack.
func (ec *eventCommands) list(ctx context.Context, q webui.Question) (EventRecord, error) {
	w, err := watcherOf(ec.leading)
	if err != nil {
		return EventRecord{}, err
	}
	report, err := w.Report(ctx)
	if err != nil {
		return EventRecord{}, err
	}
	r, err := ListEvents(ctx, ec.direct, time.Now(), alertEvents(report.Told)...)
	if q.Limited || honeyant.IsClient(ec.known(), callerOf(ctx)) { // acts name users and their folders
		r.Events = slices.DeleteFunc(r.Events, func(e Event) bool { return e.Kind == EventAct })
	}
	return r, err
}

// dashboardAct logs what a gateway says of an administrator, beside the gateway's own machine.
func (a *auditor) dashboardAct(ctx context.Context, req webui.Act) (api.None, error) {
	text := fmt.Sprintf("for %s (%s, at %s): %s: %s", req.User, req.From, req.Site, req.State, req.Text)
	a.record(ctx, callerOf(ctx), &act{command: "dashboard", text: text}, nil)
	event := req.User + " asked to " + req.Text + "."
	switch req.State {
	case webui.Done:
	case webui.Failed:
		event += " That ended with an error."
	default:
		return api.None{}, nil
	}
	a.events.add(ctx, Event{At: time.Now(), Kind: EventAct, Text: auditText(event)})
	return api.None{}, nil
}
