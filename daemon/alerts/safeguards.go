package alerts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

// The removal of a safeguard is an event, not a state. So it is a message without a Finding, and
// does not change the colony's health.
const safeguardKey = "safeguard"

// Such messages keep a distance, and a longer one after a burst within an hour.
const (
	safeguardGap     = time.Minute
	safeguardBurst   = 4
	safeguardLongGap = 15 * time.Minute
)

// safeguardsDue reports whether another such message may be sent.
func (st *State) safeguardsDue(now time.Time) bool {
	recent, last := 0, time.Hour
	for _, m := range st.Told {
		if age := now.Sub(m.At).Abs(); m.Key == safeguardKey && age < time.Hour {
			recent++
			last = min(last, age)
		}
	}
	if recent >= safeguardBurst {
		return last >= safeguardLongGap
	}
	return last >= safeguardGap
}

// dueRemovals returns the removals to be told now. A fault here must not stop the other alerts.
func (w *Watcher) dueRemovals(ctx context.Context, now time.Time) []SafeguardRemoval {
	if !w.state.safeguardsDue(now) {
		return nil
	}
	removals, err := ListRemovals(ctx, w.o.Meta)
	if err != nil && ctx.Err() == nil {
		w.o.Log.Warn("cannot read which safeguards were removed", "error", err)
	}
	return removals
}

// safeguardMessage tells of at least one removal.
func safeguardMessage(now time.Time, removals []SafeguardRemoval) Message {
	var sentences []string
	for _, r := range removals {
		if r.Count > 1 {
			r.Text += fmt.Sprintf(" (and %d more)", r.Count-1)
		}
		sentences = append(sentences, r.Text+".")
	}
	m := Message{At: now, Since: now, Event: Begins, Key: safeguardKey, Level: Warning, Title: sentences[0],
		Cause: "That weakens a safeguard of your files.",
		Do:    "Nothing, if you meant it. Otherwise somebody has root there, and with it the keys of the colony and its buckets: follow honeyant help break-in today. The logs show what he did: " + howto.Log(howto.Any) + " | grep audit:"}
	if len(sentences) > 1 {
		m.Cause += " Also: " + strings.Join(sentences[1:], " ")
	}
	return m
}

// A Farewell is the last message for channels that will get no more. It is made before the change,
// while their addresses and the removals that they have not heard of are still known.
type Farewell struct {
	Channels []string // the names of those that the change replaces or removes

	ways   Ways
	queued []SafeguardRemoval
	state  State
}

// NewFarewell prepares for a change of the channels. It stores nothing.
func NewFarewell(ctx context.Context, leader meta.Doer, change func(*Ways)) (*Farewell, error) {
	ways, err := setting.LoadJSON[Ways](ctx, leader, settingWays)
	if err != nil {
		return nil, err
	}
	f := &Farewell{ways: ways}
	change(&ways)
	for _, name := range WayNames() {
		if was := f.ways.of(name); was != "" && was != ways.of(name) {
			f.Channels = append(f.Channels, name)
		}
	}
	// In the order in which a removal passes through them. Without them, the change is still told.
	f.queued, _ = ListRemovals(ctx, leader)
	f.state, _ = setting.LoadJSON[State](ctx, leader, settingState)
	return f, nil
}

// farewellDeadline bounds a Farewell: a person waits for it.
const farewellDeadline = 30 * time.Second

// Send makes one attempt on each channel. text says who has changed what.
func (f *Farewell) Send(ctx context.Context, text string) error {
	ctx, cancel := context.WithTimeout(ctx, farewellDeadline)
	defer cancel()
	last := safeguardMessage(time.Now(), append([]SafeguardRemoval{{Text: text}}, f.queued...))
	faults := make([]error, len(f.Channels))
	var sent sync.WaitGroup
	for i, name := range f.Channels {
		if name == pingWay { // its monitor will miss the calls
			continue
		}
		earlier := slices.DeleteFunc(f.state.waiting(name), func(m Message) bool { return m.Key != safeguardKey })
		sent.Go(func() { _, faults[i] = send(ctx, name, f.ways.of(name), append([]Message{last}, earlier...)) })
	}
	sent.Wait()
	return errors.Join(faults...)
}
