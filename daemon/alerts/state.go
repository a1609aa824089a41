package alerts

import (
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/wait"
)

// Event is why a message is sent.
type Event string

// An alert begins, gets worse, lasts for another Repeat, or is over.
const (
	Begins Event = "begins"
	Worse  Event = "worse"
	Lasts  Event = "lasts"
	Over   Event = "over"
)

// Message is one thing that a person is told.
type Message struct {
	At    time.Time `json:"at"`
	Event Event     `json:"event"`
	Key   string    `json:"key"`
	Level Level     `json:"level"`
	Title string    `json:"title"`
	Cause string    `json:"cause,omitempty"`
	Do    string    `json:"do,omitempty"`
	Since time.Time `json:"since"`          // the alert began
	Until time.Time `json:"until,omitzero"` // with Over, which is said when it has been gone for a while
}

// Alert is one that was told and is not over.
type Alert struct {
	Key   string    `json:"key"`
	Level Level     `json:"level"`
	Stage int       `json:"stage,omitempty"`
	Title string    `json:"title"`
	Cause string    `json:"cause"`
	Do    string    `json:"do"`
	Over  string    `json:"over,omitempty"`
	Since time.Time `json:"since"`
	Told  time.Time `json:"told"`          // last
	Gone  time.Time `json:"gone,omitzero"` // it is not found any more; over when it stays so
	Again int       `json:"relapses,omitempty"`

	Quiet  time.Duration `json:"quiet_ns,omitempty"` // Finding.Quiet
	Effect Effect        `json:"effect,omitempty"`

	recurred time.Time // it was found again after it had gone; in memory only
}

// unbroken returns since when the trouble has lasted without a break; zero if that is not known.
func (a *Alert) unbroken() time.Time {
	switch {
	case !a.Gone.IsZero():
		return time.Time{}
	case !a.recurred.IsZero():
		return a.recurred
	}
	return a.Since
}

// ended remembers an alert that was over, for the case that it comes back.
type ended struct {
	Key   string    `json:"key"`
	At    time.Time `json:"at"`
	Again int       `json:"relapses"`
}

// queuedMessage is a message and the ways on which it has still to go out.
type queuedMessage struct {
	Message
	Left []string `json:"left"`
}

// State is what has to outlive a leader: which alerts stand, what is still to be delivered, and
// what was seen of the machines over time. It is for one goroutine.
type State struct {
	Alerts []Alert           `json:"alerts,omitempty"`
	Ended  []ended           `json:"ended,omitempty"`
	Told   []Message         `json:"told,omitempty"` // the last ones, newest last
	Out    []queuedMessage   `json:"out,omitempty"`
	Posts  map[string]*Post  `json:"posts,omitempty"`    // by the names of ways
	Traces map[string]*trace `json:"machines,omitempty"` // by node ID
	Saved  time.Time         `json:"saved,omitzero"`     // by a leader, at least each saveEvery

	pending map[string]time.Time // since when it is found, by keys of what was not told yet; in memory only
}

const (
	relapse    = 6 * time.Hour // within which an alert that comes back is the same trouble, and the longest that one must be gone
	leastQuiet = time.Minute
	mostTold   = 20
	mostOut    = 60
)

// standing lists the keys of the alerts that stand.
func (st *State) standing() (keys []string) {
	for i := range st.Alerts {
		keys = append(keys, st.Alerts[i].Key)
	}
	return keys
}

// step takes in what was found and says what is to be told.
func (st *State) step(now time.Time, found []Finding) []Message {
	seen := map[string]*Finding{}
	for i := range found {
		seen[found[i].Key] = &found[i]
	}
	var told []Message
	kept := make([]Alert, 0, len(st.Alerts))
	standing := map[string]bool{}
	for _, a := range st.Alerts {
		event, over := st.settle(now, &a, seen[a.Key])
		if event != "" {
			told = append(told, a.tell(event, now))
		}
		if !over {
			kept = append(kept, a)
		}
		standing[a.Key] = true
	}
	pending := map[string]time.Time{} // what is not found again is not in it: it was nothing
	for i := range found {
		f := &found[i]
		if f.Keep || f.Drop || f.Shown || standing[f.Key] {
			continue
		}
		since, known := st.pending[f.Key]
		if !known {
			since = now
		}
		if now.Sub(since) < f.Hold {
			pending[f.Key] = since
			continue
		}
		a := Alert{Key: f.Key, Since: since, Again: st.relapses(f.Key, now)}
		a.take(f)
		told = append(told, a.tell(Begins, now))
		kept = append(kept, a)
	}
	st.Alerts, st.pending = kept, pending
	return told
}

// settle goes on with an alert that stands: what is to be told of it, if anything, and whether it
// is over.
func (st *State) settle(now time.Time, a *Alert, f *Finding) (event Event, over bool) {
	switch {
	case f == nil:
		if a.Gone.IsZero() {
			a.Gone = now
		}
		if now.Sub(a.Gone) < a.quietPeriod() {
			return "", false
		}
		st.Ended = append(slices.DeleteFunc(st.Ended, func(e ended) bool { return e.Key == a.Key || now.Sub(e.At) > relapse }), ended{a.Key, now, a.Again})
		if a.Over != "" {
			event = Over
		}
		return event, true
	case f.Keep:
		return "", false
	case f.Drop:
		return "", true
	}
	if !a.Gone.IsZero() {
		a.recurred = now
	}
	worse := f.Stage > a.Stage
	a.take(f)
	switch {
	case worse:
		return Worse, false
	case f.Repeat > 0 && now.Sub(a.Told) >= f.Repeat:
		return Lasts, false
	}
	return "", false
}

// relapses counts how often an alert has come back, each time before relapse had passed.
func (st *State) relapses(key string, now time.Time) int {
	for _, e := range st.Ended {
		if e.Key == key && now.Sub(e.At) <= relapse {
			return e.Again + 1
		}
	}
	return 0
}

// take books what is known of an alert now. Its stage is the highest that was told.
func (a *Alert) take(f *Finding) {
	a.Level, a.Quiet, a.Effect = f.Level, f.Quiet, f.Effect
	a.Title, a.Cause, a.Do, a.Over = abridge(f.Title), abridge(f.Cause), abridge(f.Do), abridge(f.Over)
	a.Stage, a.Gone = max(a.Stage, f.Stage), time.Time{}
}

// maxText bounds each text of an alert, in bytes. It may quote a machine, and all alerts share one
// setting.
const maxText = 2048

// abridge cuts the middle out of a text that is too long.
func abridge(text string) string {
	if len(text) <= maxText {
		return text
	}
	const kept = maxText/2 - 2
	return strings.ToValidUTF8(text[:kept]+"..."+text[len(text)-kept:], "")
}

func (a *Alert) tell(e Event, now time.Time) Message {
	a.Told = now
	m := Message{At: now, Event: e, Key: a.Key, Level: a.Level, Title: parse.Clean(a.Title), Cause: parse.Clean(a.Cause), Do: parse.Clean(a.Do), Since: a.Since}
	if e == Over {
		m.Title, m.Cause, m.Do, m.Until = parse.Clean(a.Over), "", "", a.Gone
	}
	return m
}

// quietPeriod returns how long an alert must be gone before it is over: twice as long for each time
// that it came back.
func (a *Alert) quietPeriod() time.Duration {
	return wait.Nth(int(a.Again), max(a.Quiet, leastQuiet), relapse)
}

// post puts messages where they go out from, on each of the ways.
func (st *State) post(told []Message, ways []string) {
	for _, m := range told {
		if st.Told = append(st.Told, m); len(st.Told) > mostTold {
			st.Told = slices.Delete(st.Told, 0, len(st.Told)-mostTold)
		}
		if len(ways) > 0 {
			st.Out = append(st.Out, queuedMessage{m, slices.Clone(ways)})
		}
	}
	if len(st.Out) > mostOut {
		st.Out = slices.Delete(st.Out, 0, len(st.Out)-mostOut)
	}
}

// waiting are the messages that have not gone out on a way.
func (st *State) waiting(way string) (list []Message) {
	for _, l := range st.Out {
		if slices.Contains(l.Left, way) {
			list = append(list, l.Message)
		}
	}
	return list
}

// delivered takes what has gone out off a way.
func (st *State) delivered(way string, sent []Message) {
	for i := range st.Out {
		l := &st.Out[i]
		if slices.ContainsFunc(sent, l.same) {
			l.Left = slices.DeleteFunc(l.Left, func(w string) bool { return w == way })
		}
	}
	st.Out = slices.DeleteFunc(st.Out, func(l queuedMessage) bool { return len(l.Left) == 0 })
}

func (l *queuedMessage) same(m Message) bool {
	return l.Key == m.Key && l.Event == m.Event && l.At.Equal(m.At)
}
